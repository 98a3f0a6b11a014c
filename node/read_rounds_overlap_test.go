package node_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// laterRoundPasses holds back the answers to a first round of reads, replaces the leader behind its back, and begins a
// second round there after a newer write. Then the answers arrive, and may pass only the first round.
func laterRoundPasses(t *testing.T) (passed bool) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Hop: 5 * time.Millisecond, Configure: func(i int, c *node.Config) {
			d := []time.Duration{5 * time.Second, 100 * time.Millisecond, 300 * time.Millisecond}[i]
			c.Timing = node.Timing{Heartbeat: d, Election: d, Lease: d, Commit: 10 * time.Millisecond}
		}})
		old := c.Members[0]
		c.Eventually("the patient node leads", func() bool {
			leader := c.Leader()
			if leader != nil && leader != old {
				_ = leader.Node.StepDown(context.Background(), old.Name) // the next look tries again
			}
			return leader == old
		})
		time.Sleep(5 * time.Second) // it has measured its links
		read := func() <-chan error {
			done := make(chan error, 1)
			go func() {
				_, err := old.Node.FenceIndex(context.Background())
				done <- err
			}()
			return done
		}
		if err := <-read(); err != nil {
			t.Fatal(err)
		}
		c.Cut(1, 0, true)
		c.Cut(2, 0, true)
		first := read()
		time.Sleep(30 * time.Millisecond)
		c.Isolate(0)
		next := c.WaitLeader(0)
		mustPropose(t, next.Node, create("newer"))
		second := read()
		time.Sleep(30 * time.Millisecond)
		c.Cut(3-next.Index, 0, false)
		if err := <-first; err != nil {
			t.Logf("the first round did not pass: %v", err)
		}
		passed = <-second == nil
	})
	return passed
}

func TestAnAnswerPassesNoRoundThatBeganAfterItsRequest(t *testing.T) {
	t.Parallel()
	for range 3 {
		if laterRoundPasses(t) {
			t.Fatal("a deposed leader answered a read that began after a newer write")
		}
	}
}
