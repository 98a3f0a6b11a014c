package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestFinishEndsWithItsDeadlineAndCallsTheClusterUnavailable(t *testing.T) {
	for _, failure := range []error{nil, errors.New("exit 3"), client.Permanent(errors.New("exit 3")), client.ErrStopWork} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, 3, jobSettings(0, 0), "jobs/a")
			lease := claim(t, t.Context(), b.loopOf("w2"), "jobs/a", time.Hour)
			b.cluster.Kill(0)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began := time.Now()
			outcome, _, err := lease.Finish(ctx, client.Done{}, failure, 0)
			if took := time.Since(began); outcome != client.AttemptLost || !errors.Is(err, client.ErrUnavailable) || errors.Is(err, context.Canceled) || took > 5*time.Second {
				t.Errorf("with the failure %v: %s, %v after %v", failure, outcome, err, took)
			}
		})
	}
}

func TestFinishDoesNotRefundAFailureThatComesAfterItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 3, jobSettings(0, 0), "jobs/a")
		lease := claim(t, t.Context(), b.loopOf("w2"), "jobs/a", time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		_, _, err := lease.Finish(ctx, client.Done{}, errors.New("exit 3"), 0)
		b.wantError(err, client.ErrNotDone)
		time.Sleep(time.Second)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}
