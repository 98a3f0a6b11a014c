//go:build medium || long

package check_test

import (
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

const stepItem = "claims/a"

// stepRun is the history of one item whose job has one step.
type stepRun struct {
	trace *traceOf
	ops   []history.Op
}

func (r *stepRun) accept(c *boardpb.Command) *stepRun {
	r.trace.do("w", 0, c, ok(0, 0))
	return r
}

func (r *stepRun) store(generation uint64, value string) *stepRun {
	op := &boardpb.StoreSteps{Key: stepItem, Generation: generation, Steps: []*boardpb.StepValue{{Name: "ask", Value: []byte(value)}}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}})
}

func (r *stepRun) complete(generation uint64, result string) *stepRun {
	r.trace.complete("w", 0, stepItem, generation, result, ok(0, 0))
	return r
}

func (r *stepRun) cancelAndRetry(forget bool) *stepRun {
	keys := []string{stepItem}
	r.accept(&boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: &boardpb.CancelItems{Items: &boardpb.Selection{Keys: keys}}}})
	cancelled := &boardpb.Selection{Keys: keys, Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_CANCELLED}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: &boardpb.RetryItems{Items: cancelled, ForgetSteps: forget}}})
}

func (r *stepRun) expire() *stepRun {
	r.trace.at(60_000)
	return r
}

// resume begins the second attempt, in which the step returns got. made is empty if its function does not run.
func (r *stepRun) resume(made, got string) *stepRun {
	r.expire().trace.claim("w", 0, stepItem, 2, 1000, 4)
	r.ops = append(r.ops, history.Op{ID: 2, Kind: terms.Step, Key: stepItem, Outcome: history.OK,
		Args: history.Args{Generation: 2, Place: "ask", Value: made}, Result: history.Result{Value: got}})
	return r
}

func TestAJobGetsExactlyTheStepsThatItsItemHas(t *testing.T) {
	for _, c := range []struct {
		name, want string
		goOn       func(*stepRun)
	}{
		{"a resumed job", "", func(r *stepRun) { r.resume("", "1").complete(2, "[1]") }},
		{"a retry that keeps the steps", "", func(r *stepRun) { r.cancelAndRetry(false).resume("", "1") }},
		{"a forgotten step runs again", "", func(r *stepRun) { r.store(1, "").resume("2", "2").store(2, "2").complete(2, "[2]") }},
		{"an unknown outcome", "", func(r *stepRun) { r.store(1, "").resume("2", "").ops[0].Outcome = history.Info }},
		{"a stored step runs again", "J1", func(r *stepRun) { r.resume("2", "2").store(2, "2") }},
		{"another value comes back", "J1", func(r *stepRun) { r.resume("", "7") }},
		{"acknowledged but not stored", "J1", func(r *stepRun) { r.store(1, "").resume("2", "2") }},
		{"stored after the expiry", "J2", func(r *stepRun) { r.expire().store(1, "7") }},
		{"stored after the next grant", "J2", func(r *stepRun) { r.resume("", "1").store(1, "7") }},
		{"a result of other values", "J3", func(r *stepRun) { r.complete(1, "[7]") }},
		{"back after the holder forgot it", "J4", func(r *stepRun) { r.store(1, "").resume("", "1") }},
		{"back after a retry forgot it", "J4", func(r *stepRun) { r.cancelAndRetry(true).resume("", "1") }},
		{"back after the item was done", "J4", func(r *stepRun) { r.complete(1, "[1]").resume("", "1") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &stepRun{trace: newTrace().lead(2).open("w", 1).post(1, stepItem, 2).claim("w", 0, stepItem, 1, 1000, 3)}
			c.goOn(r.store(1, "1"))
			h := &history.History{Run: history.Run{Board: theBoard, Workload: "steps"}, Ops: r.ops, Applied: r.trace.records}
			isOfOthers := func(f check.Finding) bool { return !strings.HasPrefix(f.Checker, "J") }
			fires(t, c.want, slices.DeleteFunc(check.Whole(h).Findings, isOfOthers))
		})
	}
}
