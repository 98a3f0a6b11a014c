//go:build medium || long

package client_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/client/worker/kept"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// keepingJob makes the file out, and counts how often it does.
func keepingJob(t *testing.T, runs *atomic.Int32) func(context.Context, *client.Lease) (client.Done, error) {
	return func(ctx context.Context, l *client.Lease) (client.Done, error) {
		if done, found, err := l.UploadKept(ctx, client.KeepOptions{}); found {
			return done, err
		}
		runs.Add(1)
		return l.UploadResult(ctx, client.Done{Result: []byte("7")}, dirWith(t, "out"), client.KeepOptions{})
	}
}

func withOwnTemp(t *testing.T, test func(*testing.T)) {
	t.Setenv("TMPDIR", t.TempDir())
	synctest.Test(t, test)
}

func TestNoJobRunsTwiceWhileTheClusterHasNoStore(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Configure: func(_ int, c *transport.Config) { c.Attachments = "" }})
		b := jobBoardOn(t, cluster, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c")
		var runs atomic.Int32
		mustBe(t, b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, keepingJob(t, &runs)), client.ErrStoreUnavailable, "kept on")
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		mustBe(t, b.Work(ctx, client.WorkOptions{Pattern: "jobs/*"}, keepingJob(t, &runs)), nil)
		if outputs, _ := filepath.Glob(kept.Root() + "/*/files/out"); runs.Load() != 3 || len(outputs) != 3 {
			t.Errorf("two workers ran %d jobs, and kept %v", runs.Load(), outputs)
		}
	})
}

func TestWithoutAStoreUntilEmptyFinishesTheItemsWithoutFiles(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Configure: func(_ int, c *transport.Config) { c.Attachments = "" }})
		b := jobBoardOn(t, cluster, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c")
		b.enqueue(&boardpb.Item{Key: "jobs/blocked", Needs: []string{"jobs/a"}})
		var runs atomic.Int32
		var last client.WorkProgress
		opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, OnProgress: func(p client.WorkProgress) { last = p }}
		mustBe(t, b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Key() == "jobs/a" {
				return keepingJob(t, &runs)(ctx, l)
			}
			time.Sleep(5 * time.Second) // so that the postponed item comes back in between
			return client.Done{}, nil
		}), client.ErrStoreUnavailable, "kept on")
		if last.Done != 2 || runs.Load() != 1 {
			t.Errorf("%d items are done, and the job with a file ran %d times", last.Done, runs.Load())
		}
	})
}

func TestAWorkerRunsOneJobWhileTheStoreIsTheWrongOne(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		withOwnTemp(t, func(t *testing.T) {
			var forgotten atomic.Bool
			cluster := clustertest.Start(t, clustertest.Options{Nodes: nodes, Configure: func(_ int, c *transport.Config) {
				if forgotten.Load() {
					c.Attachments = t.TempDir()
					if nodes > 1 {
						c.Attachments = ""
					}
				}
			}})
			b := jobBoardOn(t, cluster, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c")
			b.enqueue(&boardpb.Item{Key: "jobs/d", Value: []byte("1"), Attachments: uploaded(t, b.Board, "first", []byte("1"), client.TransferOptions{})})
			forgotten.Store(true)
			for i := range nodes {
				cluster.Kill(i)
				cluster.Restart(i)
			}
			ctx, stop := context.WithTimeout(t.Context(), 40*time.Second)
			defer stop()
			var runs atomic.Int32
			mustBe(t, b.Work(ctx, client.WorkOptions{Pattern: "jobs/*"}, keepingJob(t, &runs)), nil)
			if outputs, _ := filepath.Glob(kept.Root() + "/*/files/out"); runs.Load() != 1 || len(outputs) != 1 {
				t.Errorf("with %d nodes, the worker ran %d jobs, and kept %v", nodes, runs.Load(), outputs)
			}
		})
	}
}

