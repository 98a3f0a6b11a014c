//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

// roundTrip gives a call some virtual time, in which others can gather.
const roundTrip = 2 * time.Millisecond

func (b *jobBoard) addLatency() {
	for _, m := range b.cluster.Members {
		b.cluster.Net.SetShape(clustertest.Others, m.Host, clustertest.Shape{Delay: roundTrip / 2})
	}
}

// hold claims n items, each in a loop of its own.
func (b *jobBoard) hold(n int) (leases []*client.Lease) {
	for range n {
		leases = append(leases, b.claimBatch(b.t.Context(), b.loop(), 1, 1)...)
	}
	return leases
}

// atOnce calls f for each lease, a microsecond apart. The first calls go alone, and the others gather.
func atOnce(leases []*client.Lease, f func(i int, l *client.Lease)) {
	var calls sync.WaitGroup
	for i, l := range leases {
		calls.Go(func() { f(i, l) })
		time.Sleep(time.Microsecond)
	}
	calls.Wait()
}

func TestWorkSharesCommitsAndDoesEachItemOnceThroughLostAnswersAndALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const items, slots = 600, 24
		b := newJobBoard(t, 3, jobSettings(0, 0))
		b.postMany(items, 8)
		b.addLatency()
		loss := &losing{rand: rand.New(rand.NewPCG(1, 2))}
		c, err := client.Dial(client.Config{Endpoints: b.cluster.Addrs(), As: "w1", Dialer: loss.dialer(b.cluster.Dialer("w1"))})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		var began, shared atomic.Int32
		opts := client.WorkOptions{Pattern: "jobs/*", Concurrency: slots, UntilEmpty: true}
		b.wantError(c.Board("jobs").Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Shared() {
				shared.Add(1)
			}
			switch n := began.Add(1); {
			case n == items/2:
				b.cluster.Kill(b.cluster.Leader())
			case n%100 == 50: // the batches in flight are applied, and nobody hears of it
				cutReplies(b.cluster, "w1", true, 0, 1, 2)
				time.AfterFunc(3*time.Second, func() { cutReplies(b.cluster, "w1", false, 0, 1, 2) })
			case n%10 == 0:
				if q, _, err := b.Queue(ctx, "jobs/*", client.ReadOptions{}); err != nil || q.Counts.Held > slots {
					t.Errorf("%d slots hold %v: %v", slots, q.GetCounts(), err)
				}
			}
			return succeeds(ctx, l)
		}), nil)
		if began.Load() != items || shared.Load() < items/2 {
			t.Errorf("%d attempts for %d items, of which %d came in a shared batch", began.Load(), items, shared.Load())
		}
		for i := 0; i < items; i += 7 {
			if got, _, err := b.Get(t.Context(), jobKey(i), client.ReadOptions{}); got.GetLease().Status() != itemDone || got.Lease.Attempts != 1 {
				t.Errorf("%s is %v, %v", jobKey(i), got.GetLease(), err)
			}
		}
	})
}

func TestALoneSlotWaitsForNothingButItsOwnAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(6, 8)
		b.addLatency()
		lease := b.hold(1)[0]
		began := time.Now()
		res, err := lease.Heartbeat(t.Context(), 0)
		ok(t, "heartbeat", res, err)
		oneCall := time.Since(began)
		for range 5 {
			began := time.Now()
			next, _, err := lease.CompleteAndClaimNext(t.Context(), client.Done{}, "jobs/*", client.NextOptions{})
			if lease = next; err != nil || lease.Shared() || time.Since(began) > oneCall {
				t.Fatalf("got %v after %v, and a heartbeat took %v", err, time.Since(began), oneCall)
			}
		}
	})
}

func TestABurstFillsAllIdleSlotsInAFewRoundTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const slots = 100
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.addLatency()
		ctx, stop := context.WithCancel(t.Context())
		var running atomic.Int32
		time.AfterFunc(5*time.Second, func() {
			defer stop()
			b.postMany(slots+10, 8)
			time.Sleep(20 * roundTrip)
			if q, _, err := b.Queue(ctx, "jobs/*", client.ReadOptions{}); running.Load() != slots || q.GetCounts().GetHeld() != slots {
				t.Errorf("%d slots run, and the queue has %v: %v", running.Load(), q.GetCounts(), err)
			}
		})
		b.wantError(b.Work(ctx, client.WorkOptions{Pattern: "jobs/*", Concurrency: slots}, func(context.Context, *client.Lease) (client.Done, error) {
			running.Add(1)
			<-ctx.Done()
			return client.Done{}, nil
		}), nil)
	})
}

