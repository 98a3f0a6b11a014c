package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/node/nodetest"
)

// asked notes what one asker hears.
type asked struct {
	result *boardpb.Result
	err    error
	times  int
	woken  chan struct{}
}

func (a *asked) Answer(r *boardpb.Result, err error) { a.result, a.err, a.times = r, err, a.times+1 }
func (a *asked) Wake()                               { a.woken <- struct{}{} }

func TestCommandsThatAreEnqueuedTogetherShareAnEntryAndEachAskerIsToldOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		n := c.WaitLeader().Node
		time.Sleep(time.Minute) // the leader's own writes are done
		before := n.View().Applied()
		all := make([]*asked, 20)
		for i := range all {
			all[i] = &asked{woken: make(chan struct{}, 1)}
			if _, r, err := n.Enqueue(create(fmt.Sprintf("b%d", i)), time.Now().Add(time.Second), all[i]); r != nil || err != nil {
				t.Fatal(r, err)
			}
		}
		n.Kick()
		for i, a := range all {
			<-a.woken
			if a.times != 1 || a.err != nil || a.result.GetCode() != boardpb.Code_CODE_UNSPECIFIED {
				t.Errorf("command %d was answered %d times, last with %v, %v", i, a.times, a.result, a.err)
			}
		}
		if took := n.View().Applied() - before; took > 2 { // one, and perhaps a tick
			t.Errorf("they took %d entries", took)
		}
		if _, r, err := n.Enqueue(&boardpb.Command{Actor: operator}, time.Now().Add(time.Second), nil); r == nil || err != nil {
			t.Errorf("a command without an operation is answered %v, %v: expected a refusal at once", r, err)
		}
	})
}

func TestACommandThatIsGivenUpBeforeItIsProposedNeverRunsAndLaterItsOutcomeIsUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		time.Sleep(time.Minute)
		var not *node.NotDone
		var unknown *node.Unknown

		waiting := &asked{woken: make(chan struct{}, 1)}
		queued, _, err := leader.Node.Enqueue(create("never"), time.Now().Add(time.Second), waiting)
		if err != nil {
			t.Fatal(err)
		}
		if err := queued.GiveUp(errors.New("gone")); !errors.As(err, &not) {
			t.Errorf("given up before it was proposed, it is answered %v", err)
		}
		leader.Node.Kick()

		c.Isolate(leader.Index)
		proposed := &asked{woken: make(chan struct{}, 1)}
		if queued, _, err = leader.Node.Enqueue(create("perhaps"), time.Now().Add(time.Second), proposed); err != nil {
			t.Fatal(err)
		}
		leader.Node.Kick()
		time.Sleep(10 * time.Millisecond)
		if err := queued.GiveUp(errors.New("gone")); !errors.As(err, &unknown) {
			t.Errorf("given up after it was proposed, it is answered %v", err)
		}
		c.Heal()
		next := c.WaitLeader()
		mustPropose(t, next.Node, create("after"))
		c.WaitSame()
		if waiting.times != 0 || next.Node.View().Board("never") != nil {
			t.Errorf("what was never proposed has run, or was answered %d times", waiting.times)
		}
	})
}

// BenchmarkPropose is what a command costs on its way through one node without a disk, with so
// many commands at a time: checks, encoding, the queue, raft, the state machine and the answer.
func BenchmarkPropose(b *testing.B) {
	for _, together := range []int{1, 64, 256} {
		b.Run(fmt.Sprint(together), func(b *testing.B) {
			c := nodetest.Start(b, nodetest.Options{Nodes: 1})
			n := c.WaitLeader().Node
			value := []byte(`"` + strings.Repeat("x", 254) + `"`)
			askers := make([]*asked, together)
			for i := range askers {
				askers[i] = &asked{woken: make(chan struct{}, 1)}
			}
			b.ReportAllocs()
			b.ResetTimer()
			for done := 0; done < b.N; done += together {
				for i, a := range askers {
					set := &boardpb.Command{Board: "default", Actor: operator, Op: &boardpb.Command_Set{Set: &boardpb.Set{
						Key: fmt.Sprintf("results/op/%d", i), Value: value, Overwrite: true}}}
					if _, r, err := n.Enqueue(set, time.Now().Add(time.Minute), a); r != nil || err != nil {
						b.Fatal(r, err)
					}
				}
				n.Kick()
				for _, a := range askers {
					if <-a.woken; a.err != nil || a.result.Outcome != boardpb.Outcome_OUTCOME_OK {
						b.Fatal(a.result, a.err)
					}
				}
			}
		})
	}
}
