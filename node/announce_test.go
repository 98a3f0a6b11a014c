package node_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// rareCommits is how late raft itself tells followers of a commit in these tests.
const rareCommits = time.Second

// announcements notes what leaders send beside raft to say how far the log is committed.
type announcements struct {
	mu    sync.Mutex
	look  func(from int, to raft.ServerID, req *raft.AppendEntriesRequest) // at each; nil: at none
	count int
	out   map[raft.ServerID]int
	most  int // on their way to one peer at a time
}

func (a *announcements) wrap(i int, tr node.Transport) node.Transport {
	return overheard{Transport: tr, a: a, from: i}
}

func (a *announcements) sent() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count
}

func (a *announcements) lookAt(look func(from int, to raft.ServerID, req *raft.AppendEntriesRequest)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.look = look
}

// add notes that an announcement begins, or ends for -1.
func (a *announcements) add(to raft.ServerID, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.out == nil {
		a.out = map[raft.ServerID]int{}
	}
	a.out[to] += n
	a.count += max(n, 0)
	a.most = max(a.most, a.out[to])
}

type overheard struct {
	node.Transport
	a    *announcements
	from int
}

func (o overheard) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if req.Term == 0 || len(req.Entries) > 0 || req.PrevLogTerm != req.Term || req.PrevLogEntry != req.LeaderCommitIndex { // a ping, or raft's own
		return o.Transport.AppendEntries(id, to, req, resp)
	}
	o.a.add(id, 1)
	defer o.a.add(id, -1)
	o.a.mu.Lock()
	look := o.a.look
	o.a.mu.Unlock()
	if look != nil {
		look(o.from, id, req)
	}
	return o.Transport.AppendEntries(id, to, req, resp)
}

// startRare starts a cluster whose raft is late to tell of a commit, and waits until it is quiet.
func startRare(t *testing.T, a *announcements) *nodetest.Cluster {
	t.Helper()
	c := nodetest.Start(t, nodetest.Options{Hop: time.Millisecond, Wrap: a.wrap,
		Configure: func(_ int, cfg *node.Config) { cfg.Timing.Commit = rareCommits }})
	c.WaitLeader()
	time.Sleep(10 * time.Second) // records and feature level are written, and pipelines in use
	mustPropose(t, c.WaitLeader().Node, create("first"))
	time.Sleep(time.Second) // and the tick that it brings
	c.WaitSame()
	return c
}

// lateness is how long after a write's answer the slowest of some nodes applied it.
func lateness(t *testing.T, leader *node.Node, others ...*nodetest.Member) time.Duration {
	t.Helper()
	index, began := leader.View().Applied(), time.Now()
	for _, m := range others {
		if _, err := m.Node.Read(context.Background(), node.Consistency{Kind: node.AtLeast, Rev: index}); err != nil {
			t.Fatalf("%s: %v", m.Name, err)
		}
	}
	return time.Since(began)
}

