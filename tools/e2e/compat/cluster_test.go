//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftboard/client/localcluster"
	"raftboard/fsm"
	"raftboard/fsm/state"
)

// patience bounds every wait. Only a failing test uses it up.
const patience = 90 * time.Second

// The variables in which tools/compat.sh names what it has built.
const (
	oldTree   = "COMPAT_OLD_TREE"
	oldBinary = "COMPAT_OLD_BINARY"
	newBinary = "COMPAT_NEW_BINARY"

	oldProject = "COMPAT_OLD_PROJECT" // it has installed the release's TypeScript package
)

// oldLevel is the highest feature level that the release knows.
func oldLevel() uint32 {
	level, _ := strconv.ParseUint(os.Getenv("COMPAT_OLD_LEVEL"), 10, 32) // TestMain refuses 0
	return uint32(level)
}

// needsFullStop tells whether a cluster of the release upgrades only by stopping all its nodes.
func needsFullStop() bool { return oldLevel() < state.Level6 }

// holdAt is the flag that keeps the cluster at a feature level.
func holdAt(level uint32) string { return fmt.Sprint("--max-feature-level=", level) }

func TestMain(m *testing.M) {
	if os.Getenv(oldTree) == "" || oldLevel() == 0 {
		fmt.Fprintln(os.Stderr, "these tests need the released tree: run tools/compat.sh test")
		os.Exit(2)
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster is node processes that can change their binary at every start.
type cluster struct {
	t     *testing.T
	dir   string
	nodes []*localcluster.Node
	addrs []string
	web   []string // the HTTP addresses, if a test needs them
	flags []string
	size  int // at its founding

	founded bool // by --init: the nodes use TLS and tokens, and the command line uses its saved login
}

func startCluster(t *testing.T, size int, binary string, flags ...string) *cluster {
	t.Helper()
	c := newCluster(t, size, flags...)
	for i := range size {
		c.spawn(i, binary)
	}
	c.awaitHealthy()
	return c
}

// newCluster gives the nodes their names and ports, and starts none.
func newCluster(t *testing.T, size int, flags ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), flags: flags, size: size}
	c.addrs = reserveAddrs(t, size)
	for i, raft := range reserveAddrs(t, size) {
		c.nodes = append(c.nodes, &localcluster.Node{Name: fmt.Sprint("n", i), GRPC: c.addrs[i], Raft: raft})
	}
	return c
}

func reserveAddrs(t *testing.T, n int) (addrs []string) {
	t.Helper()
	ports, releasePorts, err := localcluster.ReservePorts(n)
	t.Cleanup(releasePorts)
	must(t, err)
	for _, port := range ports {
		addrs = append(addrs, fmt.Sprint("127.0.0.1:", port))
	}
	return addrs
}

// spawn stops a node gracefully if it runs, and starts it with a binary.
func (c *cluster) spawn(i int, binary string, flags ...string) {
	c.t.Helper()
	n := c.nodes[i]
	if n.Process != nil {
		n.Stop(patience)
	}
	args := []string{"demo-node", "--node-name", n.Name, "--data-dir", n.Name, "--grpc-addr", n.GRPC, "--raft-addr", n.Raft, "--admin-addr="}
	if c.web != nil {
		args = append(args, "--http-addr", c.web[i])
	}
	if !c.founded {
		args = append(args, "--auth=off", "--bootstrap-expect", fmt.Sprint(c.size), "--join", strings.Join(c.addrs, ","))
	}
	var err error
	n.Process, err = localcluster.Spawn(os.Getenv(binary), c.dir, n.Name, slices.Concat(args, c.flags, flags)...)
	must(c.t, err)
	c.t.Cleanup(n.Kill)
}

func (c *cluster) restart(i int, binary string, flags ...string) {
	c.t.Helper()
	c.spawn(i, binary, flags...)
	c.awaitHealthy()
}

// replaceAll kills all nodes, so that each has a tail of log to replay, and then starts them with the new binary.
func (c *cluster) replaceAll() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.Kill()
	}
	for i := range c.nodes {
		c.spawn(i, newBinary)
	}
}

// try runs a command line, whose arguments hold no spaces.
func (c *cluster) try(binary, line string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), os.Getenv(binary), strings.Fields(line)...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = c.dir, &stderr
	cmd.Env = []string{"RAFTBOARD_AS=w1", "RAFTBOARD_ENDPOINTS=" + strings.Join(c.addrs, ",")}
	if c.founded {
		cmd.Env = []string{"HOME=" + c.dir}
	}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("raftboard %s: %w: %s", line, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func (c *cluster) run(binary, line string) string {
	c.t.Helper()
	out, err := c.try(binary, line)
	must(c.t, err)
	return out
}

type status struct {
	Health string
	Level  uint32
	HeldBy []string `json:"level_held_by"`
	Leader struct{ Name string }
	Nodes  []struct{ Digest string }
}

// status is empty while no node answers. The nodes of an older release answer only to its own command line.
func (c *cluster) status() (s status) {
	for _, binary := range []string{newBinary, oldBinary} {
		if out, err := c.try(binary, "status -o json"); err == nil {
			must(c.t, json.Unmarshal([]byte(out), &s))
			break
		}
	}
	return s
}

func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	poll, timeout := time.Tick(100*time.Millisecond), time.After(patience)
	for !done() {
		select {
		case <-poll:
		case <-timeout:
			for _, n := range c.nodes {
				c.t.Logf("%s:\n%s", n.Name, n.LastWords())
			}
			c.t.Fatalf("not within %v: %s; status: %+v", patience, what, c.status())
		}
	}
}

func (c *cluster) awaitHealthy() {
	c.t.Helper()
	c.await("the cluster is healthy", func() bool {
		for _, n := range c.nodes {
			if !n.Alive() {
				c.t.Fatalf("%s exited:\n%s", n.Name, n.LastWords())
			}
		}
		s := c.status()
		return s.Health == "healthy" && len(s.Nodes) == len(c.nodes)
	})
}

func (c *cluster) awaitLevel(level uint32, heldBy ...string) {
	c.t.Helper()
	if level == fsm.MaxLevel {
		heldBy = nil // nobody holds back the highest level
	}
	c.await(fmt.Sprintf("feature level %d, held by %v", level, heldBy), func() bool {
		s := c.status()
		if s.Level > level {
			c.t.Fatalf("the feature level rose to %d despite %v", s.Level, heldBy)
		}
		return s.Level == level && slices.Equal(s.HeldBy, heldBy)
	})
}

// oldBinaryStops checks that the released binary exits, and says why, on data of a higher level.
func (c *cluster) oldBinaryStops(i int) {
	c.t.Helper()
	c.spawn(i, oldBinary)
	n := c.nodes[i]
	c.await("the released binary exits", func() bool { return !n.Alive() })
	if n.Wait() == nil || !strings.Contains(n.LastWords(), fmt.Sprint("this binary knows ", oldLevel())) {
		c.t.Fatalf("the released binary ended with %v:\n%s", n.Wait(), n.LastWords())
	}
}
