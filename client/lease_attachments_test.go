//go:build medium || long

package client_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// withAttachedJob runs a test on a board whose item jobs/a has the file in.txt. An item may have 100 bytes of files, and the board 150.
func withAttachedJob(t *testing.T, test func(t *testing.T, b *jobBoard)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := jobSettings(0, 0)
		settings.MaxItemAttachmentBytes, settings.MaxBoardAttachmentBytes = new(uint64(100)), new(uint64(150))
		b := newJobBoard(t, 1, settings)
		b.enqueue(&boardpb.Item{Key: "jobs/a", Attachments: uploaded(t, b.Board, "in.txt", []byte("input"), client.TransferOptions{})})
		test(t, b)
	})
}

func TestEveryCompletionCarriesItsFilesToTheNextJob(t *testing.T) {
	withAttachedJob(t, func(t *testing.T, b *jobBoard) {
		ctx, loop, dir := t.Context(), b.loop(), t.TempDir()
		var needs []string
		begin := func(way string) (*client.Lease, client.Done) {
			needs = append(needs, "jobs/"+way)
			b.enqueue(&boardpb.Item{Key: "jobs/" + way})
			lease := claim(t, ctx, loop, "jobs/"+way, 0)
			files, err := lease.UploadDir(ctx, dirWith(t, "out/"+way), client.TransferOptions{})
			mustBe(t, err, nil)
			return lease, client.Done{Attachments: files}
		}
		lease, done := begin("hand")
		_, err := lease.CompleteWith(ctx, done)
		mustBe(t, err, nil)
		lease, done = begin("finish")
		_, _, err = lease.Finish(ctx, done, nil, 0)
		mustBe(t, err, nil)
		lease, done = begin("after")
		_, err = lease.CompleteAfter(ctx, nil, done, nil)
		mustBe(t, err, nil)
		lease, done = begin("next")
		_, _, err = lease.CompleteAndClaimNext(ctx, done, "jobs/none-*", client.NextOptions{})
		mustBe(t, err, nil)
		batch := make([]client.ItemResult, 2)
		for i := range batch {
			batch[i].Lease, batch[i].Done = begin(fmt.Sprint("batch", i))
		}
		_, err = loop.FinishBatch(ctx, batch)
		mustBe(t, err, nil)

		_, err = b.Edit(ctx, client.Selection{Keys: []string{"jobs/a"}}, client.Changes{Needs: &needs, Attachments: &done.Attachments})
		mustBe(t, err, nil)
		mustBe(t, claim(t, ctx, loop, "jobs/a", 0).Download(ctx, dir, client.TransferOptions{}), nil)
		wantOnDisk(t, dir+"/out/next", "out/next")
		for _, key := range needs {
			name := strings.Replace(key, "jobs", "out", 1)
			wantOnDisk(t, dir+"/needs/"+key+"/"+name, name)
		}
	})
}

func TestAFencedWorkerAttachesNothing(t *testing.T) {
	withAttachedJob(t, func(t *testing.T, b *jobBoard) {
		lease := claim(t, t.Context(), b.loop(), "jobs/a", 0)
		files := uploaded(t, b.Board, "late", nil, client.TransferOptions{})
		res, err := b.ForceRelease(t.Context(), "jobs/a", "too slow")
		ok(t, "release", res, err)
		if outcome, _, _ := lease.Finish(t.Context(), client.Done{Attachments: files}, nil, 0); outcome != client.AttemptLost {
			t.Errorf("the attempt is %s", outcome)
		}
		_, err = b.Download(t.Context(), "jobs/a", "late", io.Discard, client.TransferOptions{})
		mustBe(t, err, client.ErrNotFound)
	})
}

func TestAMissingStoreParksNoItem(t *testing.T) {
	t.Parallel()
	for _, without := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Configure: func(i int, c *transport.Config) {
				if i < without {
					c.Attachments = ""
				}
			}})
			lease := claim(t, t.Context(), jobBoardOn(t, cluster, jobSettings(0, 0), "jobs/a").loop(), "jobs/a", 0)
			_, err := lease.UploadDir(t.Context(), dirWith(t, "out"), client.TransferOptions{})
			if got, _, _ := lease.Finish(t.Context(), client.Done{}, err, 0); got != client.AttemptPostponed {
				t.Errorf("with %d nodes that name no store, the item is %s: %v", without, got, err)
			}
		})
	}
}

