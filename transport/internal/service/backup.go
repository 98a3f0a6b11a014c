package service

import (
	"context"
	"fmt"
	"io"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/filearchive"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
)

// BackupView returns the View to back up. It waits until this node has every write that was acknowledged before the call. With
// stale, it takes the node's present state instead. That is refused if the node has restarted, and has not yet applied as much of
// its log as it had before.
func (s *Service) BackupView(ctx context.Context, n *node.Node, stale bool) (*state.View, *boardpb.Result) {
	if stale {
		return s.ViewAtAnyLevel(ctx, n, node.Consistency{Kind: node.Stale})
	}
	view, refused := s.ViewAtAnyLevel(ctx, n, node.Consistency{})
	if refused != nil && refused.Code == boardpb.Code_CODE_UNAVAILABLE {
		refused.ExplainUnconfirmedBackup()
	}
	return view, refused
}

// LevelHeader is the metadata in which a caller states the highest feature level that it knows.
const LevelHeader = query.LevelHeader

// CheckBackupLevel refuses a backup to a caller that knows only a lower feature level than the cluster's. That caller would drop
// the fields that it does not know when it writes the file, or be unable to check it.
func CheckBackupLevel(ctx context.Context, view *state.View) *boardpb.Result {
	known, level := query.CallerLevel(ctx), view.Cluster().Level
	if known >= level {
		return nil
	}
	r := refusal.New(boardpb.Code_CODE_NOT_ACTIVE,
		fmt.Sprintf("the cluster is at feature level %d, and this client knows only level %d, so its backup would be incomplete", level, known),
		fmt.Sprintf("take the backup with the raftboard binary or Go client of the nodes' release; other gRPC clients send the metadata %s: %d", query.LevelHeader, level))
	r.Got, r.Limit = uint64(known), uint64(level)
	return r
}

// OwnFiles are the attached files in the node's own store, which its backups hold.
type OwnFiles interface {
	HasOwnFiles() bool
	FilesForBackup(context.Context) filearchive.Source
}

// WriteBackup copies a snapshot to w, and then the files of the node's own store that it refers to.
func (s *Service) WriteBackup(ctx context.Context, w io.Writer, snapshot io.Reader) error {
	if !s.Files.HasOwnFiles() {
		_, err := io.Copy(w, snapshot)
		return err
	}
	// The snapshot itself says which files it needs. A View would be of another moment.
	files := filearchive.Sizes{}
	_, err := fsm.ReadSnapshot(io.TeeReader(snapshot, w), func(r *boardpb.SnapshotRecord) error {
		files.Add(state.FilesOf(r))
		return nil
	})
	if err != nil || len(files) == 0 {
		return err
	}
	return filearchive.Write(w, files, s.Files.FilesForBackup(ctx))
}