func TestNoJobRunsAgainForAStoreThatIsDown(t *testing.T) {
	for _, full := range []bool{false, true} {
		withOwnTemp(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
			uploaded(t, b.Board, "first", nil, client.TransferOptions{})
			for i := 0; full && i < 1000; i++ {
				mustBe(t, os.MkdirAll(fmt.Sprint(kept.Root(), "/", i), 0o700), nil)
			}
			breakStore(t, b.cluster, 2*time.Minute)
			var runs atomic.Int32
			var last client.WorkProgress
			opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 1, OnProgress: func(p client.WorkProgress) { last = p }}
			mustBe(t, b.Work(t.Context(), opts, keepingJob(t, &runs)), nil)
			wantDownload(t, b.Board, "jobs/a", "out", []byte("out"), client.TransferOptions{})
			if left, _ := filepath.Glob(kept.Root() + "/*/files"); runs.Load() != 2 || len(left) > 0 || (last.Postponed == 0) != full {
				t.Errorf("full %v: %d runs, %d postponed, and %v is left", full, runs.Load(), last.Postponed, left)
			}
		})
	}
}

func TestAPostponedItemReturnsToTheMachineThatHasItsOutput(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		uploaded(t, b.Board, "first", nil, client.TransferOptions{})
		breakStore(t, b.cluster, 2*time.Minute)
		var runs atomic.Int32
		opts, keeper := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, make(chan error)
		go func(opts client.WorkOptions) { keeper <- b.Work(t.Context(), opts, keepingJob(t, &runs)) }(opts)
		time.Sleep(100 * time.Millisecond)
		opts.Loop.Process = &boardpb.Process{Host: "other"}
		mustBe(t, b.work(opts, succeeds), nil) // it makes no attempt
		mustBe(t, <-keeper, nil)
		wantDownload(t, b.Board, "jobs/a", "out", []byte("out"), client.TransferOptions{})
	})
}

func TestKeptOutputStandsOnlyForTheSameTask(t *testing.T) {
	finish := func(b *jobBoard, key string) error {
		b.enqueue(&boardpb.Item{Key: key})
		_, err := claim(b.t, b.t.Context(), b.loop(), key, 0).Complete(b.t.Context(), nil, "")
		return err
	}
	for name, change := range map[string]func(*jobBoard) error{
		"nothing": func(*jobBoard) error { return nil },
		"the input": func(b *jobBoard) error {
			_, err := b.Edit(b.t.Context(), client.Selection{Keys: []string{"jobs/a"}}, client.Changes{Value: []byte("2")})
			return err
		},
		"what it comes after": func(b *jobBoard) error { return finish(b, "jobs/first2") },
		"its list of after": func(b *jobBoard) error {
			_, err := b.Edit(b.t.Context(), client.Selection{Keys: []string{"jobs/a"}}, client.Changes{After: &[]string{"jobs/need"}})
			return err
		},
		"a need without a result": func(b *jobBoard) error {
			_, err := b.Retry(b.t.Context(), client.Selection{Keys: []string{"jobs/need"}, Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}, client.RetryOptions{})
			mustBe(b.t, err, nil)
			_, err = claim(b.t, b.t.Context(), b.loop(), "jobs/need", 0).Complete(b.t.Context(), nil, "")
			return err
		},
		"a forced release": func(b *jobBoard) error {
			claim(b.t, b.t.Context(), b.loop(), "jobs/a", 0)
			_, err := b.ForceRelease(b.t.Context(), "jobs/a", "no")
			return err
		},
		"the files": func(*jobBoard) error {
			files, _ := filepath.Glob(kept.Root() + "/*/files/out")
			return os.Remove(files[0])
		},
		"who may use the folder": func(*jobBoard) error { return os.Chmod(kept.Root(), 0o777) },
		"its age": func(b *jobBoard) error {
			places, _ := filepath.Glob(kept.Root() + "/*")
			aged := os.Chtimes(places[0], time.Time{}, time.Now().AddDate(-1, 0, 0))
			return errors.Join(aged, b.Work(b.t.Context(), client.WorkOptions{Pattern: "jobs/none", UntilEmpty: true}, alwaysFails))
		},
	} {
		withOwnTemp(t, func(t *testing.T) {
			b, ctx := newJobBoard(t, 1, jobSettings(0, 0)), t.Context()
			uploaded(t, b.Board, "first", nil, client.TransferOptions{})
			mustBe(t, errors.Join(finish(b, "jobs/first1"), finish(b, "jobs/need")), nil)
			b.enqueue(&boardpb.Item{Key: "jobs/a", Needs: []string{"jobs/need"}, After: []string{"jobs/first*"}})
			lease := claim(t, ctx, b.loop(), "jobs/a", 0)
			breakStore(t, b.cluster, 15*time.Second)
			_, err := keepingJob(t, new(atomic.Int32))(ctx, lease)
			mustBe(t, err, client.ErrStoreUnavailable)
			_, err = lease.GiveBack(ctx)
			mustBe(t, errors.Join(err, change(b)), nil)
			done, found, err := claim(t, ctx, b.loop(), "jobs/a", 0).UploadKept(ctx, client.KeepOptions{})
			if isUsable := name == "nothing" || name == "its age"; found != isUsable || err != nil || found && string(done.Result) != "7" {
				t.Errorf("after a change of %s: %v, %v, %v", name, done, found, err)
			}
		})
	}
}

