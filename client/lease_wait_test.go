package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// withParent runs a test on virtual time, with the one item jobs/a.
func withParent(t *testing.T, test func(*testing.T, *jobBoard)) {
	synctest.Test(t, func(t *testing.T) { test(t, newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")) })
}

func (b *jobBoard) claimByHand(key string) *client.Lease {
	b.t.Helper()
	loop, err := b.OpenLoop(b.t.Context(), client.LoopOptions{})
	b.wantError(err, nil)
	lease, res, err := loop.Claim(b.t.Context(), key, client.ClaimOptions{})
	if lease == nil {
		b.t.Fatalf("%s was not granted: %v, %v", key, res, err)
	}
	return lease
}

func (b *jobBoard) postChildren(ctx context.Context, keys ...string) error {
	var items []*boardpb.Item
	for _, key := range keys {
		items = append(items, &boardpb.Item{Key: key, Value: []byte("1")})
	}
	_, err := b.PostAll(ctx, items, client.PostAllOptions{Child: true})
	return err
}

func TestAParentLeavesItsOnlySlotToItsChildren(t *testing.T) {
	t.Parallel()
	for partial, end := range map[bool]string{true: "done", false: "parked"} {
		withParent(t, func(t *testing.T, b *jobBoard) {
			var got *client.Waited
			opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 3, OnError: func(err error) { t.Error(err) }}
			_ = b.work(opts, func(ctx context.Context, l *client.Lease) (_ client.Done, err error) {
				switch l.Key() {
				case "jobs/a":
					b.wantError(b.postChildren(ctx, "jobs/bad", "jobs/c1", "jobs/c2"), nil)
					got, err = l.WaitFor(ctx, "all", []string{"jobs/c2", "jobs/c*", "jobs/bad", "jobs/c2"}, client.WaitOptions{Partial: partial})
				case "jobs/bad":
					err = client.Permanent(errors.New("no"))
				}
				return client.Done{Result: []byte("7")}, err
			}, "jobs/a 1 "+end, "jobs/a 1 waiting", "jobs/bad 1 parked", "jobs/c1 1 done", "jobs/c2 1 done")
			var rows []string
			for _, row := range slices.Concat(got.Items, got.Failed) {
				rows = append(rows, row.Key+"="+string(got.Results[row.Key]))
			}
			if want := "jobs/c2=7 jobs/c1=7 jobs/bad= jobs/bad="; strings.Join(rows, " ") != want {
				t.Errorf("got %q, want %s", rows, want)
			}
		})
	}
}

func TestASleepKeepsRunningStepsAndEndsAJobThatIgnoresIt(t *testing.T) {
	t.Parallel()
	withParent(t, func(t *testing.T, b *jobBoard) {
		var ran []string
		note := func(*client.Lease, string) (string, error) { return "", nil }
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			var beside sync.WaitGroup
			defer beside.Wait()
			beside.Go(func() {
				_, err := stepsOf(&ran, func(*client.Lease, string) (string, error) {
					time.Sleep(2 * time.Second)
					_, err := stepsOf(&ran, note, "inner")(ctx, l)
					return "", err
				}, "slow")(ctx, l)
				b.wantError(err, nil)
			})
			time.Sleep(time.Second)
			b.wantError(l.Add("usd", 1), nil)
			l.Logger().Info("good night")
			if err := l.Sleep(ctx, "nap", 5*time.Second); err != nil {
				stubborn := context.WithoutCancel(ctx)
				_, stepped := stepsOf(&ran, note, "late")(stubborn, l)
				_, completed := l.Complete(stubborn, nil, "")
				_, posted := b.PostAll(stubborn, []*boardpb.Item{{Key: "jobs/late", Value: []byte("1")}}, client.PostAllOptions{})
				for _, err := range []error{err, context.Cause(ctx), stepped, completed, posted} {
					b.wantError(err, client.ErrSuspended)
				}
			}
			return client.Done{}, nil
		}, "jobs/a 1 done", "jobs/a 1 waiting"), nil)
		if !slices.Equal(ran, []string{"slow", "inner"}) {
			t.Errorf("the steps %q ran", ran)
		}
		if log, _, err := b.Logs(t.Context(), &wirepb.LogsQuery{Key: "jobs/a", Generation: 1}, client.ReadOptions{}); !strings.Contains(fmt.Sprint(log.GetPieces()), "good night") {
			t.Errorf("the log is lost: %v, %v", log, err)
		}
		if queue, _, err := b.QueueWithSums(t.Context(), "jobs/*", client.ReadOptions{}); len(queue.GetSums()) != 1 || queue.Sums[0].Value != 2 {
			t.Errorf("a count is lost: %v, %v", queue, err)
		}
	})
}