func TestEveryNodeHearsAtOnceOfACommitThatNoOtherEntryFollows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRare(t, &announcements{})
		c.Join(true)
		time.Sleep(5 * time.Second)
		leader := c.WaitLeader()
		for i := range 20 {
			mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
			if late := lateness(t, leader.Node, c.Members...); late > 4*time.Millisecond {
				t.Errorf("write %d was applied everywhere %v after its answer", i, late)
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func TestNoCommitIsAnnouncedWhileTheNextEntryTellsOfIt(t *testing.T) {
	t.Parallel()
	for _, writers := range []int{1, 16} {
		synctest.Test(t, func(t *testing.T) {
			a := &announcements{}
			c := startRare(t, a)
			leader, before := c.WaitLeader(), a.sent()
			var writing sync.WaitGroup
			for w := range writers {
				writing.Go(func() {
					for i := range 400 / writers {
						if _, err := propose(leader.Node, create(fmt.Sprint("b", w, "-", i)), 5*time.Second); err != nil {
							t.Error(err)
						}
					}
				})
			}
			writing.Wait()
			if n := a.sent() - before; n != 0 {
				t.Errorf("%d announcements while %d writers wrote without a pause", n, writers)
			}
			if late := lateness(t, leader.Node, c.Members...); late > 4*time.Millisecond {
				t.Errorf("%d writers: the last write was applied everywhere %v after its answer", writers, late)
			}
			if n := a.sent() - before; n != 2 {
				t.Errorf("%d writers: %d announcements after the last write, expected one to each follower", writers, n)
			}
		})
	}
}

func TestAFollowerWithASlowDiskHearsOfACommitWhenItHasTheEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startRare(t, &announcements{})
		leader := c.WaitLeader()
		slow := c.Members[(leader.Index+1)%3]
		for i := range 20 {
			slow.Disk.Stall(30 * time.Millisecond)
			mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
			if late := lateness(t, leader.Node, slow); late > 40*time.Millisecond {
				t.Errorf("write %d was applied %v after its answer, by a disk that stood still for 30 ms", i, late)
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func TestACommitIsAnnouncedWhenThePeerHasAnsweredTheOneBefore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &announcements{}
		c := startRare(t, a)
		leader := c.WaitLeader()
		a.lookAt(func(int, raft.ServerID, *raft.AppendEntriesRequest) { time.Sleep(20 * time.Millisecond) })
		mustPropose(t, leader.Node, create("a"))
		time.Sleep(5 * time.Millisecond)
		mustPropose(t, leader.Node, create("b"))
		if late := lateness(t, leader.Node, c.Members...); late > 50*time.Millisecond {
			t.Errorf("the second write was applied %v after its answer", late)
		}
	})
}

func TestAPeerThatHangsDelaysNoAnnouncementToTheOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &announcements{}
		c := startRare(t, a)
		leader := c.WaitLeader()
		hangs, hears := c.Members[(leader.Index+1)%3], c.Members[(leader.Index+2)%3]
		a.lookAt(func(_ int, to raft.ServerID, _ *raft.AppendEntriesRequest) {
			if to == raft.ServerID(hangs.ID) {
				c.Cut(hangs.Index, leader.Index, true)
			}
		})
		for i := range 100 {
			mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
			if late := lateness(t, leader.Node, hears); late > 4*time.Millisecond {
				t.Errorf("write %d was applied %v after its answer", i, late)
			}
			time.Sleep(20 * time.Millisecond)
		}
		a.mu.Lock()
		if out := a.out[raft.ServerID(hangs.ID)]; out != 1 || a.most != 1 {
			t.Errorf("%d announcements are on their way to the node that hangs, %d were at once; expected 1", out, a.most)
		}
		a.mu.Unlock()
		a.lookAt(nil)
		c.Heal()
		c.WaitSame()
	})
}

func TestAnAnnouncementIsOfItsLeadersTermWhateverBecomesOfTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &announcements{}
		c := startRare(t, a)
		before := a.sent()
		a.lookAt(func(from int, _ raft.ServerID, req *raft.AppendEntriesRequest) {
			var l raft.Log
			if err := c.Members[from].Node.Log(req.PrevLogEntry, &l); err != nil || l.Term != req.Term {
				t.Errorf("entry %d was announced in term %d; it is of term %d, error %v", req.PrevLogEntry, req.Term, l.Term, err)
			}
		})
		for i := range 24 {
			leader := c.WaitLeader()
			mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
			time.Sleep(time.Duration(i%6) * 300 * time.Microsecond) // an announcement is due after 1 ms
			if i%2 == 0 {
				leader.Node.StepDown(context.Background(), "") // it may fail: then this one leads on
				continue
			}
			c.Isolate(leader.Index)
			mustPropose(t, c.WaitLeader(leader.Index).Node, create(fmt.Sprint("newer", i)))
			c.Heal()
		}
		c.WaitSame()
		if a.sent() == before {
			t.Error("nothing was announced")
		}
		a.lookAt(nil)
	})
}