func TestResultsOutlastAnOutageThatIsLongerThanTheirLeases(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{25 * time.Second, 10 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/file", "jobs/plain")
			time.AfterFunc(time.Second, func() { b.cluster.Kill(0); time.Sleep(outage); b.cluster.Restart(0) })
			opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 1, Concurrency: 2, Duration: 15 * time.Second}
			mustBe(t, b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (done client.Done, err error) {
				if time.Sleep(2 * time.Second); l.Generation() > 1 {
					t.Errorf("after %v, %s runs again", outage, l.Key())
				}
				if l.Key() == "jobs/file" {
					done.Attachments, err = l.UploadDir(ctx, dirWith(t, "out"), client.TransferOptions{})
				}
				return done, err
			}), nil)
			wantDownload(t, b.Board, "jobs/file", "out", []byte("out"), client.TransferOptions{})
		})
	}
}

func TestMutateKeepsTheFilesOfItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0)).client.Board("default")
		res, err := b.Set(t.Context(), "draft", []byte("1"), client.SetOptions{Attachments: uploaded(t, b, "a/b", []byte("b"), client.TransferOptions{})})
		ok(t, "set", res, err)
		res, err = b.Mutate(t.Context(), "draft", func(*boardpb.Entry) ([]byte, error) { return []byte("2"), nil })
		ok(t, "mutate", res, err)
		wantDownload(t, b, "draft@2", "a/b", []byte("b"), client.TransferOptions{})
	})
}

var (
	sharedItems = flag.Int("shared-items", 12, "how many items share a file")
	sharedMB    = flag.Int("shared-mb", 1, "the size of that file")
)

func TestItemsThatShareAFileMoveItOnceAndCannotSpoilIt(t *testing.T) {
	onLoneNode(t, func(t *testing.T, cluster *clustertest.Cluster, near *client.Board) {
		data := noise(*sharedMB * 1e6)
		files := uploaded(t, near, "model", data, client.TransferOptions{})
		for _, slots := range []int{1, 4} {
			var items []*boardpb.Item
			for i := range *sharedItems {
				items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/", slots, "-", i), Value: []byte("1"), Attachments: files})
			}
			_, err := near.PostAll(t.Context(), items, client.PostAllOptions{})
			mustBe(t, err, nil)
			b, moved := countedBoard(t, cluster, cluster.Addrs()...)
			opts := client.WorkOptions{Pattern: "claims/*", UntilEmpty: true, MaxAttempts: 1, Concurrency: slots}
			mustBe(t, b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				dir := t.TempDir()
				err := l.Download(ctx, dir, client.TransferOptions{})
				if got, _ := os.ReadFile(dir + "/model"); !bytes.Equal(got, data) {
					t.Errorf("%s got other content: %v", l.Key(), err)
				}
				return client.Done{}, errors.Join(err, os.WriteFile(dir+"/model", []byte("spoilt"), 0o600))
			}), nil)
			ratio := float64(moved.Load()) / float64(len(data))
			if t.Logf("%d slots moved %.4f times the file", slots, ratio); ratio < 1 || ratio > 1.1 {
				t.Fail()
			}
		}
	})
}
