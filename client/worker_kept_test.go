//go:build medium || long

package client_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/client"
	"raftboard/client/worker/kept"
	boardpb "raftboard/fsm/pb"
)

func TestAResultThatFindsNoRoomIsStoredLaterWithoutItsJob(t *testing.T) {
	tooLarge, full, roomy := jobSettings(0, 0), jobSettings(0, 65536), jobSettings(0, 10<<20)
	tooLarge.MaxValueBytes, roomy.MaxValueBytes = 1000, 1<<20
	result := []byte(`"` + strings.Repeat("x", 100_000) + `"`)
	for name, tight := range map[string]*boardpb.BoardSettings{"too large": tooLarge, "full": full} {
		for _, how := range []string{"plain", "batch", "with a file", "with a file, without UploadKept"} {
			t.Run(name+"/"+how, func(t *testing.T) {
				withOwnTemp(t, func(t *testing.T) {
					b, runs := newJobBoard(t, 1, tight, "jobs/a"), 0
					job := func(ctx context.Context, l *client.Lease) (client.Done, error) {
						if how == "with a file, without UploadKept" {
							runs++
							dir := dirWith(t, "out", ".env")
							defer func() { _ = os.RemoveAll(dir) }()
							return l.UploadResult(ctx, client.Done{Result: result}, dir, client.KeepOptions{Hidden: client.HiddenSkip})
						}
						if how != "with a file" {
							runs++
							return client.Done{Result: result}, nil
						}
						if done, found, err := l.UploadKept(ctx, client.KeepOptions{}); found {
							return done, err
						}
						runs++
						dir := dirWith(t, "out")
						defer func() { _ = os.RemoveAll(dir) }()
						return l.UploadResult(ctx, client.Done{Result: result}, dir, client.KeepOptions{})
					}
					work := func() error {
						opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}
						if how != "batch" {
							return b.Work(t.Context(), opts, job)
						}
						return b.WorkBatch(t.Context(), opts, 2, func(ctx context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
							done, err := job(ctx, leases[0])
							return []client.ItemResult{{Lease: leases[0], Done: done, Err: err}}, nil
						})
					}
					if work() == nil {
						t.Fatal("the board took the result")
					}
					res, err := b.client.SetBoard(t.Context(), "jobs", roomy, 0)
					ok(t, "make room", res, err)
					if tight == tooLarge {
						b.wantParked("jobs/a", "kept on", "max_value_bytes=1MiB")
						_, err = b.Retry(t.Context(), client.Selection{Keys: []string{"jobs/a"}}, client.RetryOptions{})
						mustBe(t, err, nil)
					}
					mustBe(t, work(), nil)
					got, _, err := b.Get(t.Context(), "jobs/a", client.ReadOptions{})
					mustBe(t, err, nil)
					stored := got.GetEntry()
					hasFile := len(stored.GetAttachments()) == 1
					if runs != 1 || string(stored.GetValue()) != string(result) || hasFile != strings.HasPrefix(how, "with a file") {
						t.Errorf("after %d runs, the result has %d bytes and the files %v", runs, len(stored.GetValue()), stored.GetAttachments())
					}
					if left, _ := filepath.Glob(kept.Root() + "/*"); len(left) > 0 {
						t.Errorf("%v is still kept", left)
					}
				})
			})
		}
	}
}

func TestAJobWithoutUploadKeptCanSettleItsHiddenFiles(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		work := func(hidden client.Hidden) error {
			return b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				return l.UploadResult(ctx, client.Done{}, dirWith(t, "out", ".env"), client.KeepOptions{Hidden: hidden})
			})
		}
		if work("") == nil {
			t.Fatal("the board took a hidden file")
		}
		_, err := b.Retry(t.Context(), client.Selection{Keys: []string{"jobs/a"}}, client.RetryOptions{})
		mustBe(t, err, nil)
		mustBe(t, work(client.HiddenSkip), nil)
		if left, _ := filepath.Glob(kept.Root() + "/*"); len(left) > 0 {
			t.Errorf("%v is still kept", left)
		}
	})
}

func TestAWorkerThatStopsInAnOutageKeepsItsResult(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		b, runs := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), 0
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		job := func(context.Context, *client.Lease) (client.Done, error) {
			if runs++; runs == 1 {
				b.cluster.Kill(0)
				stop()
			}
			return client.Done{Result: []byte("7")}, nil
		}
		_ = b.Work(ctx, client.WorkOptions{Pattern: "jobs/*"}, job)
		b.cluster.Restart(0)
		b.cluster.WaitReady()
		mustBe(t, b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, job), nil)
		got, _, err := b.Get(t.Context(), "jobs/a", client.ReadOptions{})
		if runs != 1 || string(got.GetEntry().GetValue()) != "7" {
			t.Errorf("after %d runs, the item is %v (%v)", runs, got, err)
		}
	})
}

func TestTheLateOutputOfAnErasedItemIsNotKept(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		err := b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			_, err := b.Erase(t.Context(), []string{l.Key()}, client.EraseOptions{})
			mustBe(t, err, nil)
			return l.UploadResult(ctx, client.Done{Result: []byte(`"secret"`)}, dirWith(t, ".env"), client.KeepOptions{}) // a hidden file is refused
		})
		mustBe(t, err, nil)
		if left, _ := filepath.Glob(kept.Root() + "/*"); len(left) > 0 {
			t.Errorf("%v is kept", left)
		}
	})
}