func TestAWaitThatCannotWorkParksItsItem(t *testing.T) {
	t.Parallel()
	wait := func(ctx context.Context, l *client.Lease, keys ...string) error {
		_, err := l.WaitFor(ctx, "w", keys, client.WaitOptions{})
		return err
	}
	for words, job := range map[string]func(context.Context, *client.Lease) error{
		"index of the loop": func(ctx context.Context, l *client.Lease) error { return errors.Join(wait(ctx, l), wait(ctx, l)) },
		"did not begin":     func(ctx context.Context, l *client.Lease) error { return wait(ctx, l, "jobs/a") },
		"jobs/typo":         func(ctx context.Context, l *client.Lease) error { return wait(ctx, l, "jobs/typo") },
		"inside the step": func(ctx context.Context, l *client.Lease) error {
			_, err := l.Step(ctx, "s", func(context.Context) ([]byte, error) { return nil, wait(ctx, l) })
			return err
		},
	} {
		withParent(t, func(t *testing.T, b *jobBoard) {
			_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 3}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				err := job(ctx, l)
				if !strings.Contains(fmt.Sprint(err), words) {
					t.Errorf("%v lacks %q", err, words)
				}
				return client.Done{}, err
			}, "jobs/a 1 parked")
		})
	}
}

func TestABatchCannotWait(t *testing.T) {
	t.Parallel()
	withParent(t, func(t *testing.T, b *jobBoard) {
		err := b.WorkBatch(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, 2, func(ctx context.Context, batch []*client.Lease) ([]client.ItemResult, error) {
			return []client.ItemResult{{Lease: batch[0], Err: batch[0].Sleep(ctx, "nap", time.Second)}}, nil
		})
		if stuck, is := errors.AsType[*client.StuckError](err); !is || !strings.Contains(stuck.Causes[0].Reason, "whole batch") {
			t.Errorf("the worker ended with %v", err)
		}
	})
}

func TestAWorkerSeesThatAnotherProcessHasSuspendedItsJob(t *testing.T) {
	for _, exit := range []error{nil, errors.New("exit status 1"), client.ErrSuspended} {
		withParent(t, func(t *testing.T, b *jobBoard) {
			b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(_ context.Context, l *client.Lease) (client.Done, error) {
				out, loop := t.TempDir(), b.AttachLoop(l.Loop().ID())
				t.Setenv("RAFTBOARD_LOOP", loop.ID())
				t.Setenv("RAFTBOARD_OUT", out)
				if err := loop.Sleep(t.Context(), l.For(), "nap", time.Second); err != nil {
					b.wantError(err, client.ErrSuspended)
					return client.Done{}, exit
				}
				b.wantError(os.WriteFile(filepath.Join(out, "report"), nil, 0o600), nil)
				if err := loop.Sleep(t.Context(), l.For(), "late", time.Second); !strings.Contains(fmt.Sprint(err), "output files") {
					t.Errorf("a sleep after a file gave %v", err)
				}
				return client.Done{}, nil
			}, "jobs/a 1 done", "jobs/a 1 waiting"), nil)
		})
	}
}

func TestAWaitReadsAllItsPagesAfterItsTimeout(t *testing.T) {
	t.Parallel()
	withParent(t, func(t *testing.T, b *jobBoard) {
		keys := make([]string, 1100)
		for i := range keys {
			keys[i] = fmt.Sprint("jobs/c", i)
		}
		attempt := func() (*client.Waited, error) {
			l := b.claimByHand("jobs/a")
			b.wantError(b.postChildren(l.Context(), keys...), nil)
			return l.WaitFor(l.Context(), "all", keys, client.WaitOptions{Timeout: time.Second})
		}
		_, err := attempt()
		b.wantError(err, client.ErrSuspended)
		time.Sleep(5 * time.Second)
		got, err := attempt()
		b.wantError(err, client.ErrWaitFailed)
		if !slices.EqualFunc(got.Failed, keys, func(row *wirepb.AwaitedRow, key string) bool { return row.Key == key && row.Status == "timed_out" }) {
			t.Errorf("the %d rows are not the children in their order", len(got.Failed))
		}
	})
}

func TestCancellingAParentNamesOrCancelsItsChildren(t *testing.T) {
	t.Parallel()
	withParent(t, func(t *testing.T, b *jobBoard) {
		b.wantError(b.postChildren(t.Context(), "jobs/orphan"), client.ErrBadRequest)
		_, err := b.PostAll(t.Context(), []*boardpb.Item{{Key: "jobs/shared", Value: []byte("1")}}, client.PostAllOptions{})
		b.wantError(err, nil)
		parent := b.claimByHand("jobs/a")
		b.wantError(b.postChildren(parent.Context(), "jobs/b", "jobs/c"), nil)
		_, err = parent.WaitFor(t.Context(), "w", []string{"jobs/b", "jobs/shared"}, client.WaitOptions{})
		b.wantError(err, client.ErrSuspended)
		b.wantError(b.postChildren(b.claimByHand("jobs/b").Context(), "jobs/b1"), nil)
		b.wantError(b.postChildren(b.claimByHand("jobs/c").Context(), "jobs/c1"), nil)
		cancel := func(items client.Selection, children bool, want string) {
			t.Helper()
			n, err := client.AllowPartial(b.Cancel(t.Context(), items, client.CancelOptions{Children: children}))
			if got := fmt.Sprint(n.Changed, n.Children, n.ChildrenLeft, n.ChildrenLeftKeys()); err != nil || got != want {
				t.Errorf("got %s, %v; want %s", got, err, want)
			}
		}
		cancel(client.Selection{Pattern: "jobs/a"}, false, "1 0 3 [jobs/b jobs/c jobs/shared]")
		cancel(client.Selection{Keys: []string{"jobs/c", "jobs/none"}}, false, "1 0 1 [jobs/c1]")
		cancel(client.Selection{Pattern: "jobs/a"}, true, "0 3 1 [jobs/shared]")
	})
}
