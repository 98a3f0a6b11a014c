package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAPostponedItemWaitsAndKeepsItsAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 3, jobSettings(1, 0), "jobs/a")
		var last client.WorkProgress
		var notBefore time.Time
		opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 1, OnProgress: func(p client.WorkProgress) { last = p },
			OnError: func(err error) { t.Errorf("the worker reported %v", err) }}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if time.Now().Before(notBefore) {
				t.Errorf("generation %d came %v early", l.Generation(), time.Until(notBefore))
			}
			notBefore = time.Now().Add(20 * time.Second)
			switch l.Generation() {
			case 1:
				return client.Done{}, fmt.Errorf("asking the model: %w", client.RetryAfter(20*time.Second, errors.New("429")))
			case 2, 3, 4: // as a child process does it, which then exits well, exits badly, or outlasts the delay
				op := &boardpb.Release{Key: l.Key(), Generation: l.Generation(), RetryAfterMs: 20_000}
				res, err := b.AttachLoop(l.Loop().ID()).Do(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
				ok(t, "release", res, err)
			}
			switch l.Generation() {
			case 3:
				return alwaysFails(ctx, l)
			case 4:
				time.Sleep(30 * time.Second)
			}
			return succeeds(ctx, l)
		}, "jobs/a 1 done", "jobs/a 1 postponed", "jobs/a 1 postponed", "jobs/a 1 postponed", "jobs/a 1 postponed"), nil)
		if last.Postponed != 4 || last.Failed+last.GivenBack+last.Lost > 0 {
			t.Errorf("%+v", last)
		}
	})
}

func TestRetryAfterTakesAnyDelayThatAServerMayName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 3, jobSettings(0, 0))
		loop := b.loop()
		for key, delay := range map[string]time.Duration{"jobs/past": -time.Hour, "jobs/now": 0, "jobs/far": 2 * client.MaxRetryAfter} {
			b.enqueue(&boardpb.Item{Key: key})
			outcome, _, err := claim(t, t.Context(), loop, key, 0).Finish(t.Context(), client.Done{}, client.RetryAfter(delay, nil), 0)
			if outcome != client.AttemptPostponed || err != nil || b.item(key).GetAttempts() != 0 {
				t.Errorf("%s: %s, %v", key, outcome, err)
			}
		}
	})
}

func TestBelowLevel3APostponementIsReportedAndFailsTheItemWithItsDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 2, jobSettings(0, 0), "jobs/a")
		var reported error
		began := time.Now()
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true, OnError: func(err error) { reported = err }},
			func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if l.Attempt() == 1 {
					return client.Done{}, client.RetryAfter(time.Minute, nil)
				}
				return succeeds(ctx, l)
			}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
		if !errors.Is(reported, client.ErrNotActive) || time.Since(began) < time.Minute {
			t.Errorf("the worker reported %v and ended after %v", reported, time.Since(began))
		}
	})
}
