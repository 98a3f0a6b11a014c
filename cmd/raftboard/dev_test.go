package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"raftboard/internal/testing/needs"
)

func TestDevKeepsItsDataAndAttachmentsThroughSnapshotsAndAKill(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), unusedAddr()
	data, content := filepath.Join(dir, "my données"), strings.Repeat("café\r\n\x00\x1a\n", 10_000)
	if err := os.WriteFile(filepath.Join(dir, "paper.bin"), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	call := func(args ...string) string {
		t.Helper()
		stdout, stderr, status := raftboard(t, dir, []string{"RAFTBOARD_ENDPOINTS=" + addr}, args...)
		if status != 0 {
			t.Fatalf("%v: exit status %d, %s", args, status, stderr)
		}
		return stdout
	}
	start := func() (kill func()) {
		node := launch(t, "dev", "--grpc-addr", addr, "--data-dir", data)
		if runtime.GOOS == "windows" {
			node.says("After a power loss")
		}
		node.says(" is ready.")
		return func() {
			node.signal(syscall.SIGKILL)
			node.ends()
		}
	}
	wantFacts := func(out string, names ...string) {
		t.Helper()
		if listed := call("list", "facts/*", "-o", "json"); strings.Count(listed, `"key"`) != len(names) {
			t.Errorf("%s: want the facts %v, got %s", out, names, listed)
		}
		for _, name := range names {
			if got := call("get", "facts/"+name, "-o", "json"); !strings.Contains(got, "café "+name) {
				t.Errorf("%s: facts/%s is %s", out, name, got)
			}
		}
		call("get", "claims/paper", "--download", out)
		if got, err := os.ReadFile(filepath.Join(dir, out, "claims", "paper", "paper.bin")); string(got) != content {
			t.Errorf("%s: the attachment differs: %d bytes, %v", out, len(got), err)
		}
	}

	kill := start()
	call("post", "claims/paper", "--attach", "paper.bin")
	for _, name := range []string{"a", "b", "c", "d"} {
		call("append", "facts/"+name, "--text", "café "+name)
		call("snapshot", "save", name+".snap")
	}
	if kept, err := os.ReadDir(filepath.Join(data, "raft", "snapshots")); len(kept) != 3 {
		t.Errorf("want the newest three snapshots, got %v, %v", kept, err)
	}
	call("append", "facts/e", "--text", "café e") // only the log has this
	if _, stderr, _ := raftboard(t, dir, nil, "log", "convert", "--to", "boltdb", "--data-dir", data); !strings.Contains(stderr, "in use") {
		t.Errorf("a second process was not kept out: %s", stderr)
	}
	kill()

	kill = start()
	wantFacts("restarted", "a", "b", "c", "d", "e")
	call("snapshot", "restore", "b.snap", "--yes")
	wantFacts("restored", "a", "b")
	kill()
}

func TestDevDeletesItsTemporaryDataWhenItIsAskedToEnd(t *testing.T) {
	needs.RealWindows(t, "the test cannot send Ctrl-Break there, so the node would be killed")
	t.Parallel()
	temp, addr := t.TempDir(), unusedAddr()
	node := launchWith(t, []string{"TMPDIR=" + temp, "TMP=" + temp}, "dev", "--grpc-addr", addr)
	node.says(" is ready.")
	if made, err := os.ReadDir(temp); len(made) == 0 {
		t.Fatalf("the data is elsewhere: %v", err)
	}
	node.group.Terminate()
	status := node.ends()
	if left, _ := os.ReadDir(temp); status != 0 || len(left) > 0 {
		t.Errorf("exit status %d, and it left %v behind", status, left)
	}
}
