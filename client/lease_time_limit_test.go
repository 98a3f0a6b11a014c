package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestEachAttemptGetsItsWholeTimeLimitAndThenFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The completion of the first item claims the second, and the later attempts follow a wait.
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a-quick", "jobs/b-listens", "jobs/c-deaf")
		const limit = 7500 * time.Millisecond
		opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 2, TimeLimit: limit, Duration: 3 * time.Second, RetryAfter: time.Minute,
			OnError: func(err error) { t.Errorf("the worker reported %v", err) }}
		err := b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			switch began := time.Now(); l.Key() {
			case "jobs/b-listens":
				<-ctx.Done()
				cause, took := context.Cause(ctx), time.Since(began)
				if !errors.Is(cause, client.ErrTimeLimit) || !errors.Is(cause, client.ErrLost) || took > limit || took < limit-100*time.Millisecond {
					t.Errorf("attempt %d ended after %v with %v", l.Attempt(), took, cause)
				}
			case "jobs/c-deaf":
				time.Sleep(limit + 2*time.Second)
				if record := b.item(l.Key()); record.GetEndedBy() != boardpb.EndedBy_ENDED_BY_TIME_LIMIT {
					t.Errorf("the board has not ended attempt %d: %v", l.Attempt(), record)
				}
			}
			return succeeds(ctx, l)
		}, "jobs/a-quick 1 done", "jobs/b-listens 1 failed", "jobs/b-listens 2 parked", "jobs/c-deaf 1 failed", "jobs/c-deaf 2 parked")
		stuck, is := errors.AsType[*client.StuckError](err)
		if !is || len(stuck.Causes) != 2 {
			t.Fatalf("Work returned %v", err)
		}
		for _, item := range stuck.Causes {
			if !strings.Contains(item.Reason, "the attempt exceeded its time limit of 7") {
				t.Errorf("%s is parked because %s", item.Key, item.Reason)
			}
		}
	})
}

func TestATimeLimitEndsTheWorkWhileNoNodeAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		leases, res, err := b.loopWith(client.LoopOptions{TTL: time.Hour}).ClaimAll(t.Context(), []string{"jobs/a", "jobs/b"},
			client.ClaimOptions{Duration: time.Hour, TimeLimit: 5 * time.Second})
		ok(t, "claim", res, err)
		cutReplies(b.cluster, "w1", true, 0)
		time.Sleep(5001 * time.Millisecond)
		for _, lease := range leases {
			if cause := context.Cause(lease.Context()); cause != client.ErrTimeLimit || !lease.Ended().OwnClock {
				t.Errorf("%s: %v, %+v", lease.Key(), cause, lease.Ended())
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if outcome, _, _ := leases[0].Finish(ctx, client.Done{}, nil, 0); outcome != client.AttemptFailed {
			t.Errorf("the attempt was %s", outcome)
		}
	})
}
