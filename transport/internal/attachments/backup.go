package attachments

import (
	"context"
	"fmt"
	"io"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/filearchive"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// The default store lies in the data directory, and is lost with it. So a backup holds its files, and a restore brings them back.
// A store that an operator has named outlives the node, and has backups of its own.

// HasOwnFiles tells whether a backup of this node must hold attached files.
func (s *Service) HasOwnFiles() bool {
	files, _ := s.node().View().StoredTotals()
	return !s.Configured && files > 0
}

// FilesForBackup returns the source of a backup's files. A file that cannot be read counts as lost, whatever the cause, because
// it must not keep the boards and the other files from being saved.
func (s *Service) FilesForBackup(ctx context.Context) filearchive.Source {
	return func(w io.Writer, sum string, size uint64) error {
		file := &boardpb.Attachment{Sha256: sum, Size: size}
		var unwritten error
		err := s.readAnyCopy(ctx, file, 0, size, func(data []byte) error {
			if _, unwritten = w.Write(data); unwritten != nil {
				return brokeOff(unwritten) // as a refusal, it is not taken for a fault of the store
			}
			return nil
		})
		switch {
		case err == nil, unwritten != nil:
			return unwritten
		case ctx.Err() != nil:
			return ctx.Err()
		case isLost(err):
			s.losses.add(file, err)
		}
		return fmt.Errorf("%w: %w", filearchive.ErrLost, err)
	}
}

// restore stores a file from a backup. It comes before the boards that refer to it, so it belongs to none, and no limit applies.
func (u *upload) restore(ctx context.Context, view *state.View, actor *boardpb.Actor, start *wirepb.UploadStart, body io.Reader) error {
	if !slices.Contains(actor.Roles, boardpb.Role_ROLE_OPERATOR) {
		r := refusal.New(boardpb.Code_CODE_FORBIDDEN, "restoring a file takes the role operator", "use an operator's login")
		r.Field = "operator"
		return refuse(r)
	}
	if err := refuse(board.Admit(view.Cluster(), actor, board.Reach{Board: state.ClusterBoard, Whole: true})); err != nil {
		return err
	}
	if start.Board != "" || start.Resume != "" || start.Length != 0 {
		return refuse(refusal.BadField("restores_sha256", "a restored file has no board, and comes in one stream", "leave board, resume and length unset"))
	}
	file := &boardpb.Attachment{Name: start.Name, Size: start.Size, Sha256: start.RestoresSha256}
	const everyByte = true
	if u.s.checkOwnCopy(ctx, file, everyByte) == nil {
		u.change(func() { u.file = file })
		return u.report()
	}
	u.expected = file.Sha256
	return u.run(ctx, view, start, body)
}
