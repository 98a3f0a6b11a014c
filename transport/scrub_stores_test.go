package transport_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// filesWith names the files below a directory that hold a word, including open ones that have lost their name.
func filesWith(dir, word string) (names string) {
	look := func(path, name string) {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(word)) {
			names += " " + strings.TrimPrefix(name, dir)
		}
	}
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { look(path, path); return nil })
	open, _ := filepath.Glob("/proc/self/fd/*")
	for _, path := range open {
		if name, _ := os.Readlink(path); strings.HasPrefix(name, dir) {
			look(path, name)
		}
	}
	return names
}

func TestAScrubReachesValuesIndexesAttachmentsAndBackupsWhileAnOldViewIsHeld(t *testing.T) {
	t.Parallel()
	needs.Linux(t, "it finds open files in /proc")
	needs.That(t, !platform.IsInMemory(os.TempDir()), "a temporary directory on a disk")
	synctest.Test(t, func(t *testing.T) {
		const word = "qsecret"
		c, ctx := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
			cfg.OpenStores, cfg.Attachments, cfg.Backups = node.OpenStores, "", transport.Backups{Every: time.Minute, Keep: 3}
		}}), t.Context()
		c.WaitReady()
		cl, err := client.Dial(client.Config{Endpoints: []string{c.Addr(0)}, Dialer: c.Dial, As: "ann"})
		wantError(t, "dial", err, nil)
		defer func() { _ = cl.Close() }()
		b, dir := cl.Board("default"), c.Member(0).Dir
		file, err := b.Upload(ctx, "a.txt", strings.NewReader(word), int64(len(word)), client.TransferOptions{})
		wantError(t, "upload", err, nil)
		for key, first := range map[string]string{"findings/ann": "1" + word, "findings/bob": "2qkept"} {
			text, opts := first, client.AppendOptions{}
			for i := range 5000 { // an index with so many words lies in a file
				text += fmt.Sprintf(" w%x%s", i*7919, key[len(key)-1:])
			}
			if key == "findings/ann" {
				opts.Attachments = []*boardpb.Attachment{file}
			}
			_, err = b.Append(ctx, key, fmt.Appendf(nil, "%q", text), opts)
			wantError(t, "append", err, nil)
		}
		matches := func() int {
			found, _, err := b.Find(ctx, &wirepb.FindQuery{Text: "1" + word + " 2qkept"}, client.ReadOptions{})
			wantError(t, "search", err, nil)
			return len(found.GetHits())
		}
		matches()
		time.Sleep(90 * time.Second)
		_, err = cl.Cluster().AwaitScrub(ctx, scrubPoint(t, cl), time.Minute) // it writes the buffer of values, and removes nothing
		wantError(t, "scrub", err, nil)
		for _, place := range []string{"values", "search-", "attachments/", ".snap", "backups/files"} {
			if before := filesWith(dir, word); !strings.Contains(before, place) {
				t.Fatalf("before the erasure, the word is not in %s but in%s", place, before)
			}
		}

		old := c.Running(0).Node().View()
		_, err = b.Erase(ctx, []string{"findings/ann"}, client.EraseOptions{Wait: 2 * time.Minute, Backups: true})
		wantError(t, "erase", err, nil)
		if left := filesWith(dir, word); left != "" {
			t.Errorf("the word is still in%s", left)
		}
		if matches() != 1 || !strings.Contains(filesWith(dir, "qkept"), "search-") {
			t.Errorf("the other finding is in%s", filesWith(dir, "qkept"))
		}
		if value := old.Board("default").Key("findings/ann").Version(1).Value; !bytes.Contains(value, []byte(word)) {
			t.Error("a reader who began before the erasure gets another value")
		}
		runtime.KeepAlive(old)
	})
}

func scrubPoint(t *testing.T, cl *client.Client) uint64 {
	point, err := cl.Cluster().Scrub(t.Context(), client.ScrubOptions{})
	wantError(t, "ask for a scrub", err, nil)
	return point
}

func TestAnOperatorOfSomeKeysCanAwaitAScrub(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		_, err := addOne(t.Context(), g.operator, "findings/ann/a")
		wantError(t, "append", err, nil)
		_, token := g.token(&boardpb.Credential{Principal: "ann", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR},
			Boards: []string{"default"}, Keys: []string{"findings/ann/**"}}, 0)
		_, err = g.client(client.Config{Token: token}).Board("default").Erase(t.Context(), []string{"findings/ann/a"}, client.EraseOptions{Wait: time.Minute})
		wantError(t, "erase and wait", err, nil)
	})
}
