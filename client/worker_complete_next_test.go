package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (b *jobBoard) loop() *client.Loop {
	b.t.Helper()
	loop, err := b.OpenLoop(b.t.Context(), client.LoopOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return loop
}

func (b *jobBoard) wantItem(key string, status boardpb.ItemStatus, generation uint64, attempts uint32) {
	b.t.Helper()
	got, _, err := b.Get(b.t.Context(), key, client.ReadOptions{})
	if l := got.GetLease(); err != nil || l.Status() != status || l.Generation != generation || l.Attempts != attempts {
		b.t.Errorf("%s is %v, %v; want %v, generation %d, %d attempts", key, l, err, status, generation, attempts)
	}
}

func TestWorkTakesOneCommitForEachItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c")
		var revs []uint64
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true, Duration: 3 * time.Second}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			revs = append(revs, b.Rev())
			time.Sleep(2 * l.Duration()) // each lease has to be renewed
			return succeeds(ctx, l)
		}, "jobs/a 1 done", "jobs/b 1 done", "jobs/c 1 done"), nil)
		if want := []uint64{revs[0], revs[0] + 1, revs[0] + 2}; !slices.Equal(revs, want) {
			t.Errorf("the items began at the revs %v, want %v", revs, want)
		}
	})
}

func TestAWorkerThatStopsLeavesTheNextItemUntried(t *testing.T) {
	t.Parallel()
	for when, grants := range map[string]uint64{"at work": 0, "in OnItem": 1} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
			ctx, stop := context.WithCancel(t.Context())
			opts := client.WorkOptions{Pattern: "jobs/*", OnItem: func(client.Attempt) { stop() }}
			b.wantError(b.Work(ctx, opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if when == "at work" {
					stop()
				}
				return succeeds(ctx, l)
			}), nil)
			b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_DONE, 1, 1)
			b.wantItem("jobs/b", boardpb.ItemStatus_ITEM_STATUS_READY, grants, 0)
		})
	}
}

func TestCompleteAndClaimNextAnswersForBoth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		ctx, loop := t.Context(), b.loop()
		first := claim(t, ctx, loop, "jobs/a", time.Minute)
		if next, _, err := first.CompleteAndClaimNext(ctx, client.Done{Result: []byte("{")}, "jobs/*", client.NextOptions{}); next != nil || err == nil {
			t.Fatalf("a result that is not JSON gave %v, %v", next, err)
		}
		second, res, err := first.CompleteAndClaimNext(ctx, client.Done{}, "jobs/*", client.NextOptions{Duration: time.Hour, Timeout: time.Second})
		ok(t, "complete", res, err)
		if second.Key() != "jobs/b" || second.Generation() != 1 || second.Duration() != time.Hour || first.Context().Err() == nil || second.Context().Err() != nil {
			t.Errorf("got %v", res)
		}
		next, res, err := second.CompleteAndClaimNext(ctx, client.Done{}, "jobs/*", client.NextOptions{})
		if ok(t, "complete", res, err); next != nil || res.Results[0].Outcome != boardpb.Outcome_OUTCOME_TIMEOUT {
			t.Errorf("an empty queue gave %v", res)
		}
		next, res, err = claim(t, ctx, loop, "jobs/c", time.Minute).CompleteAndClaimNext(ctx, client.Done{}, "other/*", client.NextOptions{})
		if ok(t, "complete", res, err); next != nil || res.Results[0].Code != boardpb.Code_CODE_UNDECLARED_NAMESPACE {
			t.Errorf("a wrong pattern gave %v", res)
		}
	})
}

func TestTheNextItemOfAnUnansweredCompletionIsGivenBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		lease := claim(t, t.Context(), b.loop(), "jobs/a", time.Hour)
		cutReplies(b.cluster, "w1", true, 0)
		ctx := t.Context()
		if _, _, err := lease.CompleteAndClaimNext(ctx, client.Done{}, "jobs/*", client.NextOptions{Duration: time.Hour, Timeout: time.Second}); !errors.Is(err, client.ErrUnknown) {
			t.Fatalf("got %v, want an unknown outcome", err)
		}
		cutReplies(b.cluster, "w1", false, 0)
		time.Sleep(10 * time.Second)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_DONE, 1, 1)
		b.wantItem("jobs/b", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
	})
}

func TestACompletionDoesNotOvertakeALineThatIsLongerThanOneCommitServes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		lease := claim(t, t.Context(), b.loop(), "jobs/a", time.Hour)
		served := make(chan bool, state.GrantsPerCommit+1)
		for i := range cap(served) {
			b.enqueue(&boardpb.Item{Key: fmt.Sprint("jobs/", i), Needs: []string{"jobs/a"}})
			loop := b.loop()
			go func() {
				got, _, _ := loop.ClaimNext(t.Context(), "jobs/*", client.ClaimOptions{Wait: time.Minute})
				served <- got != nil
			}()
		}
		time.Sleep(time.Second)
		next, res, err := lease.CompleteAndClaimNext(t.Context(), client.Done{}, "jobs/*", client.NextOptions{})
		if ok(t, "complete", res, err); next != nil {
			t.Errorf("the completion took %s", next.Key())
		}
		for range cap(served) {
			if !<-served {
				t.Error("a claim waited in vain")
			}
		}
	})
}

func TestTheItemThatACompletionClaimsCountsAsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		reader := dial(t, b.cluster, "w2", b.cluster.Addrs()...).Board("jobs")
		b.wantError(reader.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, succeeds), nil)
		want(t, b.Board, "jobs/b@1", "w2 1")
	})
}

// The completion gives up after a minute. The answers come back while the worker tries it a second time.
func TestADrainingWorkerGivesBackTheNextItemOfAnUnansweredCompletion(t *testing.T) {
	t.Parallel()
	for outage := 61 * time.Second; outage <= 65*time.Second; outage += time.Second {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
			ctx, stop := context.WithCancel(t.Context())
			opts := client.WorkOptions{Pattern: "jobs/*", Duration: time.Hour, Loop: client.LoopOptions{TTL: time.Hour}}
			b.wantError(b.Work(ctx, opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				b.loseAnswersFor(outage)
				time.AfterFunc(time.Second, stop)
				return succeeds(ctx, l)
			}), nil)
			b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_DONE, 1, 1)
			b.wantItem("jobs/b", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
		})
	}
}

func (b *jobBoard) loseAnswersFor(d time.Duration) {
	cutReplies(b.cluster, "w1", true, 0)
	time.AfterFunc(d, func() { cutReplies(b.cluster, "w1", false, 0) })
}

func TestWorkDoesNotBeginUnderALeaseThatRanOutOnItsWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true, Duration: 15 * time.Second}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Key() == "jobs/a" {
				b.loseAnswersFor(20 * time.Second)
			} else if l.Generation() == 1 {
				t.Error("the work began, although anybody could have had the item")
			}
			return succeeds(ctx, l)
		}, "jobs/a 1 done", "jobs/b 1 lost", "jobs/b 2 done"), nil)
	})
}
