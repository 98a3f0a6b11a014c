package service

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"google.golang.org/grpc/metadata"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// LevelHeader is the metadata in which a caller states the highest feature level that it knows.
// Without it, a caller gets backups in the form of level 1.
const LevelHeader = "raftboard-level"

// NeedsLevel1 tells whether the View may hold fields that the caller does not know. Such a caller would
// drop them from a board file, which then would not match its digest.
func NeedsLevel1(ctx context.Context, view *state.View) bool {
	for _, stated := range metadata.ValueFromIncomingContext(ctx, LevelHeader) {
		if level, err := strconv.ParseUint(stated, 10, 32); err == nil && level >= state.Level2 {
			return false
		}
	}
	return view.Cluster().Level >= state.Level2
}

func clientTooOld(why error) *boardpb.Result {
	return refusal.New(boardpb.Code_CODE_NOT_ACTIVE, fmt.Sprintf("%v, which this client is too old to back up", why),
		"take the backup with the new raftboard binary or Go client; other gRPC clients send the metadata "+LevelHeader+": 2")
}

// backupFor returns a board in the form that the caller can store.
func backupFor(ctx context.Context, view *state.View, b *state.Board) (state.Backup, *boardpb.Result) {
	if !NeedsLevel1(ctx, view) {
		return b, nil
	}
	backup, err := b.Level1()
	if err != nil {
		return nil, clientTooOld(err)
	}
	return backup, nil
}

// matchBackupDigest makes describe show the digest of the caller's own export, because scripts compare the
// two. That can take a walk over the board, so it is only for those who can export.
func matchBackupDigest(ctx context.Context, view *state.View, actor *boardpb.Actor, answer *wirepb.DescribeAnswer) {
	if answer.GetDigest() == nil || !state.ReadsEverything(actor) {
		return
	}
	if backup, refused := backupFor(ctx, view, view.Board(answer.Head.Name)); refused == nil {
		digest := backup.Digest()
		answer.Digest = digest[:]
	}
}

// Level1Snapshot streams a View as a snapshot of feature level 1. The caller closes the reader.
func Level1Snapshot(view *state.View) (io.ReadCloser, *boardpb.Result) {
	write, err := fsm.Level1Snapshot(view)
	if err != nil {
		return nil, clientTooOld(err)
	}
	r, w := io.Pipe()
	go func() {
		// A View keeps replaced records in memory, so a stalled reader must not hold it for ever.
		stalled := time.AfterFunc(exportPinned, func() {
			w.CloseWithError(fmt.Errorf("an older client must fetch it within %v; the new binary has no such limit", exportPinned))
		})
		defer stalled.Stop()
		w.CloseWithError(write(w))
	}()
	return r, nil
}
