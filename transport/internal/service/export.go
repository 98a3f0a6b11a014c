package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/filearchive"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const (
	exportBytes = 256 << 10 // of one message, more only if one record is larger
	MaxExports  = 4         // at once on one node
)

// ServeExport streams one board: a header, every record, an end, and any files of the node's own store.
// The records come from one View and so from one rev.
// The export takes only the memory of one message, beside what that View holds.
func (s *Service) ServeExport(ctx context.Context, actor *boardpb.Actor, request *wirepb.ExportRequest,
	send func(*wirepb.ExportResponse) error) *boardpb.Result {
	if refused := checkExport(actor, request); refused != nil {
		return refused
	}
	if refused := s.member.NotDraining(); refused != nil {
		return refused
	}
	if refused := s.exports.Enter(); refused != nil {
		return refused
	}
	defer s.exports.Leave()
	n := s.member.Node.Load()
	if n == nil {
		return s.member.NoMember()
	}
	view, refused := s.BackupView(ctx, n, request.Stale)
	if refused != nil {
		return refused
	}
	if view, refused = s.ServedView(ctx, n, view); refused != nil {
		return refused
	}
	if refused := board.Admit(view.Cluster(), actor, board.Reach{Board: request.Board, Whole: true}); refused != nil {
		return refused
	}
	if view, refused = settledForExport(ctx, n, view, request.Board); refused != nil {
		return refused
	}
	b, refused := query.BoardOf(view, request.Board, request.Incarnation)
	if refused != nil {
		return refused
	}
	if b.Implicit() {
		return refusal.NoBoard(b.Name(), "holds nothing yet", "write to it first")
	}
	if refused := CheckBackupLevel(ctx, view); refused != nil {
		return refused
	}
	// The last argument checks before each message that the caller's credential is still valid.
	return s.export(ctx, b, newExportPace(n), send, func() *boardpb.Result { return board.Holds(n.View().Cluster(), actor) })
}

func checkExport(actor *boardpb.Actor, request *wirepb.ExportRequest) *boardpb.Result {
	if !state.ReadsEverything(actor) {
		r := refusal.New(boardpb.Code_CODE_FORBIDDEN, "an export takes the role operator or backup", "use a credential with one of these roles")
		r.Field = "operator"
		return r
	}
	if where := board.UnknownIn(request); where != "" {
		return refusal.NewerCaller(where)
	}
	if request.Board == "" {
		return refusal.BadField("board", "the request names no board", `name one; "default" exists by itself`)
	}
	return nil
}

// exporter cuts the records of one export into messages.
type exporter struct {
	s               *Service
	send            func(*wirepb.ExportResponse) error
	pace            *exportPace
	checkCredential func() *boardpb.Result // returns nil while the caller's credential is valid
	stopped         *boardpb.Result        // why the export was stopped, or nil
	page            []*boardpb.SnapshotRecord
	size            int
	count           uint64
	files           filearchive.Sizes // those that the records refer to
}

// errCut ends the walk over the board; the reason is in the exporter.
var errCut = errors.New("the export goes no further")

func (s *Service) export(ctx context.Context, b *state.Board, pace *exportPace, send func(*wirepb.ExportResponse) error, checkCredential func() *boardpb.Result) *boardpb.Result {
	x := &exporter{s: s, send: send, checkCredential: checkCredential, pace: pace, files: filearchive.Sizes{}}
	digest := b.Digest()
	err := x.put(&wirepb.ExportResponse{Message: &wirepb.ExportResponse_Header{Header: &wirepb.ExportHeader{
		Board: b.Name(), Incarnation: b.Incarnation(), Rev: b.Rev(), Digest: digest[:], TMs: b.T(), WallMs: b.Wall(), NodeId: s.member.Self.Id}}})
	if err == nil {
		err = b.Export(x.add)
	}
	if err == nil {
		err = x.flush()
	}
	end := &wirepb.ExportEnd{Records: x.count, Level: b.Cluster().Level, FilesFollow: len(x.files) > 0 && s.Files.HasOwnFiles()}
	if err == nil {
		err = x.put(&wirepb.ExportResponse{Message: &wirepb.ExportResponse_End{End: end}})
	}
	if err == nil && end.FilesFollow {
		x.pace = nil // the files keep no View in memory, so they may take any time
		err = filearchive.Write(x, x.files, s.Files.FilesForBackup(ctx))
	}
	switch {
	case x.stopped != nil:
		return x.stopped
	case err != nil:
		return refusal.NotDone("the caller went away: "+err.Error(), "begin anew")
	}
	return nil
}

func (x *exporter) add(r *boardpb.SnapshotRecord) error {
	n := proto.Size(r)
	if x.size+n > exportBytes {
		if err := x.flush(); err != nil {
			return err
		}
	}
	x.page, x.size = append(x.page, r), x.size+n
	x.count++
	x.files.Add(state.FilesOf(r))
	return nil
}

// Write sends a piece of the archive of files.
func (x *exporter) Write(data []byte) (int, error) {
	if err := x.put(&wirepb.ExportResponse{Message: &wirepb.ExportResponse_Files{Files: slices.Clone(data)}}); err != nil {
		return 0, err
	}
	return len(data), nil
}

func (x *exporter) flush() error {
	if len(x.page) == 0 {
		return nil
	}
	full := &wirepb.ExportRecords{Records: x.page}
	x.page, x.size = nil, 0
	return x.put(&wirepb.ExportResponse{Message: &wirepb.ExportResponse_Records{Records: full}})
}

func (x *exporter) put(m *wirepb.ExportResponse) error {
	select {
	case <-x.s.member.Draining:
		x.stopped = refusal.NotDone("this node is stopping", "begin anew at another node")
		return errCut
	default:
	}
	x.stopped = x.checkCredential()
	if x.stopped != nil {
		return errCut
	}
	if x.pace == nil {
		return x.send(m)
	}
	if err := x.pace.next(); err != nil {
		x.stopped = refusal.New(boardpb.Code_CODE_SLOW_READER, fmt.Sprintf("the export was not taken within %v, and %v", exportPinned, err),
			"write it to a faster disk, or nearer to the node; a snapshot of the whole cluster has no time limit")
		return errCut
	}
	return x.send(m)
}
