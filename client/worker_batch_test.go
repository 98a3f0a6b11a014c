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
)

type batchFunc = func(context.Context, []*client.Lease) ([]client.ItemResult, error)

// workBatch is work for WorkBatch. It writes an item's number in place of its key.
func (b *jobBoard) workBatch(opts client.WorkOptions, size int, fn batchFunc, want ...string) error {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Minute)
	defer cancel()
	var got []string
	opts.Pattern, opts.UntilEmpty = "jobs/*", true
	opts.OnItem = func(a client.Attempt) {
		got = append(got, fmt.Sprint(strings.TrimPrefix(a.Key, "jobs/00"), " ", a.Number, " ", a.Outcome))
	}
	defer func() { // also after a panic
		if slices.Sort(got); !slices.Equal(got, want) || ctx.Err() != nil {
			b.t.Errorf("attempts %q, want %q; %v", got, want, ctx.Err())
		}
	}()
	return b.WorkBatch(ctx, opts, size, fn)
}

func TestWorkBatchEndsEachItemInItsOwnWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(7, 8)
		var running uint64
		var reported []error
		opts := client.WorkOptions{Duration: 3 * time.Second, OnError: func(err error) { reported = append(reported, err) },
			OnProgress: func(p client.WorkProgress) { running = max(running, p.Running) }}
		err := b.workBatch(opts, 6, func(ctx context.Context, l []*client.Lease) ([]client.ItemResult, error) {
			if l[0].Generation() > 1 || len(l) < 6 {
				return allDone(l, nil), nil
			}
			b.cancel(l[4].Key())
			time.Sleep(10 * time.Second) // the others have to be renewed
			if ctx.Err() != nil || !errors.Is(context.Cause(l[4].Context()), client.ErrItemCancelled) {
				t.Errorf("the batch ended with %v, and the cancelled item with %v", ctx.Err(), context.Cause(l[4].Context()))
			}
			return []client.ItemResult{{Lease: l[4]}, {Lease: l[0]}, {Lease: l[0], Err: errors.New("twice")}, {Lease: l[1], Err: errors.New("no such file")},
				{Lease: l[2], Err: client.Permanent(errors.New("no picture"))}, {Lease: l[3], Err: client.RetryAfter(time.Minute, nil)}}, nil
		}, "0 1 done", "1 1 failed", "1 2 done", "2 1 parked", "3 1 done", "3 1 postponed", "4 1 cancelled", "5 1 failed", "5 2 done", "6 1 done")
		if _, stuck := errors.AsType[*client.StuckError](err); !stuck || running != 6 || len(reported) != 1 {
			t.Errorf("WorkBatch returned %v, ran %d items at once and reported %v", err, running, reported)
		}
	})
}

func TestAnItemThatBreaksEveryBatchCostsTheOthersOneAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(4, 8)
		_ = b.workBatch(client.WorkOptions{MaxAttempts: 2}, 4, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
			if i := slices.IndexFunc(l, func(l *client.Lease) bool { return l.Key() == jobKey(1) }); i >= 0 {
				return allDone(l[:i], nil), errors.New("out of memory")
			}
			return allDone(l, nil), nil
		}, "0 1 done", "1 1 failed", "1 2 parked", "2 1 failed", "2 2 done", "3 1 failed", "3 2 done")
	})
}

func TestABatchThatIsCutShortEndsAllItsItems(t *testing.T) {
	t.Parallel()
	waits := func(cause error) batchFunc {
		return func(ctx context.Context, l []*client.Lease) ([]client.ItemResult, error) {
			if <-ctx.Done(); !errors.Is(context.Cause(ctx), cause) {
				return nil, client.Permanent(context.Cause(ctx))
			}
			return allDone(l[:1], nil), ctx.Err()
		}
	}
	for name, run := range map[string]func(*jobBoard){
		"time limit": func(b *jobBoard) {
			_ = b.workBatch(client.WorkOptions{TimeLimit: time.Second, MaxAttempts: 1}, 3, waits(client.ErrTimeLimit), "0 1 parked", "1 1 parked", "2 1 parked")
		},
		"abort": func(b *jobBoard) {
			abort := make(chan struct{})
			time.AfterFunc(time.Second, func() { close(abort) })
			b.wantError(b.workBatch(client.WorkOptions{Abort: abort}, 2, waits(client.ErrAborted), "0 1 done", "1 1 given back"), nil)
			b.wantItem(jobKey(1), itemReady, 1, 0)
		},
		"stop": func(b *jobBoard) {
			b.wantError(b.workBatch(client.WorkOptions{}, 2, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
				return allDone(l, nil), client.ErrStopWork
			}, "0 1 done", "1 1 done"), client.ErrStopWork)
			b.wantItem(jobKey(2), itemReady, 0, 0)
		},
		"panic": func(b *jobBoard) {
			defer func() {
				if recover() == nil {
					b.t.Error("the panic was recovered")
				}
			}()
			_ = b.workBatch(client.WorkOptions{}, 2, func(context.Context, []*client.Lease) ([]client.ItemResult, error) { panic("bug") }, "0 1 failed", "1 1 failed")
		},
		"lost leases": func(b *jobBoard) {
			b.wantError(b.workBatch(client.WorkOptions{Duration: 3 * time.Second}, 3, func(ctx context.Context, l []*client.Lease) ([]client.ItemResult, error) {
				if l[0].Generation() > 1 {
					return allDone(l, nil), nil
				}
				b.loseAnswersFor(5 * time.Second)
				<-ctx.Done()
				return nil, context.Cause(ctx)
			}, "0 1 done", "0 1 given back", "1 1 done", "1 1 given back", "2 1 done", "2 1 given back"), nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, jobSettings(0, 0))
				b.postMany(3, 8)
				run(b)
			})
		})
	}
}

func TestWorkBatchOnAFullBoardBlamesNoItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 64<<10))
		b.postMany(2, 8)
		b.wantError(b.workBatch(client.WorkOptions{}, 2, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
			return append(allDone(l[:1], jsonOfSize(128<<10)), allDone(l[1:], nil)...), nil
		}, "0 1 given back", "1 1 done"), client.ErrLimitBoardBytes)
		b.wantItem(jobKey(0), boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
	})
}

func TestARetriedItemRunsAloneInItsTurnAndNothingIsGivenBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(2, 0), jobKey(0), jobKey(1), jobKey(2), jobKey(3))
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		b.wantError(err, nil)
		for _, lease := range b.claimBatch(t.Context(), loop, 2, 2) {
			_, err := lease.Fail(t.Context(), "out of memory", 0)
			b.wantError(err, nil)
		}
		for i := 4; i < 6; i++ {
			_, err := b.Set(t.Context(), jobKey(i), []byte("1"), client.SetOptions{})
			b.wantError(err, nil)
		}
		opts := client.WorkOptions{TimeLimit: 3 * time.Second} // too short for an item that waits for another call
		var calls string
		b.wantError(b.workBatch(opts, 8, func(_ context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
			for _, l := range leases {
				calls += strings.TrimPrefix(l.Key(), "jobs/00")
				if l.Generation() != uint64(l.Attempt()) {
					t.Errorf("attempt %d at %s took %d grants", l.Attempt(), l.Key(), l.Generation())
				}
			}
			calls += ";"
			time.Sleep(2 * time.Second)
			return allDone(leases, nil), nil
		}, "0 2 done", "1 2 done", "2 1 done", "3 1 done", "4 1 done", "5 1 done"), nil)
		if want := "23;0;1;45;"; calls != want {
			t.Errorf("the calls got %s, want %s", calls, want)
		}
	})
}