func TestAnOutputThatHasGotFurtherWaitsAnew(t *testing.T) {
	onLoneNode(t, func(t *testing.T, cluster *clustertest.Cluster, near *client.Board) {
		uploaded(t, near, "first", nil, client.TransferOptions{})
		thinLink(cluster, clustertest.Others, megabit)
		b, _ := countedBoard(t, cluster, cluster.Addrs()...)
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		mustBe(t, err, nil)
		dir := t.TempDir()
		mustBe(t, os.WriteFile(dir+"/out", noise(2e6), 0o600), nil)
		breakStore(t, cluster, 3*time.Second)
		_, err = claim(t, t.Context(), loop, "claims/a", 0).UploadDir(t.Context(), dir, onceAt(17e5, func() { breakStore(t, cluster, 7*time.Second) }))
		mustBe(t, err, nil)
	})
}

func TestAWorkerGetsPastManyItemsWhoseOutputCannotBeStored(t *testing.T) {
	withAttachedJob(t, func(t *testing.T, b *jobBoard) {
		for i := range 20 {
			b.enqueue(&boardpb.Item{Key: jobKey(i)})
		}
		breakStore(t, b.cluster, time.Hour)
		ctx, stop := context.WithTimeout(t.Context(), 30*time.Second)
		defer stop()
		mustBe(t, b.Work(ctx, client.WorkOptions{Pattern: "jobs/*"}, func(ctx context.Context, l *client.Lease) (done client.Done, err error) {
			if l.Key() == jobKey(19) {
				stop()
				return done, nil
			}
			done.Attachments, err = l.UploadDir(ctx, dirWith(t, "out"), client.TransferOptions{})
			return done, err
		}), nil)
		mustBe(t, ctx.Err(), context.Canceled)
	})
}

func TestOnlyAFaultOfTheItemUsesAnAttempt(t *testing.T) {
	const later = "a postponed, b done, (a postponed, )*a done, "
	down := func(d time.Duration) func(*jobBoard) { return func(b *jobBoard) { breakStore(b.t, b.cluster, d) } }
	for name, test := range map[string]struct {
		before, after func(*jobBoard) // the first download
		timeLimit     time.Duration
		output, want  string
	}{
		"the store is down for the input":  {before: down(20 * time.Second), want: "warning, " + later},
		"the store is down for the output": {after: down(20 * time.Second), want: "warning, " + later},
		"the output waits for the store":   {after: down(3 * time.Second), want: "a done, b done, "},
		"the time limit is near":           {after: down(20 * time.Second), timeLimit: 5 * time.Second, want: "warning, " + later},
		"the cluster is down": {want: "warning, " + later, before: func(b *jobBoard) {
			b.cluster.Kill(0)
			time.AfterFunc(35*time.Second, func() { b.cluster.Restart(0) })
		}},
		"the board is full": {output: strings.Repeat("x", 90), want: "warning, " + later, before: func(b *jobBoard) {
			uploaded(b.t, b.Board, "unused", noise(90), client.TransferOptions{})
			_, err := b.client.Cluster().SetAttachmentGrace(b.t.Context(), 20*time.Second)
			mustBe(b.t, err, nil)
		}},
		"the input is lost":       {before: func(b *jobBoard) { _ = os.Remove(storedParts(b.cluster)[0]) }, want: "a failed, b done, a parked, "},
		"the output is too large": {output: strings.Repeat("x", 101), want: "a parked, b done, "},
	} {
		t.Run(name, func(t *testing.T) {
			withAttachedJob(t, func(t *testing.T, b *jobBoard) {
				b.enqueue(&boardpb.Item{Key: "jobs/b"})
				got := ""
				opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 2, Duration: 2 * time.Minute, TimeLimit: test.timeLimit,
					OnItem:  func(a client.Attempt) { got += fmt.Sprint(a.Key[len("jobs/"):], " ", a.Outcome, ", ") },
					OnError: func(err error) { got += strings.Repeat("warning, ", strings.Count(err.Error(), "are postponed")) }}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				err := b.Work(ctx, opts, func(ctx context.Context, l *client.Lease) (done client.Done, err error) {
					if !l.HasAttachments() {
						return done, nil
					}
					if l.Generation() == 1 && test.before != nil {
						test.before(b)
					}
					if err := l.Download(ctx, t.TempDir(), client.TransferOptions{}); err != nil {
						return done, fmt.Errorf("fetching: %w", err)
					}
					if l.Generation() == 1 && test.after != nil {
						test.after(b)
					}
					done.Attachments, err = l.UploadDir(ctx, dirWith(t, "o"+test.output), client.TransferOptions{})
					return done, err
				})
				if !regexp.MustCompile("^" + test.want + "$").MatchString(got) {
					t.Errorf("got %q and %v, want %q", got, err, test.want)
				}
			})
		})
	}
}
