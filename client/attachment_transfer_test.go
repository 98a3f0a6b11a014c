//go:build medium || long

package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func noise(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	return data
}

func uploaded(t *testing.T, b *client.Board, name string, data []byte, opts client.TransferOptions) []*boardpb.Attachment {
	t.Helper()
	file, err := b.Upload(t.Context(), name, bytes.NewReader(data), int64(len(data)), opts)
	mustBe(t, err, nil)
	return []*boardpb.Attachment{file}
}

func attach(t *testing.T, b *client.Board, key string, files []*boardpb.Attachment) {
	t.Helper()
	res, err := b.Append(t.Context(), key, []byte("1"), client.AppendOptions{Attachments: files})
	ok(t, "append", res, err)
}

func wantDownload(t *testing.T, b *client.Board, ref, name string, want []byte, opts client.TransferOptions) {
	t.Helper()
	var got bytes.Buffer
	if _, err := b.Download(t.Context(), ref, name, &got, opts); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Fatalf("%s of %s: %d of %d bytes, %v", name, ref, got.Len(), len(want), err)
	}
}

// dirWith makes a directory of files, each of which holds its own name.
func dirWith(t *testing.T, names ...string) string {
	dir, files := t.TempDir(), fstest.MapFS{}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	mustBe(t, os.CopyFS(dir, files), nil)
	return dir
}

func wantOnDisk(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s holds %q, want %q: %v", path, got, want, err)
	}
}

// onceAt does something when so many bytes have arrived.
func onceAt(bytes int64, do func()) client.TransferOptions {
	do = sync.OnceFunc(do)
	return client.TransferOptions{OnProgress: func(_ string, done, _ int64) {
		if done >= bytes {
			do()
		}
	}}
}

func TestATransferContinuesOnAnotherNode(t *testing.T) {
	t.Parallel()
	data := noise(14 << 20)
	for _, name := range []string{"up, killed", "up, silent", "down, killed", "down, silent"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{})
				leader := cluster.Leader()
				thinLink(cluster, clustertest.Others, 100*megabit)
				b, moved := countedBoard(t, cluster, cluster.Addr(leader)) // it must learn of the others
				way, fault, _ := strings.Cut(name, ", ")
				opts := map[string]client.TransferOptions{way: onceAt(9<<20, func() {
					if fault == "killed" {
						cluster.Kill(leader)
					} else {
						cluster.Net.SetCut(cluster.Members[leader].Host, "far", true)
					}
				})}
				began := time.Now()
				attach(t, b, "findings/a", uploaded(t, b, "a.bin", data, opts["up"]))
				wantDownload(t, b, "findings/a", "a.bin", data, opts["down"])
				if again := moved.Load() - 2*int64(len(data)); again > 4<<20 || time.Since(began) > 15*time.Second {
					t.Errorf("it took %v, and %d bytes moved twice", time.Since(began), again)
				}
			})
		})
	}
}

func TestTransfersFillALinkAndLetSmallWritesPass(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		link        clustertest.Shape
		files, size int
		within      time.Duration
	}{
		"thin":             {clustertest.Shape{Delay: 15 * time.Millisecond, Rate: megabit}, 1, 3e6, 30 * time.Second},
		"thin, many files": {clustertest.Shape{Delay: 15 * time.Millisecond, Rate: megabit}, 10, 3e5, 30 * time.Second},
		"long":             {clustertest.Shape{Delay: 50 * time.Millisecond}, 1, 12e6, 4 * time.Second},
		"long, many files": {clustertest.Shape{Delay: 50 * time.Millisecond}, 40, 1000, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, dir := clustertest.Start(t, clustertest.Options{Nodes: 1}), t.TempDir()
				cluster.Net.SetShape(clustertest.Others, cluster.Members[0].Host, test.link)
				cluster.Net.SetShape(cluster.Members[0].Host, clustertest.Others, test.link)
				for i := range test.files {
					mustBe(t, os.WriteFile(fmt.Sprint(dir, "/", i), noise(test.size+i), 0o600), nil)
				}
				b, _ := countedBoard(t, cluster, cluster.Addrs()...)
				loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
				mustBe(t, err, nil)
				claim(t, t.Context(), loop, "claims/held", 10*time.Second)
				beside := func(way string, patience time.Duration, move func() error) {
					began, took, slowest := time.Now(), make(chan time.Duration, 1), time.Duration(0)
					go func() { err = move(); took <- time.Since(began) }()
					for ; len(took) == 0; time.Sleep(time.Second) {
						sent := time.Now()
						mustBe(t, overwrite(t.Context(), b, 0, []byte("1")), nil)
						slowest = max(slowest, time.Since(sent))
					}
					all := <-took
					t.Logf("%s in %v, and the slowest write in %v", way, all, slowest)
					if err != nil || all > test.within || slowest > patience {
						t.Errorf("%s should take %v, and a write %v: %v", way, test.within, patience, err)
					}
				}
				var files []*boardpb.Attachment
				beside("up", 1500*time.Millisecond, func() (err error) { files, err = b.UploadDir(t.Context(), dir, client.TransferOptions{}); return err })
				attach(t, b, "findings/a", files)
				beside("down", 3*time.Second, func() error {
					return b.DownloadAll(t.Context(), "findings/a", files, dir, "out", client.TransferOptions{})
				})
			})
		})
	}
}

