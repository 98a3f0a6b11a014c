package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAPostponedItemWaitsAndKeepsItsAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(1, 0), "jobs/a")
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
		b := newJobBoard(t, 1, jobSettings(0, 0))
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

func TestAPauseStopsTheWorker(t *testing.T) {
	t.Setenv("PROVIDER_API_KEY", "sk-0123456789")
	for _, batches := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(1, 0), "jobs/a", "jobs/b")
			began, waited, reported := time.Now(), map[string]bool{}, ""
			job := func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if l.Key() == "jobs/a" && l.Generation() == 1 {
					return client.Done{}, client.PauseWorker(time.Minute, errors.New("429 for sk-0123456789"))
				}
				waited[l.Key()] = time.Since(began) >= 59*time.Second
				return succeeds(ctx, l)
			}
			var last client.WorkProgress
			opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, OnProgress: func(p client.WorkProgress) { last = p },
				OnError: func(err error) { reported += err.Error() }}
			if batches {
				b.wantError(b.WorkBatch(t.Context(), opts, 1, func(ctx context.Context, l []*client.Lease) ([]client.ItemResult, error) {
					done, err := job(ctx, l[0])
					return []client.ItemResult{{Lease: l[0], Done: done, Err: err}}, nil
				}), nil)
			} else {
				b.wantError(b.Work(t.Context(), opts, job), nil)
			}
			row := b.item("jobs/a").Previous[1]
			if last.Postponed != 1 || last.Done != 2 || !waited["jobs/a"] || !waited["jobs/b"] ||
				!strings.Contains(row.Reason, "429 for ***") {
				t.Errorf("batches %v: %+v, waited %v, reported %q, reason %q", batches, last, waited, reported, row.Reason)
			}
		})
	}
}

func TestParseRetryAfterReadsEveryFormOfTheHeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // its clock begins with the year 2000
		for header, seconds := range map[string]float64{"30": 30, " 30\r": 30, "0": 0, "1.5": 1.5, "99999999999999999999": 86400,
			"Sat, 01 Jan 2000 00:01:00 GMT\r": 60, "Saturday, 01-Jan-00 00:01:00 GMT": 60, "Sat Jan  1 00:01:00 2000": 60,
			"Sat, 1 Jan 2000 01:01:00 +0100": 60, "Fri, 31 Dec 1999 23:59:59 GMT": 0, "": 7, "soon": 7, "NaN": 7, "-1": 7} {
			if got := client.ParseRetryAfter(header, 7*time.Second); got.Seconds() != seconds {
				t.Errorf("%q is %v, want %v s", header, got, seconds)
			}
		}
	})
}
