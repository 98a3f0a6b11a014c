package lease_test

import (
	"context"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

func TestALockThatCrossesAHangUpIsGivenBackButNotWhatTheAgentHadBefore(t *testing.T) {
	for _, waitMs := range []int64{0, 5000} {
		var hangUp context.CancelFunc
		run(t, func(c *boardpb.Command) {
			if len(c.GetLockPaths().GetPaths()) == 2 {
				hangUp()
			}
		}, func(t *testing.T, f *fixture) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			hangUp, f.who.Agent = cancel, "ann"
			_, _, err := f.Lock(ctx, f.who, lease.LockRequest{Paths: []string{"old"}})
			check(t, err)
			if _, _, err := f.Lock(ctx, f.who, lease.LockRequest{Paths: []string{"old", "new"}, WaitMs: waitMs}); err == nil {
				t.Fatal("the lock outran the hang-up")
			}
			left, _, err := f.board.Locks(t.Context(), &wirepb.LocksQuery{}, client.ReadOptions{})
			if len(left.GetLocks()) != 1 || left.Locks[0].Path != "old" {
				t.Errorf("with wait %d, the locks are %v (%v)", waitMs, left, err)
			}
		})
	}
}