func onLoneNode(t *testing.T, test func(t *testing.T, cluster *clustertest.Cluster, b *client.Board)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		test(t, cluster, dial(t, cluster, "ann", cluster.Addrs()...).Board("default"))
	})
}

func storedParts(cluster *clustertest.Cluster) []string {
	parts, _ := filepath.Glob(filepath.Join(cluster.AttachmentsDir, "*", "parts", "*", "[0-9]*"))
	return parts
}

func TestAnUploadOutlastsAPartThatTheStoreRefuses(t *testing.T) {
	onLoneNode(t, func(t *testing.T, cluster *clustertest.Cluster, _ *client.Board) {
		thinLink(cluster, clustertest.Others, megabit)
		b, _ := countedBoard(t, cluster, cluster.Addrs()...)
		uploaded(t, b, "a", noise(1e6), onceAt(3e5, func() {
			parts, _ := filepath.Glob(filepath.Join(cluster.AttachmentsDir, "*", "parts"))
			mustBe(t, os.RemoveAll(parts[0]), nil)
		}))
	})
}

func TestALostFileIsNamedAndLeavesNothingOnDisk(t *testing.T) {
	onLoneNode(t, func(t *testing.T, cluster *clustertest.Cluster, b *client.Board) {
		data, dir := noise(1_500_000), t.TempDir()
		files := uploaded(t, b, "scan.pdf", data, client.TransferOptions{})
		attach(t, b, "findings/a", files)
		for name, harm := range map[string]func(string) error{
			"missing":   os.Remove,
			"truncated": func(part string) error { return os.Truncate(part, 1_400_000) },
			"damaged": func(part string) error {
				return os.WriteFile(part, append(data[:1_499_999:1_499_999], ^data[1_499_999]), 0o600)
			},
		} {
			for _, part := range storedParts(cluster) {
				mustBe(t, harm(part), nil)
			}
			mustBe(t, b.DownloadAll(t.Context(), "findings/a", files, dir, "", client.TransferOptions{}), client.ErrAttachmentLost, "scan.pdf")
			total, err := dial(t, cluster, "op", cluster.Addrs()...).Cluster().CheckAttachments(t.Context(), &wirepb.CheckAttachmentsRequest{Verify: true}, nil)
			if left, _ := os.ReadDir(dir); len(left) > 0 || len(total.GetProblems()) != 1 {
				t.Errorf("%s: the download left %v, and the check says %v, %v", name, left, total, err)
			}
			uploaded(t, b, "repair", data, client.TransferOptions{})
			wantDownload(t, b, "findings/a", "scan.pdf", data, client.TransferOptions{})
		}
	})
}

func TestEmptyFilesAndRangesAreDownloaded(t *testing.T) {
	onLoneNode(t, func(t *testing.T, _ *clustertest.Cluster, b *client.Board) {
		told := 0
		opts := client.TransferOptions{OnProgress: func(string, int64, int64) { told++ }}
		attach(t, b, "findings/a", append(uploaded(t, b, "empty", nil, opts), uploaded(t, b, "digits", []byte("0123"), opts)...))
		if wantDownload(t, b, "findings/a", "empty", nil, opts); told != 3 {
			t.Errorf("three tiny transfers told their progress %d times", told)
		}
		for part, want := range map[[2]int64]string{{1, 2}: "12", {2, 0}: "23", {0, 9}: "0123", {4, 1}: "", {9, 0}: ""} {
			var got strings.Builder
			if _, err := b.DownloadRange(t.Context(), "findings/a", "digits", part[0], part[1], &got); err != nil || got.String() != want {
				t.Errorf("%v: %q, %v", part, &got, err)
			}
		}
	})
}

