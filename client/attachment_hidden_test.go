//go:build medium || long

package client_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestHiddenFilesTravelOnlyIfAskedFor(t *testing.T) {
	onLoneNode(t, func(t *testing.T, _ *clustertest.Cluster, b *client.Board) {
		dir := dirWith(t, ".env", ".git/config", "main.go", "src/.DS_Store", "Desktop.ini")
		_, err := b.UploadDir(t.Context(), dir, onceAt(0, func() { t.Error("a file was sent") }))
		mustBe(t, err, client.ErrBadRequest, `".env", ".git"`, "HiddenSkip")
		_, err = b.UploadDir(t.Context(), dir, client.TransferOptions{Hidden: "yes"})
		mustBe(t, err, client.ErrBadRequest, `"yes"`)
		for hidden, want := range map[client.Hidden][]string{client.HiddenSkip: {"main.go"}, client.HiddenInclude: {".env", ".git/config", "main.go"}} {
			files, err := b.UploadDir(t.Context(), dir, client.TransferOptions{Hidden: hidden})
			var names []string
			for _, file := range files {
				names = append(names, file.Name)
			}
			if err != nil || !slices.Equal(names, want) {
				t.Errorf("%s: %q, %v", hidden, names, err)
			}
		}
	})
}

func TestHiddenOutputIsKeptUntilItIsSettled(t *testing.T) {
	withOwnTemp(t, func(t *testing.T) {
		b := jobBoardOn(t, clustertest.Start(t, clustertest.Options{}), jobSettings(0, 0), "jobs/a")
		runs := 0
		work := func(hidden client.Hidden) error {
			opts := client.KeepOptions{TransferOptions: client.TransferOptions{Hidden: hidden}}
			return b.Work(t.Context(), client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if done, found, err := l.UploadKept(ctx, opts); found {
					return done, err
				}
				runs++
				return l.UploadResult(ctx, client.Done{}, dirWith(t, "out", ".env"), opts)
			})
		}
		for range 2 {
			if _, parked := errors.AsType[*client.StuckError](work("")); !parked {
				t.Fatal("the item is not parked")
			}
			_, err := b.Retry(t.Context(), client.Selection{Pattern: "jobs/a"}, client.RetryOptions{})
			mustBe(t, err, nil)
		}
		mustBe(t, work(client.HiddenSkip), nil)
		if runs != 1 {
			t.Errorf("the job ran %d times", runs)
		}
	})
}
