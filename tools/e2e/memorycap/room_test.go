//go:build deploy

package memorycap

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"raftboard/client"
)

const smallNode, usualNode = 512 << 20, 2 << 30

// releasedProgram is 0.5.0, which keeps all values in memory.
func releasedProgram(t *testing.T) string {
	binary := os.Getenv("RAFTBOARD_RELEASED")
	if binary == "" {
		t.Fatal("RAFTBOARD_RELEASED is not set; run this test with: .ci/run room")
	}
	return binary
}

func TestRoomForFourTimesTheWaitingJobs(t *testing.T) {
	before := startForJobs(t, releasedProgram(t), 1, smallNode).post(math.MaxInt)
	c := startForJobs(t, program(t), 1, smallNode)
	now := c.post(math.MaxInt)
	if t.Logf("%d waiting jobs fit, and %d on 0.5.0", now, before); now < 4*before {
		t.Error("that is less than four times as many")
	}
	c.timeCommand("queue", "pause", "claims/run/*")
	c.timeCommand("queue", "resume", "claims/run/*")
	c.timeCommand("claim", "--next", "claims/run/00*")
	c.timeCommand("queue", "open", "claims/run/*")
	c.timeCommand("queue", "finish", "claims/run/*")
	c.timeCommand("cancel", "claims/**", "--dependents", "--dry-run")
	c.timeCommand("cancel", "claims/**", "--dependents")
	c.wantWithinLimit()
}

func TestRoomForEightTimesTheFinishedJobsThroughFailuresAndARestore(t *testing.T) {
	var before, now int
	backup := filepath.Join(t.TempDir(), "full.snap")
	t.Run("0.5.0", func(t *testing.T) { before = startForJobs(t, releasedProgram(t), 3, smallNode).finishUntilFull() })
	t.Run("failures", func(t *testing.T) {
		c := startForJobs(t, program(t), 3, smallNode)
		c.timed("filling", func() { now = c.finishUntilFull() })
		if t.Logf("%d finished jobs fit, and %d on 0.5.0", now, before); now < 8*before {
			t.Error("that is less than eight times as many")
		}
		c.timeSearches()
		c.wantWithinLimit()
		c.timed("killing the leader and reading all results", func() { c.killLeader(now) })
		c.timed("replacing a node", c.replaceLeader)
		c.timed("reading all results", func() { c.wantJobs(now) })
		c.timeCommand("snapshot", "save", backup)
		c.wantWithinLimit()
	})
	t.Run("restore", func(t *testing.T) {
		c := startForJobs(t, program(t), 3, smallNode, "--trailing-logs=8")
		c.timeCommand("snapshot", "restore", backup, "--new-cluster", "--yes")
		c.awaitHealthy()
		c.timed("making a full follower install a snapshot", c.leaveFollowerBehind)
		c.timed("reading all results", func() { c.wantJobs(now) })
		c.wantWithinLimit()
		c.timed("recovering from one node", c.recoverFirstNode)
		c.wantJobs(now)
		c.wantWithinLimit()
	})
}

// leaveFollowerBehind pauses a follower until the leader's log has moved on. It then holds two states at once.
func (c *jobCluster) leaveFollowerBehind() {
	leader, err := c.Leader(c.t.Context())
	check(c.t, err)
	follower := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	installed := func() int {
		log, err := os.ReadFile(filepath.Join(c.dir, leader.Name+".log"))
		check(c.t, err)
		return strings.Count(string(log), "the snapshot was sent")
	}
	before, saved := installed(), filepath.Join(c.dir, "saved.snap")
	check(c.t, follower.Signal(syscall.SIGSTOP))
	const keptSnapshots = 3 // the log reaches back to the oldest
	for range keptSnapshots {
		for range 200 {
			_, err := c.board.Purge(c.t.Context(), "claims/none/*", client.PurgeOptions{})
			check(c.t, err)
		}
		c.must("snapshot", "save", saved)
		check(c.t, os.Remove(saved))
	}
	check(c.t, follower.Signal(syscall.SIGCONT))
	c.await("the follower installed no snapshot", func() bool { return installed() > before })
	c.awaitHealthy()
}

// recoverFirstNode makes a cluster of that node alone, within its limit.
func (c *jobCluster) recoverFirstNode() {
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.Nodes = c.Nodes[:1]
	survivor := c.Nodes[0]
	recovery := exec.Command(c.cappedBinary, "recover", "--data-dir", survivor.Name, "--yes") // its third word names the cgroup
	recovery.Dir = c.dir
	if out, err := recovery.CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %s", err, out)
	}
	check(c.t, c.Restart(survivor))
	c.await("the survivor did not become healthy", func() bool {
		status, _ := c.run("status")
		return strings.Contains(status, "1/1 voters")
	})
}