func TestADownloadOverwritesNothingAndFollowsNoLink(t *testing.T) {
	onLoneNode(t, func(t *testing.T, _ *clustertest.Cluster, b *client.Board) {
		dir := t.TempDir()
		fetch := func(below, name string) error {
			files := uploaded(t, b, name, []byte(below+":"+name), client.TransferOptions{})
			attach(t, b, "findings/a", files)
			return b.DownloadAll(t.Context(), "findings/a", files, dir, below, client.TransferOptions{})
		}
		mustBe(t, fetch("a", "b/c"), nil)
		mustBe(t, fetch("a", "b/c"), nil)
		mustBe(t, fetch("a/b", "c"), client.ErrExists, "other content")
		mustBe(t, fetch("a/b/c", "d"), client.ErrExists)
		mustBe(t, fetch("a", "b"), client.ErrExists)
		mustBe(t, fetch("a/..", "x"), client.ErrBadPath)
		mustBe(t, os.Symlink("a", dir+"/link"), nil)
		mustBe(t, fetch("link", "x"), client.ErrExists)
		mustBe(t, fetch("", "link"), client.ErrExists)
		wantOnDisk(t, dir+"/a/b/c", "a:b/c")
		mustBe(t, os.Symlink("..", dir+"/out"), nil)
		_, err := b.UploadDir(t.Context(), dir, onceAt(0, func() { t.Error("a directory with a link was sent") }))
		mustBe(t, err, client.ErrBadRequest, `"out"`)
	})
}

func TestAFileThatChangesWhileItIsSentIsRefused(t *testing.T) {
	onLoneNode(t, func(t *testing.T, _ *clustertest.Cluster, b *client.Board) {
		path := t.TempDir() + "/log"
		for _, size := range []int{10, 300_000, 400_000} {
			mustBe(t, errors.Join(os.WriteFile(path, noise(300_000), 0o600), os.Chtimes(path, time.Now(), time.Now())), nil)
			_, err := b.UploadFile(t.Context(), path, onceAt(1, func() { mustBe(t, os.WriteFile(path, make([]byte, size), 0o600), nil) }))
			if !strings.Contains(fmt.Sprint(err), `"log" changed`) {
				t.Errorf("rewritten with %d bytes: %v", size, err)
			}
		}
	})
}

func TestATransferWaitsForABusyNodeAndASlowReaderButNotForADeadCluster(t *testing.T) {
	onLoneNode(t, func(t *testing.T, cluster *clustertest.Cluster, b *client.Board) {
		data := noise(1 << 20)
		attach(t, b, "findings/a", uploaded(t, b, "a", data, client.TransferOptions{}))
		wantDownload(t, b, "findings/a", "a", data, onceAt(1, func() { time.Sleep(20 * time.Second) }))

		busy, release := context.WithTimeout(clustertest.As(t.Context(), "ann"), 30*time.Second)
		defer release()
		for node, full := wirepb.NewAttachmentsClient(cluster.Conn("other", 0)), false; !full; {
			stream, err := node.Upload(busy)
			mustBe(t, err, nil)
			mustBe(t, stream.Send(&wirepb.UploadRequest{Start: &wirepb.UploadStart{Board: "default", Name: "idle", Size: 1}}), nil)
			first, _ := stream.Recv()
			full = !first.GetAccepted()
		}
		if uploaded(t, b, "b", nil, client.TransferOptions{}); busy.Err() == nil {
			t.Error("the node was not full")
		}

		_, err := b.Download(t.Context(), "findings/a", "a", io.Discard, onceAt(0, func() { cluster.Kill(0) }))
		mustBe(t, err, client.ErrUnavailable)
	})
}

func TestADownloadTriesTheOtherNodesIfOneHasLostTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mount := t.TempDir() + "/mount"
		cluster := clustertest.Start(t, clustertest.Options{Configure: func(i int, c *transport.Config) {
			if i == 0 {
				mustBe(t, errors.Join(os.MkdirAll(c.Attachments, 0o700), os.Symlink(c.Attachments, mount)), nil)
				c.Attachments = mount
			}
		}})
		b := dial(t, cluster, "ann", cluster.Addr(1)).Board("default")
		attach(t, b, "findings/a", uploaded(t, b, "a", []byte("text"), client.TransferOptions{}))
		mustBe(t, os.Remove(mount), nil)
		wantDownload(t, dial(t, cluster, "bob", cluster.Addr(0)).Board("default"), "findings/a", "a", []byte("text"), client.TransferOptions{})
		breakStore(t, cluster, time.Minute)
		_, err := b.Download(t.Context(), "findings/a", "a", io.Discard, client.TransferOptions{})
		mustBe(t, err, client.ErrStoreUnavailable)
	})
}

// breakStore puts a file in the place of the store for a while.
func breakStore(t *testing.T, cluster *clustertest.Cluster, d time.Duration) {
	dir := cluster.AttachmentsDir
	mustBe(t, errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)), nil)
	mend := time.AfterFunc(d, func() { mustBe(t, errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)), nil) })
	t.Cleanup(func() { mend.Stop() })
}
