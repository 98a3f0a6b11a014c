//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func printTo(w io.Writer, texts ...string) {
	for _, text := range texts {
		_, _ = io.WriteString(w, text)
	}
}

// logOf reads the log of an item's first attempt from another host.
func (b *jobBoard) logOf(key string) (text string, _ *wirepb.AttemptRow) {
	b.t.Helper()
	reader := dial(b.t, b.cluster, "reader", b.cluster.Addrs()...)
	defer func() { _ = reader.Close() }()
	got, _, err := reader.Board("jobs").Logs(b.t.Context(), &wirepb.LogsQuery{Key: key, Generation: 1}, client.ReadOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, piece := range got.Pieces {
		text += piece.Text
	}
	return text, got.Attempts[len(got.Attempts)-1]
}

func (b *jobBoard) wantLog(key, want string) *wirepb.AttemptRow {
	b.t.Helper()
	got, row := b.logOf(key)
	if got != want {
		b.t.Errorf("the log of %s has %d bytes, %.300q; want %d, %.300q", key, len(got), got, len(want), want)
	}
	return row
}

// workOff runs a job that succeeds on every item.
func (b *jobBoard) workOff(opts client.WorkOptions, job func(*client.Lease)) {
	opts.Pattern, opts.UntilEmpty = "jobs/*", true
	opts.OnItem = func(a client.Attempt) {
		if a.Outcome != client.AttemptDone {
			b.t.Errorf("an attempt ended as %+v", a)
		}
	}
	b.wantError(b.Work(b.t.Context(), opts, func(_ context.Context, l *client.Lease) (client.Done, error) {
		job(l)
		return client.Done{Result: []byte("1"), FromStdout: true}, nil
	}), nil)
}

func TestTheLogsOfShortJobsRideOnTheirCompletions(t *testing.T) {
	t.Parallel()
	onNewBoard(t, 1, 64, func(t *testing.T, b *jobBoard) {
		b.addLatency() // so that the slots share commits
		reports, long := b.CountReports(), strings.Repeat("0123456789\n", 2900)
		b.workOff(client.WorkOptions{Concurrency: 32}, func(l *client.Lease) {
			if printTo(l.Stdout(), "1"); l.Key() != jobKey(0) {
				printTo(l.Stderr(), long, l.Key())
				b.wantError(l.Progress(fmt.Sprint(l.Slot()), map[string]float64{"tokens": 7}), nil)
			}
		})
		if row := b.wantLog(jobKey(0), ""); row.PrintedBytes > 0 || row.StdoutIsResult || reports.Load() > 0 {
			t.Errorf("%d reports went alone, and a job that printed only its result left %v", reports.Load(), row)
		}
		slots := map[uint32]bool{}
		for i := 1; i < 64; i++ {
			row := b.wantLog(jobKey(i), long+jobKey(i))
			slots[row.Process.GetSlot()] = true
			if row.Progress != fmt.Sprint(row.Process.GetSlot()) || row.Process.GetPid() != client.ThisProcess().Pid || len(row.Counts) != 1 {
				t.Errorf("the attempt is %v", row)
			}
		}
		if len(slots) < 2 {
			t.Errorf("the slots were %v", slots)
		}
	})
}

func TestAJobWithNothingToSendMakesNoLog(t *testing.T) {
	t.Parallel()
	for text, noLogs := range map[string]bool{"": false, "private": true} {
		onNewBoard(t, 1, 2, func(t *testing.T, b *jobBoard) {
			if b.workOff(client.WorkOptions{NoLogs: noLogs}, func(l *client.Lease) { printTo(l.Stderr(), text) }); b.HasReporter() {
				t.Errorf("%q made a log", text)
			}
		})
	}
}

func TestAQuietJobIsHeardBesideFloodsWithOneReportASecond(t *testing.T) {
	t.Parallel()
	for rate, within := range map[int]time.Duration{100 * megabit: 1500 * time.Millisecond, megabit / 4: 6 * time.Second} {
		onNewBoard(t, 1, 20, func(t *testing.T, b *jobBoard) {
			thinLink(b.cluster, "w1", rate)
			reports, began, flood := b.CountReports(), time.Now(), strings.Repeat("flood\n", 10_000)
			b.workOff(client.WorkOptions{Concurrency: 20, Duration: 10 * time.Second}, func(l *client.Lease) {
				if l.Key() != jobKey(19) {
					for range 12 {
						printTo(l.Stderr(), flood)
						time.Sleep(time.Second)
					}
					return
				}
				for n := range 2 {
					printTo(l.Stderr(), "step\n")
					time.Sleep(within)
					b.wantLog(l.Key(), strings.Repeat("step\n", n+1))
				}
			})
			if _, row := b.logOf(jobKey(0)); row.PrintedBytes != uint64(12*len(flood)) || float64(reports.Load()) > time.Since(began).Seconds() {
				t.Errorf("%d reports in %v left %v", reports.Load(), time.Since(began), row)
			}
		})
	}
}

func TestALogIsMaskedAndWholeAfterAnOutage(t *testing.T) {
	t.Setenv("PROVIDER_API_KEY", "sk-0123456789")
	onNewBoard(t, 3, 1, func(t *testing.T, b *jobBoard) {
		_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 1}, func(_ context.Context, l *client.Lease) (client.Done, error) {
			printTo(l.Stderr(), "using sk-01")
			time.Sleep(2 * time.Second)
			b.wantLog(l.Key(), "using ")
			cutReplies(b.cluster, "w1", true, 0, 1, 2)
			printTo(l.Stderr(), "23456789\n")
			time.Sleep(5 * time.Second)
			b.cluster.Kill(b.cluster.Leader())
			printTo(l.Stdout(), "no sk")
			b.wantError(l.Progress("\xff\x00sk-0123456789", nil), nil)
			time.Sleep(5 * time.Second)
			cutReplies(b.cluster, "w1", false, 0, 1, 2)
			time.Sleep(10 * time.Second)
			b.wantLog(l.Key(), "using ***\nno ")
			return client.Done{}, errors.New("bad sk-0123456789")
		}, "jobs/000 1 parked")
		if row := b.wantLog(jobKey(0), "using ***\nno sk"); row.Progress != "***" || row.Reason != "bad ***" {
			t.Errorf("the attempt is %v", row)
		}
	})
}

