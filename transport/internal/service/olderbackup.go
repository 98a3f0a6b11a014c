package service

import (
	"context"
	"fmt"
	"io"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// LevelHeader is the metadata in which a caller states the highest feature level that it knows.
// Without it, a caller gets backups in the form of level 1.
const LevelHeader = query.LevelHeader

// BackupLevel returns the highest feature level that the caller knows. older says that the cluster's level is higher, so the View
// may hold fields that the caller does not know. The caller would drop those fields when it writes the backup file, which then
// would not match its digest (checksum).
func BackupLevel(ctx context.Context, view *state.View) (level uint32, older bool) {
	level = query.CallerLevel(ctx)
	return level, level < view.Cluster().Level
}

func clientTooOld(why error) *boardpb.Result {
	return refusal.New(boardpb.Code_CODE_NOT_ACTIVE, fmt.Sprintf("%v, which this client is too old to back up", why),
		fmt.Sprintf("take the backup with the new raftboard binary or Go client; other gRPC clients send the metadata %s: %d", LevelHeader, fsm.MaxLevel))
}

// backupFor returns a board in the form that the caller can store.
func backupFor(ctx context.Context, view *state.View, b *state.Board) (state.Backup, *boardpb.Result) {
	level, older := BackupLevel(ctx, view)
	if !older {
		return b, nil
	}
	backup, err := b.BackupAt(level)
	if err != nil {
		return nil, clientTooOld(err)
	}
	return backup, nil
}

// matchBackupDigest puts into the answer to a describe query the digest that an export by this caller would have, because scripts
// compare the two. For an older caller, that can take a walk over the board, so it is done only for callers who may export.
func matchBackupDigest(ctx context.Context, view *state.View, actor *boardpb.Actor, answer *wirepb.DescribeAnswer) {
	if answer.GetDigest() == nil || !state.ReadsEverything(actor) {
		return
	}
	if backup, refused := backupFor(ctx, view, view.Board(answer.Head.Name)); refused == nil {
		digest := backup.Digest()
		answer.Digest = digest[:]
	}
}

// SnapshotAt streams a View as a snapshot of a lower feature level. The caller closes the reader.
func SnapshotAt(n *node.Node, view *state.View, level uint32) (io.ReadCloser, *boardpb.Result) {
	write, err := fsm.SnapshotAt(view, level)
	if err != nil {
		return nil, clientTooOld(err)
	}
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(pacedPipe{w, newExportPace(n)})) }()
	return r, nil
}
