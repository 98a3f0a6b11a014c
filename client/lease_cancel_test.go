package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// cancel withdraws one item through a client of its own, so that the holder's client hears nothing of it.
func (b *jobBoard) cancel(key string) {
	b.t.Helper()
	if did, err := b.lead().Cancel(b.t.Context(), client.Selection{Pattern: key}, client.CancelOptions{Reason: "not needed"}); err != nil || did.Changed != 1 {
		b.t.Errorf("cancel %s: %+v, %v", key, did, err)
	}
}

func (b *jobBoard) lead() *client.Board { return b.As("lead") }

func (b *jobBoard) loopWith(opts client.LoopOptions) *client.Loop {
	b.t.Helper()
	loop, err := b.OpenLoop(b.t.Context(), opts)
	if err != nil {
		b.t.Fatal(err)
	}
	return loop
}

func (b *jobBoard) item(key string) *boardpb.Lease {
	b.t.Helper()
	got, _, err := b.Get(b.t.Context(), key, client.ReadOptions{})
	if err != nil {
		b.t.Error(err)
	}
	return got.GetLease()
}

// endsWithin checks that a lease is lost in time, and returns the cause.
func endsWithin(t *testing.T, lease *client.Lease, d time.Duration) error {
	t.Helper()
	select {
	case <-lease.Lost():
	case <-time.After(d):
		t.Fatalf("%s is not lost after %v", lease.Key(), d)
	}
	return context.Cause(lease.Context())
}

func TestALongLeaseEndsWithinTwoSecondsOfACancelOrAForcedRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 3, jobSettings(0, 0))
		loop := b.loopWith(client.LoopOptions{TTL: time.Hour})
		hold := func(key string) *client.Lease {
			b.enqueue(&boardpb.Item{Key: key})
			return claim(t, t.Context(), loop, key, time.Hour)
		}
		forced := hold("jobs/forced")
		for i := range 8 { // at each phase of the client's polling
			time.Sleep(time.Duration(i) * 130 * time.Millisecond)
			lease := hold(fmt.Sprint("jobs/", i))
			if i == 7 {
				b.cluster.Isolate(b.cluster.Leader())
			}
			b.cancel(lease.Key())
			if cause := endsWithin(t, lease, 2*time.Second); !errors.Is(cause, client.ErrItemCancelled) || !errors.Is(cause, client.ErrLost) {
				t.Errorf("%s ended with %v", lease.Key(), cause)
			}
		}
		res, err := b.lead().ForceRelease(t.Context(), forced.Key(), "its host is gone")
		ok(t, "release by force", res, err)
		if cause := endsWithin(t, forced, 2*time.Second); cause != client.ErrLost || forced.Ended().Cause != boardpb.EndedBy_ENDED_BY_FORCED {
			t.Errorf("the forced release ended it with %v, %+v", cause, forced.Ended())
		}
	})
}

func TestEndingsAreReadOnlyForLongLeasesOfRenewedLoops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		node, c := s.nodes["n1:1"], s.client(client.Config{}, "n1:1")
		asked := 0
		readsIn := func(d time.Duration) int {
			time.Sleep(d)
			before := asked
			asked = 0
			for _, req := range node.seen() {
				if req.GetRead().GetEndings() != nil {
					asked++
				}
			}
			return asked - before
		}
		loop := openLoop(t, c, client.LoopOptions{})
		claim(t, t.Context(), openLoop(t, c, client.LoopOptions{Manual: true}), "claims/manual", time.Hour)
		for i := range 20 {
			lease := claim(t, t.Context(), loop, fmt.Sprint("claims/", i), time.Hour)
			time.Sleep(300 * time.Millisecond)
			res, err := lease.Complete(t.Context(), nil, "")
			ok(t, "complete", res, err)
		}
		if n := readsIn(10 * time.Second); n != 0 {
			t.Errorf("%d reads for a manual loop, short jobs and an idle loop", n)
		}
		claim(t, t.Context(), loop, "claims/a", time.Hour)
		claim(t, t.Context(), openLoop(t, c, client.LoopOptions{}), "claims/b", time.Hour)
		if n := readsIn(10500 * time.Millisecond); n != 10 {
			t.Errorf("%d reads in 10 s for two loops", n)
		}
	})
}

