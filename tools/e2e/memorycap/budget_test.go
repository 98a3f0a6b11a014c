//go:build deploy

package memorycap

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
)

const (
	limit    = 384 << 20 // of each node
	budget   = 64 << 20  // which follows from it
	itemSize = 20_000
)

type cluster struct {
	*localcluster.Cluster
	t      *testing.T
	binary string
	limit  uint64
	board  *client.Board
}

func TestThreeNodesUnderAMemoryCapRefuseNewWorkAndStillFinishPurgeBackUpAndRestart(t *testing.T) {
	c := start(t, program(t), limit, budget)
	c.must("node", "settings", "disk_budget=64MiB") // which these large values fill first
	posted := c.fill(0)
	if out, _ := c.run("status", "--check"); !strings.Contains(out, "of the disk budget of 64.0 MiB") {
		t.Errorf("status does not warn: %s", out)
	}
	c.mustRefuse("board", "fork", "default", "copy")

	check(t, c.board.Work(t.Context(), client.WorkOptions{Pattern: "claims/**", Concurrency: 16, UntilEmpty: true},
		func(context.Context, *client.Lease) (client.Done, error) { return client.Done{Result: text(2000)}, nil }))
	c.wantResults(posted)

	backup := filepath.Join(t.TempDir(), "full.snap")
	c.must("snapshot", "save", backup)
	c.restartAll()
	c.wantResults(posted)

	// A node that misses the purge and the next posts starts full, and has to catch up with both.
	away, err := c.KillLeader(t.Context())
	check(t, err)
	purged, err := c.board.Purge(t.Context(), "claims/**", client.PurgeOptions{})
	if check(t, err); int(purged.Items) != posted {
		t.Fatalf("%d of %d items were purged", purged.Items, posted)
	}
	if again := c.fill(posted); again < posted*9/10 {
		t.Fatalf("after the purge %d items fit, and before it %d", again, posted)
	}
	check(t, c.Restart(away))
	check(t, c.AwaitBack(t.Context(), away))

	c.mustRefuse("snapshot", "restore", backup, "--yes") // beside a full board
	c.must("board", "delete", "default", "--yes")
	c.must("snapshot", "restore", backup, "--yes")
	c.board = c.Client.BoardOf("default", "")
	c.wantResults(posted)
	c.wantWithinLimit()
}

func start(t *testing.T, binary string, limit, budget uint64) *cluster {
	c := &cluster{t: t, binary: binary, limit: limit}
	var err error
	c.Cluster, err = localcluster.Start(t.Context(), localcluster.Options{Binary: capped(t, c.binary, limit, "node-1", "node-2", "node-3"),
		Dir: t.TempDir(), Nodes: 3, As: "tester", Say: func(who, what string) { t.Log(who, what) },
		Flags: []string{"--snapshot-threshold", "64", "--trailing-logs", "16", "--snapshot-interval", "1s"}})
	t.Cleanup(c.closeAndExplain)
	check(t, err)
	check(t, c.Await(t.Context(), 30*time.Second, "the budget did not follow the limit", func() bool {
		status := c.Status(t.Context())
		return status.GetMemory().GetBudgetBytes() == budget && status.GetDisk().GetBudgetBytes() > 0
	}))
	c.board = c.Client.Board("default")
	return c
}

// closeAndExplain first shows the state of the nodes, if the test has failed.
func (c *cluster) closeAndExplain() {
	defer c.Close()
	if !c.t.Failed() {
		return
	}
	c.t.Log(c.run("status"))
	for _, n := range c.Nodes {
		if n.Process != nil {
			c.t.Logf("%s (alive: %v): %s", n.Name, n.Alive(), n.LastWords())
		}
	}
}

func text(size int) []byte { return []byte(`"` + strings.Repeat("x", size-2) + `"`) }

// fill posts items, numbered from first on, until the budget refuses. It returns how many were taken.
func (c *cluster) fill(first int) (posted int) {
	for posted*itemSize < budget {
		var items []*boardpb.Item
		for i := range 20 {
			value := fmt.Appendf(nil, "[%d,%s]", first+posted+i, text(itemSize)) // a node that loads equal values keeps only one
			items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/run/", first+posted+i), Value: value})
		}
		_, err := c.board.Do(c.t.Context(), &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}})
		if isOverBudget(err, boardpb.FieldDiskBudget) {
			c.t.Logf("%d items were posted, and then: %v", posted, err)
			return posted
		}
		check(c.t, err)
		posted += len(items)
	}
	c.t.Fatalf("%d items were posted, and the budget refused none", posted)
	return posted
}

func isOverBudget(err error, field string) bool {
	refused, is := errors.AsType[*client.Error](err)
	return is && refused.Result.GetField() == field
}

func (c *cluster) wantResults(want int) {
	c.t.Helper()
	got := 0
	for _, err := range c.board.Results(c.t.Context(), "claims/**", client.ReadOptions{}) {
		check(c.t, err)
		got++
	}
	if got != want {
		c.t.Fatalf("%d of %d items have a result", got, want)
	}
}

func (c *cluster) wantWithinLimit() {
	for _, n := range c.Nodes {
		peak := peakMemory(c.t, n.PID())
		if c.t.Logf("%s had at most %d of %d MiB", n.Name, peak>>20, c.limit>>20); peak > c.limit {
			c.t.Errorf("%s went beyond its limit", n.Name)
		}
	}
}

func (c *cluster) restartAll() {
	c.wantWithinLimit()
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		check(c.t, c.Restart(n))
	}
	for _, n := range c.Nodes {
		check(c.t, c.AwaitBack(c.t.Context(), n))
	}
}

func (c *cluster) run(args ...string) (string, error) {
	out, err := exec.Command(c.binary, slices.Concat(args, []string{"--endpoints", strings.Join(c.Endpoints(0), ","), "--as", "tester"})...).CombinedOutput()
	return string(out), err
}

func (c *cluster) must(args ...string) {
	c.t.Helper()
	if out, err := c.run(args...); err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (c *cluster) mustRefuse(args ...string) {
	c.t.Helper()
	if out, err := c.run(args...); err == nil || !strings.Contains(out, "disk budget") {
		c.t.Fatalf("%v was not refused for the budget: %v\n%s", args, err, out)
	}
}