func TestEachEndingOutsideWorkDeliversTheLog(t *testing.T) {
	t.Parallel()
	onNewBoard(t, 1, 12, func(t *testing.T, b *jobBoard) {
		ctx := t.Context()
		for _, end := range []func(*client.Lease){
			func(l *client.Lease) { _, _ = l.Complete(l.Context(), nil, "") },
			func(l *client.Lease) { _, _ = l.Fail(ctx, "no", time.Hour) },
			func(l *client.Lease) { _, _ = l.GiveBack(ctx) },
			func(l *client.Lease) { _, _ = l.Loop().FinishBatch(ctx, []client.ItemResult{{Lease: l}}) },
			func(l *client.Lease) { b.cancel(l.Key()); _, _, _ = l.Finish(ctx, client.Done{}, nil, 0) },
			func(l *client.Lease) { _ = l.Loop().Close(ctx) },
		} {
			for _, process := range []*boardpb.Process{nil, client.ThisProcess()} {
				loop, err := b.agent("w2").OpenLoop(ctx, client.LoopOptions{Process: process})
				b.wantError(err, nil)
				l := b.claimBatch(ctx, loop, 1, 1)[0]
				l.Logger().Info("loaded", "rows", 3)
				end(l)
				_, err = b.Cancel(ctx, client.Selection{Keys: []string{l.Key()}}, client.CancelOptions{}) // so that the next round gets a new item
				b.wantError(err, nil)
				if got, _ := b.logOf(l.Key()); !strings.HasSuffix(got, "msg=loaded rows=3\n") || l.Generation() != 1 {
					t.Errorf("the log of %s is %q", l.Key(), got)
				}
			}
		}
	})
}

func TestFinishBatchDeliversLogsThatDoNotFitItsCommand(t *testing.T) {
	t.Parallel()
	onNewBoard(t, 1, 40, func(t *testing.T, b *jobBoard) {
		loop, long := b.loopWith(client.LoopOptions{Process: client.ThisProcess()}), strings.Repeat("0123456789\n", 2900)
		leases := b.claimBatch(t.Context(), loop, 40, 40)
		for _, l := range leases {
			printTo(l.Stderr(), long)
		}
		_, err := loop.FinishBatch(t.Context(), allDone(leases, nil))
		b.wantError(err, nil)
		for _, l := range leases {
			b.wantLog(l.Key(), long)
		}
	})
}

