package workload

import (
	"context"
	"fmt"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

const stepsPerJob = 4

// These are the ways in which an attempt ends early. A worker takes them in turn, and completes an item between two of them.
const (
	byFallingSilent = iota
	byForgettingAStep
	byCancelling
	byFailing
	earlyEndings
)

// stepWorker is a worker of the workload "steps".
// No two runs of a step give the same value, so a value tells which run made it.
type stepWorker struct {
	*claimant
	run      *stepsRun
	attempts int
}

func stepName(i int) string { return fmt.Sprintf("step-%d", i) }

// attempt claims an item, if it can, and runs some or all of its steps.
func (w *stepWorker) attempt(ctx context.Context) {
	lease := w.claim(ctx, items)
	if lease == nil {
		return
	}
	defer lease.LetGo()
	// Store a step in the name of the item's earlier holder, as if that had only been paused. The board must refuse it.
	earlier, _ := w.run.holders.Swap(lease.Key(), attemptHolder{w.loop, lease.For()})
	if h, found := earlier.(attemptHolder); found && h.ref.Generation < lease.Generation() {
		w.store(ctx, h, &boardpb.StepValue{Name: stepName(w.dice.IntN(stepsPerJob)), Value: []byte(`"too late"`)})
	}
	turn := w.attempts
	w.attempts++
	if turn%2 == 1 {
		w.complete(ctx, lease)
		return
	}
	someSteps := 1 + w.dice.IntN(stepsPerJob-1) // at least one, and never all
	if values := w.runSteps(ctx, lease, someSteps); values != nil {
		w.endEarly(ctx, lease, turn/2%earlyEndings)
	}
}

// runSteps returns the values of the first steps of the job, or nil if one of them fails.
func (w *stepWorker) runSteps(ctx context.Context, lease *client.Lease, count int) (values []string) {
	for i := range count {
		value, err := w.step(ctx, lease, stepName(i))
		if err != nil {
			return nil
		}
		values = append(values, value)
		w.pause(ctx)
	}
	return values
}

func (w *stepWorker) step(ctx context.Context, lease *client.Lease, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, shortly(w.dice))
	defer cancel()
	return w.env.step(ctx, w.name, lease, name, func(callID string) (string, error) { return fmt.Sprintf("%q", callID), nil })
}

// step records one call of a step: what it made if it ran, and what it returned.
func (e Env) step(ctx context.Context, worker string, lease *client.Lease, name string, run func(callID string) (string, error)) (string, error) {
	rec := e.Log.Begin(history.Op{Client: worker, Loop: lease.Loop().ID(), Kind: terms.Step, Board: e.Board, Key: lease.Key(),
		Args: history.Args{Generation: lease.Generation(), Place: name}})
	made := ""
	got, err := lease.Step(ctx, name, func(context.Context) (_ []byte, err error) {
		made, err = run(rec.CallID())
		return []byte(made), err
	})
	e.Log.End(rec, func(op *history.Op) {
		op.Args.Value = made
		if err != nil { // even after a refusal, an earlier try may have stored it
			op.Outcome, op.Result.Error = history.Info, err.Error()
			return
		}
		op.Outcome, op.Result.Answer, op.Result.Value = history.OK, "ok", string(got)
	})
	return string(got), err
}

// complete runs the whole job, whose result is the list of its steps' values.
func (w *stepWorker) complete(ctx context.Context, lease *client.Lease) {
	values := w.runSteps(ctx, lease, stepsPerJob)
	if values == nil {
		return
	}
	result := "[" + strings.Join(values, ",") + "]"
	w.send(ctx, history.Complete, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
		return lease.Complete(ctx, []byte(result), "")
	})
	if earlier := lease.Previous(); len(earlier) > 0 && earlier[0].EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED {
		w.run.takeovers.Add(1)
	}
}

func (w *stepWorker) endEarly(ctx context.Context, lease *client.Lease, how int) {
	switch how {
	case byFallingSilent:
		// Only the items with this prefix may be abandoned. Any other item is failed below.
		if strings.HasPrefix(lease.Key(), silentItemPrefix) {
			return
		}
	case byCancelling:
		w.send(ctx, history.Cancel, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
			const withDependents = false
			return w.run.planner.Do(ctx, cancelOf(&boardpb.Selection{Keys: []string{lease.Key()}}, withDependents))
		})
		return
	case byForgettingAStep: // a step that is stored without a value is forgotten
		w.store(ctx, attemptHolder{w.loop, lease.For()}, &boardpb.StepValue{Name: stepName(0)})
	case byFailing:
	}
	w.send(ctx, history.Fail, lease.For(), func(ctx context.Context) (*boardpb.Result, error) {
		return lease.Fail(ctx, "it is this attempt's turn", 0)
	})
}

func (w *stepWorker) store(ctx context.Context, h attemptHolder, step *boardpb.StepValue) {
	op := &boardpb.StoreSteps{Key: h.ref.Key, Generation: h.ref.Generation, Steps: []*boardpb.StepValue{step}}
	w.sendAs(ctx, terms.StoreSteps, h, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}})
}
