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
	t.Parallel()
	for _, failure := range []error{nil, errors.New("exit 3"), client.Permanent(errors.New("exit 3")), client.ErrStopWork} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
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
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		lease := claim(t, t.Context(), b.loopOf("w2"), "jobs/a", time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		_, _, err := lease.Finish(ctx, client.Done{}, errors.New("exit 3"), 0)
		b.wantError(err, client.ErrNotDone)
		time.Sleep(time.Second)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}

func TestARefusedResultEndsItsLeaseUnderAnIdempotencyKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(4, 8)
		loop := b.loop()
		results := allDone(b.claimBatch(t.Context(), loop, 4, 4), jsonOfSize(600<<10))
		results[2].Done.Result = nil
		for try := range 2 {
			outcome, _, err := results[0].Lease.Finish(client.WithIdempotencyKey(t.Context(), "one"), results[0].Done, nil, 0)
			if outcome != client.AttemptParked || !errors.Is(err, client.ErrTooLarge) {
				t.Errorf("try %d: Finish gave %s and %v", try, outcome, err)
			}
			attempts, err := loop.FinishBatch(client.WithIdempotencyKey(t.Context(), "many"), results[1:])
			if got := outcomesOf(attempts); got != "parked, done, parked" || !errors.Is(err, client.ErrTooLarge) {
				t.Errorf("try %d: FinishBatch gave %s and %v", try, got, err)
			}
		}
		if n := len(loop.Leases()); n > 0 {
			t.Errorf("the loop still renews %d leases", n)
		}
	})
}

func TestFinishFailsNoItemForAReusedIdempotencyKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		ctx := client.WithIdempotencyKey(t.Context(), "once")
		_, _, err := claim(t, ctx, b.loop(), "jobs/a", time.Hour).Finish(ctx, client.Done{}, nil, 0)
		b.wantError(err, client.ErrRequestIDReused)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}