func TestABatchHasOneLogAndItsFailedItemsOneCopy(t *testing.T) {
	t.Parallel()
	onNewBoard(t, 1, 5, func(t *testing.T, b *jobBoard) {
		reports := b.CountReports()
		_ = b.workBatch(client.WorkOptions{MaxAttempts: 1}, 5, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
			if len(l) == 1 {
				return allDone(l, nil), nil
			}
			printTo(l[0].Stderr(), "loading\n")
			time.Sleep(5 * time.Second)
			b.wantLog(l[4].Key(), "loading\n")
			return append(allDone(l[:2], nil), client.ItemResult{Lease: l[4], Err: client.RetryAfter(time.Second, errors.New("429"))}), errors.New("no memory")
		}, "0 1 done", "1 1 done", "2 1 parked", "3 1 parked", "4 1 done", "4 1 postponed")
		for i, shares := range []string{"", jobKey(0), "", jobKey(2)} {
			if row := b.wantLog(jobKey(i), "loading\n"); row.SharesKey != shares || reports.Load() != 2 { // the second learns that the log has kept the 429
				t.Errorf("after %d reports the attempt is %v", reports.Load(), row)
			}
		}
		b.wantLog(jobKey(4), "raftboard: the output of this batch is in the log of jobs/002\nraftboard: jobs/004: 429; retry after 1s\n")
	})
}

func TestAWorkerReportsSeldomUntilLogsAreTurnedOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := jobSettings(0, 0)
		settings.KeepLogs = new(false)
		b := newJobBoard(t, 1, settings, "jobs/a")
		reports := b.CountReports()
		b.workOff(client.WorkOptions{}, func(l *client.Lease) {
			chatter := func() {
				for range 25 {
					printTo(l.Stderr(), "step\n")
					time.Sleep(time.Second)
				}
			}
			chatter()
			if row := b.wantLog("jobs/a", ""); row.PrintedBytes < 75 || reports.Load() > 3 {
				t.Errorf("after %d reports the attempt is %v", reports.Load(), row)
			}
			settings.KeepLogs = new(true)
			_, err := b.client.SetBoard(t.Context(), "jobs", settings, 1)
			b.wantError(err, nil)
			chatter()
			if got, _ := b.logOf("jobs/a"); len(got) < 50 {
				t.Errorf("the log is %q", got)
			}
		})
	})
}

func TestAJobThatPrintsHearsOfBadCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.workOff(client.WorkOptions{OnError: func(err error) { t.Error(err) }}, func(l *client.Lease) {
			for _, bad := range []map[string]float64{{"": 1}, {"a b": 1}, {"n": -1}, {"n": math.NaN()}} {
				b.wantError(l.Progress("", bad), client.ErrBadRequest)
			}
			for i := range boardpb.MaxCountNames {
				time.Sleep(5 * time.Second)
				printTo(l.Stderr(), "step\n")
				b.wantError(l.Progress(strings.Repeat("€", 200), map[string]float64{fmt.Sprint("n-", i): 1}), nil)
			}
			b.wantError(l.Progress("", map[string]float64{"more": 1}), client.ErrBadRequest)
		})
	})
}

func TestHoweverAnAttemptEndsItsCauseIsKept(t *testing.T) {
	t.Parallel()
	stuck := errors.New("stuck in step 3")
	type job = func(*jobBoard, *client.Lease) error
	returns := func(err error) job { return func(*jobBoard, *client.Lease) error { return err } }
	for name, test := range map[string]struct {
		job         job
		reason, log string
	}{
		"empty":     {returns(client.Permanent(errors.New(""))), "*errors.errorString without a message", ""},
		"long":      {returns(fmt.Errorf("%s: %w", strings.Repeat("x", 100_000), stuck)), "xxx", "step 3"},
		"postponed": {returns(client.RetryAfter(time.Hour, stuck)), "", "step 3"},
		"stopped":   {returns(errors.Join(client.ErrStopWork, stuck)), "", "step 3"},
		"panic":     {func(*jobBoard, *client.Lease) error { panic(stuck) }, "step 3", "lease_log_test.go"},
		"overdue":   {func(_ *jobBoard, l *client.Lease) error { <-l.Lost(); return stuck }, "time limit of 5s: stuck in step 3", ""},
		"deaf":      {func(*jobBoard, *client.Lease) error { time.Sleep(time.Minute); return stuck }, "time limit", "step 3"},
		"cancelled": {func(b *jobBoard, l *client.Lease) error { b.cancel(l.Key()); <-l.Lost(); return stuck }, "", "step 3"},
		"unaware":   {func(b *jobBoard, l *client.Lease) error { b.cancel(l.Key()); return stuck }, "", "step 3"},
		"no JSON":   {func(_ *jobBoard, l *client.Lease) error { printTo(l.Stdout(), "FATAL"); return nil }, "refused the result", "FATAL"},
	} {
		for _, size := range []int{1, 2} {
			onNewBoard(t, 1, size, func(t *testing.T, b *jobBoard) {
				b.addLatency()
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				defer func() {
					if panicked := recover(); (panicked == stuck) != (name == "panic") {
						t.Errorf("%s: the panic is %v", name, panicked)
					}
					if log, row := b.logOf(jobKey(size - 1)); !strings.Contains(row.Reason, test.reason) || !strings.Contains(log, test.log) {
						t.Errorf("%s, %d items: the reason is %q, and the log %.500q", name, size, row.Reason, log)
					}
				}()
				opts, done := client.WorkOptions{Pattern: "jobs/*", TimeLimit: 5 * time.Second}, client.Done{Result: []byte("FATAL"), FromStdout: true}
				if size == 1 {
					_ = b.Work(ctx, opts, func(_ context.Context, l *client.Lease) (client.Done, error) { stop(); return done, test.job(b, l) })
					return
				}
				_ = b.WorkBatch(ctx, opts, size, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
					stop()
					err := test.job(b, l[1])
					return []client.ItemResult{{Lease: l[0], Err: err}, {Lease: l[1], Done: done, Err: err}}, nil
				})
			})
		}
	}
}