func TestRoomForAForkOfABoardThatTakesNearlyHalfOfIt(t *testing.T) {
	c := startForJobs(t, program(t), 1, smallNode)
	finished := c.finishUpTo(20_000)
	before := c.valuesBytes()
	c.timeCommand("board", "fork", "default", "copy")
	if after := c.valuesBytes(); after > before+before/10 {
		t.Errorf("the fork does not share its values: their file grew from %d to %d bytes", before, after)
	}
	c.must("board", "delete", "default", "--yes")
	c.board = c.Client.Board("copy")
	c.wantJobs(finished)
	c.restartAll()
	c.wantJobs(finished)
	c.wantWithinLimit()
}

// timeSearches leaves an index on one node.
func (c *jobCluster) timeSearches() {
	c.timeCommand("search", "--timeout", "10m", word(300), word(4000))
	c.timeCommand("search", "--timeout", "10m", word(500), word(9000))
}

// killLeader also removes its file of values, which it must not need.
func (c *jobCluster) killLeader(jobs int) {
	killed, err := c.KillLeader(c.t.Context())
	check(c.t, err)
	c.wantJobs(jobs)
	check(c.t, os.Remove(filepath.Join(c.dir, killed.Name, "raft", "values")))
	check(c.t, c.Restart(killed))
	c.awaitHealthy()
	c.wantJobsOn(killed, jobs)
}

func (c *jobCluster) replaceLeader() {
	lost, err := c.KillLeader(c.t.Context())
	check(c.t, err)
	check(c.t, os.RemoveAll(filepath.Join(c.dir, lost.Name)))
	c.must("node", "remove", lost.Name, "--yes")
	c.must("node", "add", lost.Name)
	check(c.t, c.Restart(lost))
	c.awaitHealthy()
}

func TestRoomComesBackInEachOfTenRoundsOfFillingAndPurging(t *testing.T) {
	c := startForJobs(t, program(t), 3, smallNode)
	var first int
	sizes := map[string][]uint64{}
	for round := 1; round <= 10; round++ {
		finished := c.finishUntilFull()
		if first = max(first, finished); finished < first*9/10 {
			t.Errorf("round %d had room for %d jobs, and an earlier one for %d", round, finished, first)
		}
		sizes["all files when full"] = append(sizes["all files when full"], c.diskBytes()>>20)
		sizes["values when full"] = append(sizes["values when full"], c.valuesBytes()>>20)
		purged, err := c.board.Purge(t.Context(), "claims/**", client.PurgeOptions{})
		if check(t, err); int(purged.Items) != finished {
			t.Fatalf("%d of %d items were purged", purged.Items, finished)
		}
		c.await("the files of values kept their space", func() bool { return c.valuesBytes() < 48<<20 })
		sizes["heaps after the purge"] = append(sizes["heaps after the purge"], c.heapBytes()>>20)
		t.Logf("round %d had %d jobs; MiB of the three nodes: %v", round, finished, sizes)
	}
	for what, rounds := range sizes { // they vary with the moments of snapshots and collections
		if early, late := slices.Max(rounds[:5]), slices.Max(rounds[5:]); late > early+early/5 {
			t.Errorf("%s grew: %v MiB", what, rounds)
		}
	}
	c.wantWithinLimit()
}

func (c *jobCluster) valuesBytes() (total uint64) {
	for _, n := range c.Nodes {
		total += c.diskBytes(n.Name, "raft", "values")
	}
	return total
}

func (c *jobCluster) heapBytes() (total uint64) {
	for _, n := range c.Nodes {
		total += uint64(c.metric(n, "go_memstats_heap_alloc_bytes"))
	}
	return total
}

func TestRoomForAQuarterOfAMillionJobsOnOneNode(t *testing.T) {
	c, finished := startForJobs(t, program(t), 1, usualNode), 0
	c.timed("filling", func() { finished = c.finishUpTo(250_000) })
	t.Logf("the memory budget: %v", c.Status(t.Context()).GetMemory())
	if t.Logf("%d finished jobs fit, with %d MiB on disk", finished, c.diskBytes()>>20); finished < 250_000 {
		t.Error("that is too few")
	}
	c.wantWithinLimit()
	c.Nodes[0].Kill()
	c.timed("a restart", func() {
		check(t, c.Restart(c.Nodes[0]))
		c.awaitHealthy()
	})
	t.Logf("it used %.1f s of CPU", c.metric(c.Nodes[0], "process_cpu_seconds_total"))
	c.timeCommand("stats", "--room")
	c.timeCommand("claims")
	c.timeCommand("view", "claims/**")
	c.timed("reading all results", func() { c.wantJobs(finished) })
	c.wantWithinLimit()
}
