package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// rollback is a cluster in which only the keeper has the board "kept", because the copied node is back on an old disk.
type rollback struct {
	*nodetest.Cluster
	t                      *testing.T
	keeper, copied, absent int
	keptLog, keptTerm      uint64 // of the entry that created the board
}

// rollBack leaves all nodes down. If the absent node led before, the writes that it missed have a term of their own.
func rollBack(t *testing.T, absentLed bool, writes int) rollback {
	return rollBackAfter(t, absentLed, writes, func(rollback) {})
}

// rollBackAfter calls last just before the keeper ends.
func rollBackAfter(t *testing.T, absentLed bool, writes int, last func(rollback)) rollback {
	c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) { cfg.TrailingLogs = 1 }})
	first := c.WaitLeader()
	mustPropose(t, first.Node, create("before"))
	time.Sleep(3 * time.Second) // the founders' records
	c.WaitSame()
	r := rollback{Cluster: c, t: t, keeper: first.Index, copied: (first.Index + 1) % 3, absent: (first.Index + 2) % 3}
	if absentLed {
		r.keeper, r.absent = r.absent, r.keeper
	}
	old, err := c.Members[r.copied].Disk.Copy()
	if err != nil {
		t.Fatal(err)
	}
	c.Crash(r.absent)
	r.write("lost", writes)
	mustPropose(t, c.WaitLeader().Node, create("kept"))
	c.WaitSame()
	last(r)
	kept := c.Members[r.keeper].Node.View()
	r.keptLog, r.keptTerm = kept.Applied(), kept.Term()
	c.Crash(r.keeper)
	c.Crash(r.copied)
	c.Members[r.copied].Disk = old
	return r
}

func (r rollback) write(prefix string, n int) {
	for i := range n {
		mustPropose(r.t, r.WaitLeader().Node, create(fmt.Sprintf("%s-%d", prefix, i)))
	}
}

// reachKeptTerm holds elections if a split vote has put the keeper's term ahead. Otherwise the keeper would win the
// next election, and the others would stop instead.
func (r rollback) reachKeptTerm() {
	if r.WaitLeader().Node.View().Term() >= r.keptTerm {
		return
	}
	r.Eventually("the others are past the keeper's term", func() bool {
		n := r.WaitLeader().Node
		if n.View().Term() > r.keptTerm {
			return true
		}
		_ = n.StepDown(context.Background(), "") // the next round repeats a handover that failed
		return false
	})
}

// compact makes the running nodes drop their logs, so that they can only send a snapshot.
func (r rollback) compact() {
	for round := range 4 {
		r.write(fmt.Sprintf("compact%d", round), 2)
		r.WaitSame()
		for _, i := range []int{r.copied, r.absent} {
			if err := r.Members[i].Node.Library().Snapshot().Error(); err != nil {
				r.t.Fatal(err)
			}
		}
	}
	time.Sleep(time.Minute) // the leader gives up the append that it was holding for the keeper
}

// wantKept starts the keeper twice beside the others, and expects it to stop with its data unchanged.
func (r rollback) wantKept(evidence string) {
	r.t.Helper()
	keeper := r.Members[r.keeper]
	for range 2 {
		r.Restart(r.keeper)
		r.Eventually("the keeper stops", func() bool { return keeper.Died() != nil })
		if err := keeper.Died(); !errors.Is(err, node.ErrLostWrites) || !strings.Contains(err.Error(), evidence) {
			r.t.Fatalf("want lost writes with %q, got %v", evidence, err)
		}
		time.Sleep(time.Second)
		if warning := r.WaitLeader().Node.Status().Warning; !strings.Contains(warning, "are on "+keeper.Name) {
			r.t.Errorf("the leader warns %q", warning)
		}
		r.Crash(r.keeper)
	}
	stores := keeper.Disk.Stores()
	last, err := stores.Log.LastIndex()
	snapshots, listErr := stores.Snapshots.List()
	if err = errors.Join(err, listErr); err != nil || last != r.keptLog || len(snapshots) > 0 {
		r.t.Errorf("its log ends at %d and ended at %d; it has %d snapshots; error %v", last, r.keptLog, len(snapshots), err)
	}
}

