package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
)

// jobBoard is a board with the leased namespace jobs/*, on a cluster of its own.
type jobBoard struct {
	*client.Board
	t       *testing.T
	cluster *clustertest.Cluster
	client  *client.Client
}

func jobSettings(maxAttempts uint32, maxBytes uint64) *boardpb.BoardSettings {
	return &boardpb.BoardSettings{MaxBoardBytes: maxBytes,
		Namespaces: []*boardpb.Namespace{{Pattern: "jobs/*", Mode: boardpb.Mode_MODE_LEASED, MaxAttempts: maxAttempts}}}
}

func newJobBoard(t *testing.T, nodes int, settings *boardpb.BoardSettings, items ...string) *jobBoard {
	t.Helper()
	cluster := clustertest.Start(t, clustertest.Options{Nodes: nodes})
	return jobBoardOn(t, cluster, settings, items...)
}

func jobBoardOn(t *testing.T, cluster *clustertest.Cluster, settings *boardpb.BoardSettings, items ...string) *jobBoard {
	t.Helper()
	c := dial(t, cluster, "w1", cluster.Addrs()...)
	res, err := c.CreateBoard(t.Context(), "jobs", settings)
	ok(t, "create the board", res, err)
	b := &jobBoard{Board: c.Board("jobs"), t: t, cluster: cluster, client: c}
	for _, key := range items {
		res, err := b.Set(t.Context(), key, []byte(`"input"`), client.SetOptions{})
		ok(t, "post", res, err)
	}
	return b
}

func (b *jobBoard) enqueue(item *boardpb.Item) {
	b.t.Helper()
	item.Value = []byte(`"input"`)
	res, err := b.Enqueue(b.t.Context(), &boardpb.Enqueue{Items: []*boardpb.Item{item}})
	ok(b.t, "enqueue", res, err)
}

// work runs a worker for ten minutes at most, and checks its attempts, each as "KEY NUMBER OUTCOME".
func (b *jobBoard) work(opts client.WorkOptions, fn func(context.Context, *client.Lease) (client.Done, error), want ...string) error {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Minute)
	defer cancel()
	var got []string
	opts.Pattern = "jobs/*"
	opts.OnItem = func(a client.Attempt) { got = append(got, fmt.Sprint(a.Key, " ", a.Number, " ", a.Outcome)) }
	err := b.Work(ctx, opts, fn)
	if opts.UntilEmpty && ctx.Err() != nil {
		b.t.Error("the worker did not end by itself")
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		b.t.Errorf("attempts %q, want %q", got, want)
	}
	return err
}

func (b *jobBoard) wantError(got, want error) {
	b.t.Helper()
	if !errors.Is(got, want) {
		b.t.Errorf("Work returned %v, want %v", got, want)
	}
}

func succeeds(context.Context, *client.Lease) (client.Done, error) {
	return client.Done{Result: []byte(`"result"`)}, nil
}

func alwaysFails(context.Context, *client.Lease) (client.Done, error) {
	return client.Done{}, errors.New("no such file")
}

func TestWorkFillsAllSlotsAfterAWaitAndSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 3, jobSettings(0, 0))
		const slots = 2 * state.MaxWaits
		var want []string
		for i := range slots {
			b.enqueue(&boardpb.Item{Key: fmt.Sprintf("jobs/%02d", i), DelayMs: 5000})
			want = append(want, fmt.Sprintf("jobs/%02d 1 done", i))
		}
		var last client.WorkProgress
		var most uint64
		opts := client.WorkOptions{Concurrency: slots, UntilEmpty: true, Duration: 15 * time.Second, Loop: client.LoopOptions{Nonce: "n"},
			OnProgress: func(p client.WorkProgress) { last, most = p, max(most, p.Running) }}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			time.Sleep(20 * time.Second)
			if l.Key() == "jobs/00" {
				b.cluster.Kill(b.cluster.Leader())
			}
			return succeeds(ctx, l)
		}, want...), nil)
		if most != slots || last.Done != slots || last.Queue.GetCounts().GetDone() != slots || last.Left() != 0 {
			t.Errorf("at most %d ran at once, and the last progress is %+v", most, last)
		}
	})
}

func TestWorkUntilEmptyWaitsForWhatOthersHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/last")
		b.enqueue(&boardpb.Item{Key: "jobs/b", Needs: []string{"jobs/a"}})
		other, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for i, key := range []string{"jobs/a", "jobs/last"} {
			lease := claim(t, t.Context(), other, key, time.Hour)
			time.AfterFunc(time.Duration(i+1)*20*time.Second, func() {
				if _, err := lease.Complete(t.Context(), []byte("1"), ""); err != nil {
					t.Error(err)
				}
			})
		}
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if needs := l.Needs(); len(needs) != 1 || needs[0].ResultRef != "jobs/a@2" {
				t.Errorf("needs: %v", needs)
			}
			return succeeds(ctx, l)
		}, "jobs/b 1 done"), nil)
		if took := time.Since(began); took < 40*time.Second || took > 42*time.Second {
			t.Errorf("Work ended after %v of virtual time, and the last item after 40s", took)
		}
	})
}

