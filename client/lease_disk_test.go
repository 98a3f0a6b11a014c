package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
)

// postWithFiles attaches files that each hold their own name.
func (b *jobBoard) postWithFiles(t *testing.T, key string, names ...string) []*boardpb.Attachment {
	t.Helper()
	item := &boardpb.Item{Key: key}
	for _, name := range names {
		file, err := b.Upload(t.Context(), name, strings.NewReader(name), int64(len(name)), client.TransferOptions{})
		b.wantError(err, nil)
		item.Attachments = append(item.Attachments, file)
	}
	b.enqueue(item)
	return item.Attachments
}

func TestAWorkerGetsAllFilesUnderTheirNamesOrLeavesTheItemToOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, onWindows, mixesCase := newJobBoard(t, 1, jobSettings(0, 0)), runtime.GOOS == "windows", needs.OneName(t, "a", "A")
		for i, c := range []struct {
			names []string
			left  bool
		}{
			{[]string{"run-10:30.log"}, onWindows},
			{[]string{"src/aux.c"}, onWindows},
			{[]string{"notes."}, onWindows},
			{[]string{"Makefile", "makefile"}, mixesCase},
			{[]string{"Docs/a", "docs/b"}, mixesCase},
			{[]string{"caf\u00e9/a", "cafe\u0301/b"}, needs.OneName(t, "\u00e9", "e\u0301")},
			{[]string{"auxiliary.c", "a/Makefile", "b/makefile"}, false},
		} {
			key, dir := fmt.Sprint("jobs/", i), t.TempDir()
			b.postWithFiles(t, key, c.names...)
			err := b.Work(t.Context(), client.WorkOptions{Pattern: key, UntilEmpty: true, MaxAttempts: 1}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				return client.Done{}, l.Download(ctx, dir, client.TransferOptions{})
			})
			if c.left {
				b.wantItem(key, boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
				continue
			}
			b.wantError(err, nil)
			for _, name := range c.names {
				if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != name {
					t.Errorf("%q holds %q: %v", name, got, err)
				}
			}
		}
	})
}

func leaveItemsWithFiles(_ context.Context, leases []*client.Lease) (results []client.ItemResult, _ error) {
	for _, l := range leases {
		result := client.ItemResult{Lease: l}
		if l.HasAttachments() {
			result.Err = client.ForOtherDisks(&workpath.NameError{Limit: boardpb.DiskLimit_DISK_LIMIT_NAMES, Name: "aux.c"})
		}
		results = append(results, result)
	}
	return results, nil
}

func TestABatchFinishesTheItemsThatItsDiskCanHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postWithFiles(t, "jobs/odd", "aux.c")
		b.enqueue(&boardpb.Item{Key: "jobs/plain"})
		b.enqueue(&boardpb.Item{Key: "jobs/next", Needs: []string{"jobs/odd"}})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := b.WorkBatch(ctx, client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 1}, 8, leaveItemsWithFiles)
		b.wantItem("jobs/odd", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
		b.wantItem("jobs/plain", boardpb.ItemStatus_ITEM_STATUS_DONE, 1, 1)
		_, stuck := errors.AsType[*client.StuckError](err)
		if !stuck || !strings.HasPrefix(err.Error(), "2 items wait for another worker") {
			t.Error(err)
		}
	})
}

func TestADownloadDoesNotMixTheFoldersOfKeysThatDifferInCase(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, dir := newJobBoard(t, 1, jobSettings(0, 0)), t.TempDir()
		download := func(key, name string) error {
			return b.DownloadAll(t.Context(), key, b.postWithFiles(t, key, name), dir, key, client.TransferOptions{})
		}
		b.wantError(download("jobs/A", "one"), nil)
		var want error
		if needs.OneName(t, "a", "A") {
			want = client.ErrExists
		}
		err := download("jobs/a", "two")
		if b.wantError(err, want); err != nil && !strings.Contains(client.ForOtherDisks(err).Error(), "rename jobs/A") {
			t.Errorf("a folder that is in the way counts as a limit of the disk: %v", err)
		}
	})
}

func TestAScriptIsUploadedAsAProgramOnEverySystem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, dir := newJobBoard(t, 1, jobSettings(0, 0)), t.TempDir()
		b.wantError(os.WriteFile(filepath.Join(dir, "run"), []byte("#!/bin/sh\n"), 0o700), nil)
		b.wantError(os.WriteFile(filepath.Join(dir, "text"), []byte("#"), 0o600), nil)
		if files, err := b.UploadDir(t.Context(), dir, client.TransferOptions{}); err != nil || !files[0].Executable || files[1].Executable {
			t.Fatal(files, err)
		}
	})
}
