//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/fsm"
)

// filledCluster runs three nodes of the release. One has a snapshot, and all have log after it. The loop holds claims/second-held.
func filledCluster(t *testing.T, store string) (c *cluster, records []string, loop string) {
	t.Helper()
	c = startCluster(t, 3, oldBinary, "--log-store", store, "--trailing-logs=1")
	c.fill(oldBinary, "first")
	c.run(oldBinary, "snapshot save first.snap") // the node also keeps it, and cuts its log
	loop = c.fill(oldBinary, "second")
	return c, c.records(oldBinary), loop
}

func (c *cluster) wantWholeAtTheNewestLevel(records []string, loop string) {
	c.t.Helper()
	c.awaitLevel(fsm.MaxLevel)
	c.awaitHealthy()
	c.wantRecords("in the upgrade", records)
	c.run(newBinary, "complete claims/second-held --gen 1 --loop "+loop)
	c.wantNextItem("claims/first-free")
	c.awaitSameState()
}

func TestEachReleasesThreeNodesOpenWhole(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "boltdb"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			c, records, loop := filledCluster(t, store)
			c.replaceAll()
			c.wantWholeAtTheNewestLevel(records, loop)
		})
	}
}

func TestEachReleaseUpgradesWithANodeLostForGood(t *testing.T) {
	t.Parallel()
	c, records, loop := filledCluster(t, "wal")
	lost := c.nodes[2]
	lost.Kill()
	must(t, os.RemoveAll(filepath.Join(c.dir, lost.Name)))
	c.nodes = c.nodes[:2]
	c.replaceAll()
	c.await("a node leads", func() bool { return c.status().Leader.Name != "" })

	if _, err := c.try(newBinary, "get facts/first"); !needsFullStop() {
		must(t, err)
	} else if err == nil || !strings.Contains(err.Error(), "node remove") {
		t.Errorf("a read below level 6 gives %v, and should name the next step", err)
	}
	c.run(newBinary, "snapshot save before.snap")
	c.run(newBinary, "node remove --yes "+lost.Name)
	c.wantWholeAtTheNewestLevel(records, loop)
}

func TestEachReleasesLastNodeIsRecovered(t *testing.T) {
	t.Parallel()
	c, _, loop := filledCluster(t, "boltdb")
	c.awaitSameState()
	want := c.run(oldBinary, "list -o name") + c.run(oldBinary, "phase read second --raw")
	for _, n := range c.nodes {
		n.Kill()
	}
	c.nodes, c.addrs, c.size = c.nodes[:1], c.addrs[:1], 1
	c.run(newBinary, "recover --yes --data-dir "+c.nodes[0].Name)
	c.restart(0, newBinary)
	c.awaitLevel(fsm.MaxLevel)
	if got := c.run(newBinary, "list -o name") + c.run(newBinary, "phase read second --raw"); got != want {
		t.Errorf("the board holds\n%s\nwant\n%s", got, want)
	}
	if _, err := c.try(newBinary, "complete claims/second-held --gen 1 --loop "+loop); err == nil || !strings.Contains(err.Error(), "loop_ended") {
		t.Errorf("the old holder's completion gives %v", err)
	}
}

func TestEachReleaseWorksWithThisTreeOrIsToldToUpgrade(t *testing.T) {
	t.Parallel()
	// An old node refuses a write with a field that it does not know, so only a worker must be stopped before it begins.
	for _, mix := range []struct {
		node, client, line string
		isRefused          bool
	}{
		{oldBinary, newBinary, "work claims/* --until-empty -- /bin/cat", true}, // no release tells a worker when its queue has ended
		{newBinary, oldBinary, "append facts/a 1", needsFullStop()},
	} {
		c := startCluster(t, 1, mix.node)
		c.run(mix.node, "post claims/a 1")
		if _, err := c.try(mix.client, mix.line); !mix.isRefused {
			must(t, err)
		} else if err == nil || !strings.Contains(strings.ToLower(err.Error()), "upgrade") {
			t.Errorf("%s from %s gives %v, and should be refused with advice", mix.line, mix.client, err)
		}
	}
}