func TestWorkUntilEmptyNamesWhatCannotSucceed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.enqueue(&boardpb.Item{Key: "jobs/b", Needs: []string{"jobs/a"}})
		b.enqueue(&boardpb.Item{Key: "jobs/c", Needs: []string{"jobs/b"}})
		err := b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 2}, alwaysFails, "jobs/a 1 failed", "jobs/a 2 parked")
		var stuck *client.StuckError
		if !errors.As(err, &stuck) || stuck.Parked != 1 || stuck.Stuck != 2 || !strings.Contains(err.Error(), "retry -b jobs jobs/a") {
			t.Errorf("Work returned %v", err)
		}
	})
}

func TestWorkThatStopsEarlyUsesUpNoAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(1, 0), "jobs/a")
		abort := make(chan struct{})
		b.wantError(b.work(client.WorkOptions{Abort: abort, Duration: 3 * time.Second}, func(ctx context.Context, _ *client.Lease) (client.Done, error) {
			close(abort)
			<-ctx.Done()
			b.wantError(context.Cause(ctx), client.ErrAborted)
			time.Sleep(30 * time.Second) // the lease must last while the work winds up
			return client.Done{}, ctx.Err()
		}, "jobs/a 1 given back"), nil)
		b.wantError(b.work(client.WorkOptions{}, func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{}, fmt.Errorf("%w: the disk is full", client.ErrStopWork)
		}, "jobs/a 1 given back"), client.ErrStopWork)
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, succeeds, "jobs/a 1 done"), nil)
	})
}

func TestWorkOnAFullBoardBlamesNoItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(1, 16<<10), "jobs/a")
		large := func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{Result: fmt.Appendf(nil, "%q", strings.Repeat("x", 60_000))}, nil
		}
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, large, "jobs/a 1 given back"), client.ErrLimitBoardBytes)
		time.AfterFunc(2*time.Minute, func() {
			if _, err := b.client.SetBoard(t.Context(), "jobs", jobSettings(1, 0), 1); err != nil {
				t.Error(err)
			}
		})
		b.wantError(b.work(client.WorkOptions{}, large, "jobs/a 1 done"), nil)
	})
}

func TestWorkNeverTakesACheckpointForTheInput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			input, err := l.Input(ctx)
			if err != nil || string(input) != `"input"` {
				t.Errorf("attempt %d has the input %s, %v", l.Attempt(), input, err)
			}
			if l.Attempt() == 3 { // the history has no room for the input by now
				return succeeds(ctx, l)
			}
			for range state.DefaultHistoryVersions * 2 / 3 {
				res, err := l.Set(ctx, []byte(`"checkpoint"`), client.SetOptions{})
				ok(t, "checkpoint", res, err)
			}
			return alwaysFails(ctx, l)
		}, "jobs/a 1 failed", "jobs/a 2 failed", "jobs/a 3 done"), nil)
	})
}

// An item that one slot gives back races with the cancellation of another slot's wait.
func TestWorkRefundsAnItemThatReachesItsOwnIdleSlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		for range 10 {
			b.wantError(b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", Concurrency: 2}, func(_ context.Context, l *client.Lease) (client.Done, error) {
				if l.Attempt() != 1 {
					t.Errorf("this is attempt %d", l.Attempt())
				}
				time.Sleep(time.Second)
				return client.Done{}, client.ErrStopWork
			}), client.ErrStopWork)
		}
	})
}

func TestAWorkerThatDiedWhileItWaitedCostsNoAttempt(t *testing.T) {
	t.Parallel()
	for _, ttl := range []time.Duration{2 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0))
			dead := dial(t, b.cluster, "w2", b.cluster.Addrs()...)
			go func() {
				_ = dead.Board("jobs").Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", Duration: ttl}, alwaysFails)
			}()
			time.Sleep(30 * time.Second) // past the grace of the first election
			_ = dead.Close()
			b.enqueue(&boardpb.Item{Key: "jobs/a"})
			time.Sleep(6 * time.Second)
			b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
		})
	}
}

func TestAWorkerKeepsAnItemThatItWaitedFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		time.AfterFunc(7*time.Second, func() { _, _ = b.Set(t.Context(), "jobs/a", []byte("1"), client.SetOptions{}) })
		ctx, stop := context.WithCancel(t.Context())
		b.wantError(b.Work(ctx, client.WorkOptions{Pattern: "jobs/*", Duration: time.Minute}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			stop()
			time.Sleep(3 * l.Duration())
			return client.Done{}, ctx.Err()
		}), nil)
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_DONE, 1, 1)
	})
}