func TestWorkReportsACancelledItemWhateverItsFunctionReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/deaf", "jobs/early-failure", "jobs/early-result", "jobs/listens", "jobs/postpones", "jobs/rest")
		var last client.WorkProgress
		opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 1, OnProgress: func(p client.WorkProgress) { last = p },
			OnError: func(err error) { t.Errorf("the worker reported %v", err) }}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Key() != "jobs/rest" {
				b.cancel(l.Key())
			}
			switch l.Key() {
			case "jobs/deaf":
				time.Sleep(time.Minute)
			case "jobs/early-failure":
				return alwaysFails(ctx, l)
			case "jobs/postpones":
				return client.Done{}, client.RetryAfter(time.Second, nil)
			case "jobs/listens":
				<-ctx.Done()
				return client.Done{}, ctx.Err()
			}
			return succeeds(ctx, l)
		}, "jobs/deaf 1 cancelled", "jobs/early-failure 1 cancelled", "jobs/early-result 1 cancelled", "jobs/listens 1 cancelled",
			"jobs/postpones 1 cancelled", "jobs/rest 1 done"), nil)
		if counts := last.Queue.GetCounts(); last.Cancelled != 5 || last.Failed+last.Lost > 0 || counts.Cancelled != 5 || counts.Parked != 0 {
			t.Errorf("%+v", last)
		}
	})
}

func TestACancelAndACompletionHaveOneWinnerAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 3, jobSettings(0, 0))
		items, loop, lead := jobItems(40), b.loopWith(client.LoopOptions{TTL: time.Hour}), b.lead()
		b.postAll(items...)
		wins := map[client.AttemptOutcome]int{}
		for i, item := range items {
			lease := claim(t, t.Context(), loop, item.Key, time.Hour)
			var race sync.WaitGroup
			var outcome client.AttemptOutcome
			var refusal error
			race.Go(func() {
				time.Sleep(time.Duration(i%4) * time.Millisecond)
				outcome, _, _ = lease.Finish(t.Context(), client.Done{Result: []byte(`"result"`)}, nil, 0)
			})
			race.Go(func() {
				time.Sleep(time.Duration(i%5) * time.Millisecond)
				_, refusal = lead.Cancel(t.Context(), client.Selection{Pattern: item.Key}, client.CancelOptions{})
			})
			if i == 20 {
				b.cluster.Kill(b.cluster.Leader())
			}
			race.Wait()
			wins[outcome]++
			record := b.item(item.Key)
			done := outcome == client.AttemptDone && errors.Is(refusal, client.ErrWrongState) && record.ResultRef != ""
			cancelled := outcome == client.AttemptCancelled && refusal == nil && record.ResultRef == ""
			if !done && !cancelled || record.Status().Word() != string(outcome) {
				t.Errorf("the attempt was %s, the cancel gave %v, and the board has %v", outcome, refusal, record)
			}
		}
		if len(wins) != 2 {
			t.Errorf("both sides must win some races: %v", wins)
		}
	})
}

func TestAModelIsToldWhyItCannotWorkOnAnItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/cancelled", "jobs/paused")
		b.enqueue(&boardpb.Item{Key: "jobs/assigned", Assignee: "bob"})
		b.rule(&boardpb.QueueSet{Pattern: "jobs/p*", Paused: new(true)})
		loop := b.loop()
		lease := claim(t, t.Context(), loop, "jobs/cancelled", time.Hour)
		b.cancel(lease.Key())
		seen, err := loop.UseTool(t.Context(), "bb_write", []byte(`{"key":"jobs/cancelled","content":"x","summary":"s","expected_version":1,"generation":1}`))
		if err != nil || !strings.Contains(seen.Text, "was cancelled, so do no more work on it") {
			t.Errorf("a write under the cancelled lease: %+v, %v", seen, err)
		}
		for key, advice := range map[string]string{"jobs/cancelled": "do no more work", "jobs/paused": "ends the pause", "jobs/assigned": "Leave it to"} {
			_, res, err := loop.Claim(t.Context(), key, client.ClaimOptions{})
			if text := b.ToolRefusal(t.Context(), "take", res).Text; err == nil || !strings.Contains(text, advice) || strings.Contains(text, "bb_claim") {
				t.Errorf("%s: %s, %v", key, text, err)
			}
		}
	})
}
