//go:build compat

package compat

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

func TestARollingUpgradeUnderLoadLosesNothing(t *testing.T) {
	t.Parallel()
	// With a short log, a node that was away catches up from a snapshot of the other binary.
	c := newCluster(t, 3, "--snapshot-threshold=32", "--trailing-logs=8", "--snapshot-interval=200ms")
	c.web = reserveAddrs(t, 3)
	for i := range c.nodes {
		c.spawn(i, oldBinary)
	}
	c.awaitHealthy()
	l := startLoad(c)
	workers := startReleasedWorkers(c)
	// Each node is away for some writes and then leads for some, so each binary follows the other.
	roll := func(i int, binary string, flags ...string) {
		t.Helper()
		workers.post()
		c.nodes[i].Stop(patience)
		l.awaitProgress()
		workers.awaitResults()
		workers.post()
		c.restart(i, binary, flags...)
		c.makeLeader(i)
		l.awaitProgress()
		workers.awaitResults()
	}

	for i := range c.nodes {
		roll(i, newBinary, holdAt(oldLevel()))
	}
	c.awaitLevel(oldLevel(), "n0", "n1", "n2")
	c.wantNewOperationsRefused("without --max-feature-level")

	for i := range c.nodes {
		roll(i, oldBinary)
	}

	roll(0, newBinary)
	roll(1, newBinary)
	c.awaitLevel(oldLevel(), "n2")
	c.nodes[2].Kill()
	roll(2, newBinary)
	c.awaitLevel(fsm.MaxLevel)
	c.useNewOperations()

	c.oldBinaryStops(0)
	roll(0, newBinary)

	l.stop()
	l.verify()
	workers.verify()
	c.awaitHealthy()
	c.awaitSameState()
}

func (c *cluster) makeLeader(i int) {
	c.t.Helper()
	name := c.nodes[i].Name
	c.await(name+" leads", func() bool {
		if _, err := c.try(newBinary, "node step-down --to "+name); err != nil {
			c.t.Log(err) // it may lead already, or still be catching up
		}
		return c.status().Leader.Name == name
	})
}

func (c *cluster) awaitSameState() {
	c.t.Helper()
	c.await("all nodes have the same digest", func() bool {
		digests := map[string]bool{}
		for _, n := range c.status().Nodes {
			digests[n.Digest] = true
		}
		return len(digests) == 1 && !digests[""]
	})
}

// load is workers that each post, claim and complete numbered jobs, and append each number to a key.
// Every call must succeed.
type load struct {
	c     *cluster
	board *client.Board
	jobs  [3]atomic.Int64 // how many each worker has finished
	stop  func()
}

func startLoad(c *cluster) *load {
	l := &load{c: c, board: c.board()}
	running, cancel := context.WithCancel(c.t.Context())
	var workers sync.WaitGroup
	l.stop = func() { cancel(); workers.Wait() }
	c.t.Cleanup(l.stop)
	for w := range l.jobs {
		loop, err := l.board.OpenLoop(c.t.Context(), client.LoopOptions{TTL: time.Hour})
		must(c.t, err)
		workers.Go(func() {
			for pace := time.Tick(20 * time.Millisecond); running.Err() == nil; <-pace {
				if err := doJob(c.t.Context(), loop, w, l.jobs[w].Load()+1); err != nil {
					c.t.Errorf("worker %d: %v", w, err)
					return
				}
				l.jobs[w].Add(1)
			}
		})
	}
	return l
}

func doJob(ctx context.Context, loop *client.Loop, worker int, job int64) error {
	key, value := fmt.Sprintf("claims/w%d-%d", worker, job), strconv.AppendInt(nil, job, 10)
	if err := succeeded(loop.Set(ctx, key, value, client.SetOptions{})); err != nil {
		return err
	}
	pattern := fmt.Sprintf("claims/w%d-*", worker)
	lease, r, err := loop.ClaimNext(ctx, pattern, client.ClaimOptions{Duration: 5 * time.Minute})
	if lease == nil || lease.Key() != key {
		return errors.Join(fmt.Errorf("the claim of %s gives %v", key, r), err)
	}
	appended := succeeded(loop.Append(ctx, fmt.Sprint("facts/w", worker), value, client.AppendOptions{}))
	_, r, err = lease.CompleteAndClaimNext(ctx, client.Done{Result: value}, pattern, client.NextOptions{})
	return errors.Join(appended, succeeded(r, err))
}

func succeeded(r *boardpb.Result, err error) error {
	if err == nil && r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return fmt.Errorf("unexpected result %v", r)
	}
	return err
}

func (l *load) awaitProgress() {
	l.c.t.Helper()
	goal := l.jobs[0].Load() + 20
	l.c.await("the workers finish more jobs", func() bool {
		if l.c.t.Failed() {
			l.c.t.FailNow()
		}
		return l.jobs[0].Load() >= goal
	})
}

// verify checks that every acknowledged job is done, and that its number is stored once and in order.
func (l *load) verify() {
	t := l.c.t
	for w := range l.jobs {
		jobs := uint64(l.jobs[w].Load())
		queue, _, err := l.board.Queue(t.Context(), fmt.Sprintf("claims/w%d-*", w), client.ReadOptions{})
		must(t, err)
		if queue.GetCounts().GetDone() != jobs {
			t.Errorf("worker %d finished %d jobs, and the board counts %v", w, jobs, queue.GetCounts())
		}
		stored := uint64(0)
		for before, more := uint64(0), true; more; {
			page, _, err := l.board.History(t.Context(), fmt.Sprint("facts/w", w), 500, before, client.ReadOptions{})
			must(t, err)
			for _, entry := range page.Entries {
				if string(entry.Value) != fmt.Sprint(entry.Version) {
					t.Fatalf("append %d of worker %d holds %s", entry.Version, w, entry.Value)
				}
				if stored++; before == 0 || entry.Version < before {
					before = entry.Version
				}
			}
			more = page.HasMore
		}
		if stored != jobs {
			t.Errorf("worker %d made %d appends, and %d are stored", w, jobs, stored)
		}
	}
}
