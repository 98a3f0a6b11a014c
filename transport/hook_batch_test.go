package transport_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func workBatch(loop string, n int, step func(i int) *boardpb.WorkStep) *boardpb.Command {
	batch := &boardpb.WorkBatch{}
	for i := range n {
		batch.Steps = append(batch.Steps, step(i))
		batch.Steps[i].Loop = loop
	}
	return &boardpb.Command{Board: "default", Op: &boardpb.Command_WorkBatch{WorkBatch: batch}}
}

// A hook that knows only the operation complete must see, and be able to reject, each completion of a batch.
func TestHooksSeeEachStepOfABatchAsACommandOfItsOwn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var asked, told heard
		var slow atomic.Bool
		c := clustertest.Start(t, hooked(transport.Hooks{StepsAtOnce: 4,
			BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) {
				if asked.add(e); slow.Load() {
					time.Sleep(900 * time.Millisecond)
				}
				if e.Operation == "complete" && slices.Contains(e.Texts, transport.Text{At: "result", Text: "hunter2"}) {
					return "this looks like a password", nil
				}
				return "", nil
			},
			AfterRead: func(_ context.Context, e *transport.Exchange) error { told.add(e); return nil }}))
		c.Eventually("level 3", func() bool { return c.Members[c.Leader()].Server.Node().View().Cluster().Level >= 3 })
		const items = 20
		w := as(t, c, "w1", c.Follower())
		for i := range items {
			w.ok(set(fmt.Sprint("claims/i", i), `"input"`))
		}
		loop := w.openLoop()
		asked.take()
		grants := w.ok(workBatch(loop, items+1, func(int) *boardpb.WorkStep {
			return &boardpb.WorkStep{Op: &boardpb.WorkStep_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}
		})).Results
		reads := told.take()
		if n := len(asked.take()); n > 0 || len(reads) != items {
			t.Fatalf("claims of %d items were asked about %d times, and told %d times", items, n, len(reads))
		}
		for _, grant := range grants[:items] {
			if !slices.ContainsFunc(reads, func(e *transport.Exchange) bool {
				return e.Operation == "claim_next" && e.Loop == loop && proto.Equal(e.Message, grant)
			}) {
				t.Errorf("the hook was not told of %v", grant)
			}
		}

		finish := func(last string) *boardpb.Command {
			return workBatch(loop, items, func(i int) *boardpb.WorkStep {
				o := &boardpb.Complete{Key: grants[i].Key, Generation: 1, Result: []byte(`"fine"`)}
				if i == items-1 {
					o.Result = []byte(last)
				}
				return &boardpb.WorkStep{Op: &boardpb.WorkStep_Complete{Complete: o}}
			})
		}
		if r := w.refused(finish(`"hunter2"`)); r.Field != "hook" || r.Message != "this looks like a password" {
			t.Errorf("a batch with a password: %v", r)
		}
		slow.Store(true)
		if r := w.refused(finish(`"fine"`)); r.Field != "hook" || !strings.Contains(r.Message, "send fewer") {
			t.Errorf("a batch that the hook did not see to its end: %v", r)
		}
		slow.Store(false)
		asked.take()
		for i, r := range w.ok(finish(`"fine"`)).Results {
			if r.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Errorf("step %d: %v; the rejected batches must have left the lease alone", i, r)
			}
		}
		if n := len(asked.take()); n != items {
			t.Errorf("the hook was asked about %d of %d completions", n, items)
		}
	})
}

// Calls that a hook saw side by side before they shared a batch must not queue up for it now.
func TestASlowHookSeesAllStepsOfABatchAtOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const items, hookTakes = 100, 300 * time.Millisecond
		var slow atomic.Bool
		var asked, told atomic.Int32
		see := func(seen *atomic.Int32) {
			if slow.Load() {
				time.Sleep(hookTakes)
				seen.Add(1)
			}
		}
		c := clustertest.Start(t, hooked(transport.Hooks{
			BeforeWrite: func(context.Context, *transport.Exchange) (string, error) { see(&asked); return "", nil },
			AfterRead:   func(context.Context, *transport.Exchange) error { see(&told); return nil }}))
		c.Eventually("level 3", func() bool { return c.Members[c.Leader()].Server.Node().View().Cluster().Level >= 3 })
		w := as(t, c, "w1", c.Leader())
		for i := range items {
			w.ok(set(fmt.Sprint("claims/i", i), `"input"`))
		}
		loop, began := w.openLoop(), time.Now()
		slow.Store(true)
		grants := w.ok(workBatch(loop, items, func(int) *boardpb.WorkStep {
			return &boardpb.WorkStep{Op: &boardpb.WorkStep_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}
		})).Results
		if told.Load() != items {
			t.Errorf("the hook was told of %d of %d items", told.Load(), items)
		}
		w.ok(workBatch(loop, items, func(i int) *boardpb.WorkStep {
			return &boardpb.WorkStep{Op: &boardpb.WorkStep_Complete{Complete: &boardpb.Complete{Key: grants[i].Key, Generation: 1}}}
		}))
		if took := time.Since(began); asked.Load() != items || took > 3*hookTakes {
			t.Errorf("the hook was asked about %d of %d items, and both batches took %v", asked.Load(), items, took)
		}
	})
}
