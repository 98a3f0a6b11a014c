package transfer_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport/transfer"
)

func TestExcusedTimeCountsOnceAndMovesOnlyElasticDeadlines(t *testing.T) {
	for fixed, want := range map[time.Duration]time.Duration{time.Minute: 3 * time.Second, 2500 * time.Millisecond: 2500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			callers, cancel := context.WithTimeout(t.Context(), fixed)
			defer cancel()
			outer, cancel := transfer.WithTimeout(callers, time.Second)
			defer cancel()
			inner, cancel := transfer.WithTimeout(outer, 2*time.Second)
			defer cancel()
			ctx, cancel := context.WithCancel(inner)
			defer cancel()
			for time.Since(began) < 2*time.Second {
				transfer.Excuse(ctx)
				transfer.Excuse(ctx)
				time.Sleep(transfer.Step)
			}
			deadline, _ := ctx.Deadline()
			<-ctx.Done()
			if time.Since(began) != want || deadline.Sub(began) != want || !errors.Is(ctx.Err(), context.DeadlineExceeded) ||
				!errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				t.Errorf("it ended after %v with %v; its deadline said %v, want %v", time.Since(began), ctx.Err(), deadline.Sub(began), want)
			}
		})
	}
}