func TestWithoutALogTheProgressKeepsACauseThatNoReasonHas(t *testing.T) {
	t.Parallel()
	stuck := errors.New("stuck")
	type job = func(*jobBoard, *client.Lease) error
	for name, test := range map[string]struct {
		job      job
		progress string
	}{
		"postponed": {func(*jobBoard, *client.Lease) error { return client.RetryAfter(time.Second, stuck) }, "stuck; retry after 1s; half"},
		"deaf":      {func(*jobBoard, *client.Lease) error { time.Sleep(time.Minute); return stuck }, "stuck; half"},
		"unaware":   {func(b *jobBoard, l *client.Lease) error { b.cancel(l.Key()); return stuck }, "stuck; half"},
		"failed":    {func(*jobBoard, *client.Lease) error { return errors.New(strings.Repeat("x", 600)) }, "half"},
		"cancelled": {func(b *jobBoard, l *client.Lease) error {
			b.cancel(l.Key())
			<-l.Lost()
			return fmt.Errorf("%w", context.Cause(l.Context()))
		}, "half"},
	} {
		for _, logs := range []string{"kept", "not kept", "not sent"} {
			for _, keys := range [][]string{{"jobs/a"}, {"jobs/a", "jobs/b"}} {
				synctest.Test(t, func(t *testing.T) {
					settings := jobSettings(0, 0)
					settings.KeepLogs = new(logs != "not kept")
					b := newJobBoard(t, 1, settings, keys...)
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					opts := client.WorkOptions{Pattern: "jobs/*", TimeLimit: 5 * time.Second, NoLogs: logs == "not sent"}
					_ = b.WorkBatch(ctx, opts, 2, func(_ context.Context, l []*client.Lease) ([]client.ItemResult, error) {
						stop()
						b.wantError(l[len(l)-1].Progress("half", nil), nil)
						return nil, test.job(b, l[len(l)-1])
					})
					_, row := b.logOf(keys[len(keys)-1])
					if logs == "kept" && row.Progress != "half" || logs != "kept" && strings.TrimPrefix(row.Progress, "the attempt exceeded its time limit of 5s: ") != test.progress {
						t.Errorf("%s, %d items, logs are %s: the progress is %q", name, len(keys), logs, row.Progress)
					}
				})
			}
		}
	}
}

func TestTheReasonOfEachEndingIsMasked(t *testing.T) {
	const secret = "sk-0123456789"
	t.Setenv("PROVIDER_API_KEY", secret)
	onNewBoard(t, 1, 3, func(t *testing.T, b *jobBoard) {
		ctx := t.Context()
		for _, end := range []func(*client.Lease) (*boardpb.Result, error){
			func(l *client.Lease) (*boardpb.Result, error) { return l.Fail(ctx, secret, time.Hour) },
			func(l *client.Lease) (*boardpb.Result, error) { return l.Park(ctx, secret) },
			func(l *client.Lease) (*boardpb.Result, error) { return b.lead().ForceRelease(ctx, l.Key(), secret) },
		} {
			loop, err := b.agent("w2").OpenLoop(ctx, client.LoopOptions{})
			b.wantError(err, nil)
			l := b.claimBatch(ctx, loop, 1, 1)[0]
			_, err = end(l)
			b.wantError(err, nil)
			if reason := b.wantLog(l.Key(), "").Reason; !strings.HasSuffix(reason, "***") {
				t.Errorf("the reason of %s is %q", l.Key(), reason)
			}
		}
	})
}