func TestCallsThatShareACommitKeepTheirOwnAnswers(t *testing.T) {
	t.Parallel()
	// The large values do not fit into one answer, and the hook refuses the whole batch.
	for _, c := range []struct {
		size   int
		bad    string
		shared bool
	}{{8, `{`, true}, {300 << 10, `{`, true}, {8, `"hunter2"`, false}} {
		synctest.Test(t, func(t *testing.T) {
			b := boardWithHook(t, noPassword)
			b.postMany(22, c.size)
			b.addLatency()
			held := b.hold(11)
			b.ForgetItemSizes()
			atOnce(held, func(i int, l *client.Lease) {
				ctx, done := t.Context(), client.Done{Result: []byte(`1`)}
				switch i {
				case 7:
					done.Result = []byte(c.bad)
				case 5:
					ctx = client.WithCallID(ctx, "mine")
				case 6:
					done.ResultsKey = "\xff"
				}
				next, res, err := l.CompleteAndClaimNext(ctx, done, "jobs/*", client.NextOptions{})
				switch {
				case i == 7 || i == 6:
					if err == nil || next != nil || l.Context().Err() != nil {
						t.Errorf("%+v: call %d gave %v, %v", c, i, res, err)
					}
				case err != nil || res.Key != l.Key() || next == nil || next.Loop() != l.Loop() || len(next.Value()) != c.size:
					t.Errorf("%+v: call %d gave %.300v, %v", c, i, res.String(), err)
				case i == 4 && next.Shared() != c.shared, i == 5 && next.Shared():
					t.Errorf("%+v: call %d shared: %v", c, i, next.Shared())
				}
			})
		})
	}
}

func TestSlowCallsHoldUpOthersOnlyBriefly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := boardWithHook(t, func(text string) string {
			if strings.Contains(text, "slow") {
				time.Sleep(900 * time.Millisecond)
			}
			return ""
		})
		b.postMany(16, 8)
		atOnce(b.hold(8), func(i int, l *client.Lease) {
			done, began := client.Done{Result: []byte(`1`)}, time.Now()
			switch i {
			case 0, 1, 2, 3: // these take the places in flight
				done.Result = []byte(`"slow"`)
			case 4: // a large result goes alone
				done.Result = []byte(`"slow` + strings.Repeat(" ", 100<<10) + `"`)
			}
			_, _, err := l.CompleteAndClaimNext(t.Context(), done, "jobs/*", client.NextOptions{})
			if took := time.Since(began); err != nil || i > 4 && took > client.SlowAfter+2*roundTrip {
				t.Errorf("call %d gave %v after %v", i, err, took)
			}
		})
	})
}

// Virtual time does not rule the scheduler. If that preempts a caller who holds a mutex, the others queue up behind it and
// miss their batch, in a few of 100 runs. A client that lets them wait for a few others does so in every run.
func TestTheCallersOfABatchGoOnTogetherAndDoNotWaitForAFewOthers(t *testing.T) {
	t.Parallel()
	for range 10 {
		if callersGoOnTogether(t) {
			return
		}
	}
	t.Error("in no run did the callers share a commit without waiting")
}

func callersGoOnTogether(t *testing.T) (together bool) {
	synctest.Test(t, func(t *testing.T) {
		const slots, few, far = 100, 4, 80 * time.Millisecond
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(3*slots, 8)
		held := b.hold(slots)
		b.cluster.Net.SetShape(clustertest.Others, b.cluster.Members[0].Host, clustertest.Shape{Delay: far})
		var prompt atomic.Int32
		atOnce(held, func(i int, l *client.Lease) {
			next, _, err := l.CompleteAndClaimNext(t.Context(), client.Done{}, "jobs/*", client.NextOptions{})
			if i < few { // these went alone, and go again just before the batch is answered
				time.Sleep(client.SlowAfter * 3 / 4)
			}
			began := time.Now()
			if err == nil {
				next, _, err = next.CompleteAndClaimNext(t.Context(), client.Done{}, "jobs/*", client.NextOptions{})
			}
			if err != nil {
				t.Error(err)
			} else if next.Shared() && time.Since(began) < far+client.SlowAfter/2 {
				prompt.Add(1)
			}
		})
		together = prompt.Load() > few
	})
	return together
}

func TestWhoLeavesASharedBatchGivesItsItemBackAndTheOthersKeepTheirs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(16, 8)
		b.addLatency()
		held := b.hold(8)
		b.loseAnswersFor(80 * time.Second) // longer than the batch's first call
		atOnce(held, func(i int, l *client.Lease) {
			ctx, cancel := context.WithCancel(t.Context())
			t.Cleanup(cancel)
			opts := client.NextOptions{Duration: time.Hour, Timeout: 5 * time.Minute}
			switch i {
			case 5:
				time.AfterFunc(time.Second, cancel)
			case 6:
				opts.Timeout = 0
			}
			next, _, err := l.CompleteAndClaimNext(ctx, client.Done{}, "jobs/*", opts)
			if left := i == 5 || i == 6; left != errors.Is(err, client.ErrUnknown) || left != (next == nil) || i == 7 && !next.Shared() {
				t.Errorf("call %d gave %v", i, err)
			}
		})
		for _, l := range held {
			b.wantError(l.Loop().Flush(t.Context()), nil)
			b.wantItem(l.Key(), itemDone, 1, 1)
		}
		b.wantItem(jobKey(13), itemReady, 1, 0)
		b.wantItem(jobKey(14), itemReady, 1, 0)
		b.wantItem(jobKey(15), boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
	})
}
