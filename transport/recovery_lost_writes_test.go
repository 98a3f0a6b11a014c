package transport_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/node"
	"raftboard/transport/clustertest"
)

func dialNodes(t *testing.T, c *clustertest.Cluster, addrs ...string) *client.Client {
	t.Helper()
	conn, err := client.Dial(client.Config{Endpoints: addrs, As: "w", Dialer: c.Dial})
	noError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func appendFacts(t *testing.T, b *client.Board, count int) {
	t.Helper()
	for range count {
		_, err := b.Do(t.Context(), add("facts/a", "1"))
		noError(t, err)
	}
}

// loseWrites lets write run while the third node is down, and then starts that node beside an old copy of the second.
// Only the first node, which is left down, has those writes.
func loseWrites(t *testing.T, c *clustertest.Cluster, write func()) {
	t.Helper()
	time.Sleep(time.Second)
	old, err := c.Member(1).Disk.Copy()
	noError(t, err)
	c.Kill(2)
	c.Leader()
	write()
	time.Sleep(time.Second)
	c.Kill(0, 1)
	c.Member(1).Disk = old
	c.Restart(1)
	c.Restart(2)
	c.WaitReady()
}

func TestAnOldCopyStopsTheNodeThatHasTheWritesAndARecoveryBringsThemBack(t *testing.T) {
	t.Parallel()
	for _, store := range []string{node.WALLog, node.BoltLog} {
		bubble(t, func(t *testing.T) {
			c := startDiskCluster(t, store)
			c.write(1)
			loseWrites(t, c.Cluster, func() { c.write(2); c.write(3) })
			for range 2 {
				c.Restart(0)
				if err := c.Died(0); !errors.Is(err, node.ErrLostWrites) {
					t.Fatalf("the node stopped with %v", err)
				}
			}
			status, err := dialNodes(t, c.Cluster, c.Addr(1)).Cluster().Status(t.Context(), false)
			noError(t, err)
			if status.Health != "degraded" || !strings.Contains(strings.Join(status.Warnings, "\n"), "lacks acknowledged writes that are on n1") {
				t.Errorf("the cluster is %s, with the warnings %q", status.Health, status.Warnings)
			}

			c.Kill(1, 2)
			survivor, err := node.OpenSurvivor(c.Member(0).Dir)
			c.check(err)
			_, _, err = survivor.Recover()
			c.check(err, survivor.Close())
			c.Restart(0)
			for i := 1; i <= 2; i++ {
				c.Wipe(i)
				c.Restart(i)
			}
			c.WaitReady()
			c.write(4)
		})
	}
}

func TestANodeStartsWithADamagedCommitMarkAndWritesANewOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startDiskCluster(t, node.WALLog)
		c.write(1)
		c.Kill(0)
		noError(t, os.WriteFile(filepath.Join(c.Member(0).Dir, "raft", "committed"), []byte(strings.Repeat("\xff", 100)), 0o600))
		c.Restart(0)
		c.WaitReady()
		loseWrites(t, c.Cluster, func() { c.write(2) })
		c.Restart(0)
		c.wantError(c.Died(0), node.ErrLostWrites.Error())
	})
}

func TestAClientReportsARevisionThatWentBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		boards := map[string]*client.Board{}
		for _, name := range []string{"read", "write", "watch", "renewal"} {
			boards[name] = dialNodes(t, c, c.Addrs()...).Board("default")
		}
		appendFacts(t, boards["write"], 1)
		read := func(b *client.Board) error {
			_, _, err := b.Describe(t.Context(), client.ReadOptions{})
			return err
		}
		watch, err := boards["watch"].Watch(t.Context(), client.WatchOptions{Patterns: []string{"facts/*"}, FromRev: 1})
		noError(t, err)
		loop, err := boards["renewal"].OpenLoop(t.Context(), client.LoopOptions{})
		noError(t, err)
		lease, _, err := loop.Claim(t.Context(), "claims/a", client.ClaimOptions{Duration: time.Minute})
		noError(t, err)
		loseWrites(t, c, func() {
			appendFacts(t, boards["write"], 5)
			noError(t, read(boards["renewal"]))
			noError(t, read(boards["read"]))
			c.Eventually("the watch has seen the writes", func() bool { return boards["watch"].Rev() >= boards["write"].Rev() })
		})

		c.Eventually("the holder gives up its lease", func() bool { return lease.Context().Err() != nil })
		got := map[string]error{"read": read(boards["read"])}
		for got["watch"] == nil {
			_, got["watch"] = watch.Next(t.Context())
		}
		_, got["write"] = boards["write"].Do(t.Context(), add("facts/a", "1"))
		appendFacts(t, dialNodes(t, c, c.Addrs()...).Board("default"), 10)
		got["renewal"] = read(boards["renewal"])
		got["a read after the board has caught up"] = read(boards["read"])
		for call, err := range got {
			if !errors.Is(err, client.ErrRevWentBack) || !errors.Is(err, client.ErrReset) {
				t.Errorf("%s: %v", call, err)
			}
		}
	})
}

func TestOldAnswersAndANewBoardAreNoRevisionThatWentBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		conn := dialNodes(t, c, c.Addrs()...)
		b, once := conn.Board("default"), client.WithIdempotencyKey(t.Context(), "once")
		first, err := b.Do(once, add("facts/a", "1"))
		noError(t, err)
		appendFacts(t, b, 3)
		_, err = b.Do(once, add("facts/a", "1"))
		noError(t, err)
		_, _, err = b.Get(t.Context(), "facts/a", client.ReadOptions{AtRev: first.Rev})
		noError(t, err)

		_, err = conn.DeleteBoard(t.Context(), "default")
		noError(t, err)
		appendFacts(t, dialNodes(t, c, c.Addrs()...).Board("default"), 1)
		if _, _, err := b.Describe(t.Context(), client.ReadOptions{}); !errors.Is(err, client.ErrReset) || errors.Is(err, client.ErrRevWentBack) {
			t.Errorf("a board that was created again: %v", err)
		}
	})
}