func TestANodeStopsRatherThanGiveUpCommittedEntries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		absentLed     bool
		lost, written int
		compact       bool
		evidence      string
	}{
		"the leader's log is shorter":                 {lost: 20, evidence: "is of term"},
		"the leader's log is longer":                  {written: 20, evidence: "is of term"},
		"the leader sends a later snapshot":           {compact: true, evidence: "ms before that entry"},
		"the leader sends an earlier snapshot":        {lost: 40, compact: true, evidence: "its snapshot ends with"},
		"a term is used again, for a shorter log":     {absentLed: true, lost: 20, evidence: "two elections"},
		"a term is used again, for a longer log":      {absentLed: true, written: 20, evidence: "two elections"},
		"a term is used again, and a snapshot is due": {absentLed: true, compact: true, evidence: "does not know this node's leader"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rollBack(t, c.absentLed, c.lost)
				r.Restart(r.copied)
				r.Restart(r.absent)
				r.write("other", 1+c.written)
				if c.absentLed {
					r.reachKeptTerm()
				}
				if c.compact {
					r.compact()
				}
				evidence := c.evidence
				if c.absentLed && r.WaitLeader().Node.View().Term() != r.keptTerm {
					evidence = "" // a split vote has used up a term
				}
				r.wantKept(evidence)
			})
		})
	}
}

func TestAKeeperThatWinsTheElectionStopsTheOthersAndSaysWhy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := rollBack(t, false, 0)
		old, err := r.Members[r.copied].Disk.Copy()
		if err != nil {
			t.Fatal(err)
		}
		for round := range 5 { // its log ends in a later term than the other history will reach
			r.Restart(r.keeper)
			r.Restart(r.copied)
			r.write(fmt.Sprintf("term%d", round), 1)
			r.Crash(r.keeper)
			r.Crash(r.copied)
		}
		r.Members[r.copied].Disk = old
		r.Restart(r.copied)
		r.Restart(r.absent)
		r.write("other", 1)
		r.WaitSame()
		r.Crash(r.copied)
		r.Restart(r.keeper)
		r.Eventually("the other node stops", func() bool { return errors.Is(r.Members[r.absent].Died(), node.ErrLostWrites) })
		time.Sleep(5 * time.Second)
		if err := r.Members[r.keeper].Node.Ready(); err == nil || !strings.HasPrefix(err.Error(), node.LostWritesNote) {
			t.Errorf("the node that is left says %v", err)
		}
	})
}

func TestTheCommitMarkOutlivesAPowerLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := rollBackAfter(t, false, 0, func(r rollback) {
			time.Sleep(2 * time.Second)
			r.Members[r.keeper].Disk.PowerLoss() // while it runs, because a node that closes syncs its mark
		})
		r.Restart(r.copied)
		r.Restart(r.absent)
		r.write("other", 1)
		r.wantKept("is of term")
	})
}

func TestAnOldCopyCatchesUpBesideANodeThatHasEverything(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := rollBack(t, false, 3)
		r.Restart(r.keeper)
		r.Restart(r.copied)
		r.write("later", 1)
		r.Restart(r.absent)
		r.write("last", 1)
		r.WaitSame()
		for _, m := range r.Members {
			v, err := m.Node.Read(context.Background(), node.Consistency{})
			if err != nil || m.Died() != nil || v.Board("kept") == nil {
				t.Errorf("%s lacks the board: %v, %v", m.Name, err, m.Died())
			}
		}
	})
}

func TestALoneNodeWhoseLogLostCommittedEntriesSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		m := c.WaitLeader()
		for _, name := range []string{"a", "b", "c"} {
			mustPropose(t, m.Node, create(name))
		}
		c.Crash(0)
		if _, err := m.Disk.CutTail(2); err != nil {
			t.Fatal(err)
		}
		c.Restart(0)
		c.Eventually("the node stops", func() bool { return errors.Is(m.Died(), node.ErrLostWrites) })
	})
}
