//go:build compat

package stored

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client/localcluster"
)

// patience bounds every wait. Only a failing test uses it up.
const patience = 90 * time.Second

// node is a lone node of this tree, in the directory of an unpacked fixture.
type node struct {
	t       *testing.T
	dir     string
	addrs   []string // for gRPC, Raft and HTTP
	process *localcluster.Process
}

func unpack(t *testing.T, archive string) *node {
	t.Helper()
	binary := os.Getenv("COMPAT_NEW_BINARY")
	if binary == "" {
		t.Fatal("this test needs the binary of this tree: run tools/compat.sh fixtures")
	}
	n := &node{t: t, dir: t.TempDir()}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", n.dir).CombinedOutput(); err != nil {
		t.Fatalf("unpacking %s: %v\n%s", archive, err, out)
	}
	// The promise is for the data. The program that stored it may need its upgrade steps.
	program, err := os.ReadFile("resumable.py")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(n.dir, "resumable.py"), program, 0o600))
	must(t, os.Symlink(binary, filepath.Join(n.dir, "raftboard")))
	ports, releasePorts, err := localcluster.ReservePorts(3)
	t.Cleanup(releasePorts)
	must(t, err)
	for _, port := range ports {
		n.addrs = append(n.addrs, fmt.Sprint("127.0.0.1:", port))
	}
	return n
}

func (n *node) file(name string) string {
	n.t.Helper()
	data, err := os.ReadFile(filepath.Join(n.dir, name))
	must(n.t, err)
	return strings.TrimSpace(string(data))
}

// start stops the node if it runs, starts it, and waits until it is at a feature level.
func (n *node) start(level string, flags ...string) {
	n.t.Helper()
	if n.process != nil {
		n.process.Stop(patience)
	}
	args := []string{"demo-node", "--node-name=n0", "--data-dir=data", "--bootstrap-expect=1", "--auth=off", "--admin-addr=",
		"--grpc-addr", n.addrs[0], "--raft-addr", n.addrs[1], "--http-addr", n.addrs[2], "--max-feature-level", level}
	var err error
	n.process, err = localcluster.Spawn(filepath.Join(n.dir, "raftboard"), n.dir, "n0", append(args, flags...)...)
	must(n.t, err)
	n.t.Cleanup(n.process.Kill)
	for poll, deadline := time.Tick(100*time.Millisecond), time.Now().Add(patience); ; <-poll {
		settings, err := n.shell("raftboard node settings --timeout 5s")
		if slices.Contains(strings.Fields(settings), "level="+level) {
			return
		}
		if !n.process.Alive() || time.Now().After(deadline) {
			n.t.Fatalf("the node does not serve at feature level %s: %v\n%s\n%s", level, err, settings, n.process.LastWords())
		}
	}
}

// shell runs a line with the variables that make.sh gave it, but with the Python package of this tree.
func (n *node) shell(line string) (string, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	pythonPath, err := filepath.Abs("../../../../client/python/src")
	must(n.t, err)
	var stderr strings.Builder
	sh := exec.CommandContext(ctx, "sh", "-ec", line)
	sh.Dir, sh.Stderr, sh.WaitDelay = n.dir, &stderr, patience
	sh.Env = []string{"PATH=" + n.dir + ":" + os.Getenv("PATH"), "HOME=" + n.dir, "TMPDIR=" + n.dir, "TZ=UTC", "GIT_CONFIG_NOSYSTEM=1",
		"RAFTBOARD_AS=w1", "RAFTBOARD_TIMEOUT=1m", "RAFTBOARD_ENDPOINTS=" + n.addrs[0], "GOGC=400",
		"RAFTBOARD_URL=http://" + n.addrs[2], "PYTHONPATH=" + pythonPath}
	out, err := sh.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", line, err, &stderr)
	}
	return string(out), nil
}
