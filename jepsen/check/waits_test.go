//go:build medium || long

package check_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

const (
	waitParent    = "parents/a"
	waitChild     = "children/a"
	waitTimeoutMs = 5000
)

// waitRun is the history of a parent that waits for one child.
type waitRun struct {
	t           *testing.T
	trace       *traceOf
	ops         []history.Op
	generations map[string]uint64
}

func (r *waitRun) accept(c *boardpb.Command) *waitRun {
	r.trace.do("w", 0, c, ok(0, 0))
	return r
}

func (r *waitRun) at(ms int64) *waitRun {
	r.trace.at(ms)
	return r
}

func (r *waitRun) grant(key string) *waitRun {
	r.generations[key]++
	r.trace.claim("w", 0, key, r.generations[key], 60_000, 0)
	return r
}

func (r *waitRun) wait(generation uint64, answer string) *waitRun {
	op := &boardpb.WaitFor{Key: waitParent, Generation: generation, Name: "all", Items: []string{"children/*"}, TimeoutMs: proto.Int64(waitTimeoutMs)}
	r.trace.do("w", 0, &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: op}}, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Field: answer})
	return r
}

func (r *waitRun) resume() *waitRun { return r.grant(waitParent).wait(2, leaseinfo.FieldOver) }

func (r *waitRun) complete(result string) *waitRun {
	r.grant(waitChild)
	r.trace.complete("w", 0, waitChild, r.generations[waitChild], result, ok(0, 0))
	return r
}

func (r *waitRun) park() *waitRun {
	return r.grant(waitChild).accept(&boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: waitChild, Generation: 1, Park: true}}})
}

func (r *waitRun) retry() *waitRun {
	ended := []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE, boardpb.ItemStatus_ITEM_STATUS_PARKED}
	op := &boardpb.RetryItems{Items: &boardpb.Selection{Keys: []string{waitChild}, Statuses: ended}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: op}})
}

// findNothing asks for a parent in vain, ten times a second.
func (r *waitRun) findNothing(times int) *waitRun {
	for range times {
		claim := &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: terms.Parents}}}
		r.trace.at(r.trace.t+100).do("w", 0, claim, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT})
	}
	return r
}

func (r *waitRun) read(failed bool, rows ...terms.WaitRow) *waitRun {
	text, err := json.Marshal(terms.WaitAnswer{Rows: rows, Failed: failed})
	if err != nil {
		r.t.Fatal(err)
	}
	r.ops = append(r.ops, history.Op{ID: uint64(len(r.ops) + 1), Kind: terms.ReadWait, Key: waitParent, Outcome: history.OK,
		Args: history.Args{Generation: 2, Place: "all"}, Result: history.Result{Value: string(text)}})
	return r
}

func TestAParentWakesInTimeAndGetsWhatItsChildrenCameTo(t *testing.T) {
	with := func(result string) terms.WaitRow {
		return terms.WaitRow{Key: waitChild, Status: terms.Done, Result: result, By: "w"}
	}
	parked, late := terms.WaitRow{Key: waitChild, Status: terms.Parked}, terms.WaitRow{Key: waitChild, Status: terms.TimedOut}
	for _, c := range []struct {
		name, want string
		goOn       func(*waitRun)
	}{
		{"a done child", "", func(r *waitRun) { r.findNothing(30).complete("1").resume().read(false, with("1")) }},
		{"a timeout", "", func(r *waitRun) { r.at(waitTimeoutMs).resume().complete("1").read(true, late) }},
		{"a retry after the wait", "", func(r *waitRun) { r.park().resume().read(true, parked).retry().complete("2").read(true, parked) }},
		{"a result that is sent back before the job has read it", "", func(r *waitRun) {
			r.complete("1").retry().grant(waitParent).wait(2, leaseinfo.FieldSuspended).complete("2").grant(waitParent).wait(3, leaseinfo.FieldOver)
		}},
		{"the job goes on with that result", "X3", func(r *waitRun) { r.complete("1").retry().resume() }},
		{"it gets that result after a new one", "X4", func(r *waitRun) { r.complete("1").retry().complete("2").resume().read(false, with("1")) }},
		{"a wake-up a few entries later", "", func(r *waitRun) { r.complete("1").findNothing(3).resume() }},
		{"no wake-up by a parked child", "X1", func(r *waitRun) { r.park().findNothing(30) }},
		{"no wake-up by the timeout", "X1", func(r *waitRun) { r.at(waitTimeoutMs).findNothing(30) }},
		{"a wait of a job that is suspended", "X2", func(r *waitRun) { r.wait(1, leaseinfo.FieldSuspended) }},
		{"a wait of an earlier holder", "X2", func(r *waitRun) { r.complete("1").resume().wait(1, leaseinfo.FieldOver) }},
		{"a grant during the wait", "X3", func(r *waitRun) { r.at(waitTimeoutMs - 1).resume() }},
		{"an answer during the wait", "X4", func(r *waitRun) { r.read(true, late) }},
		{"another result", "X4", func(r *waitRun) { r.complete("1").resume().read(false, with("7")) }},
		{"a result from after the wait", "X4", func(r *waitRun) { r.complete("1").resume().retry().complete("2").read(false, with("2")) }},
		{"a child is left out", "X4", func(r *waitRun) { r.complete("1").resume().read(false) }},
		{"a parked child without a failure", "X4", func(r *waitRun) { r.park().resume().read(false, parked) }},
		{"a failure without a cause", "X4", func(r *waitRun) { r.complete("1").resume().read(true, with("1")) }},
		{"the answer changes", "X5", func(r *waitRun) { r.park().resume().read(true, parked).retry().complete("2").read(false, with("2")) }},
		{"it waits again", "X5", func(r *waitRun) { r.complete("1").resume().retry().wait(2, leaseinfo.FieldSuspended) }},
		{"a done child runs again", "X6", func(r *waitRun) { r.complete("1").resume().grant(waitChild) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &waitRun{t: t, trace: newTrace().lead(2).open("w", 1), generations: map[string]uint64{}}
			post := &boardpb.Enqueue{Items: []*boardpb.Item{{Key: waitParent}, {Key: waitChild}}}
			c.goOn(r.accept(&boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}}).grant(waitParent).wait(1, leaseinfo.FieldSuspended))
			h := &history.History{Run: history.Run{Board: theBoard, Workload: "waits"}, Ops: r.ops, Applied: r.trace.records}
			isOfOthers := func(f check.Finding) bool { return !strings.HasPrefix(f.Checker, "X") }
			fires(t, c.want, slices.DeleteFunc(check.Whole(h).Findings, isOfOthers))
		})
	}
}

func TestARepeatedWaitMustSayAgainThatTheJobIsSuspended(t *testing.T) {
	for field, want := range map[string]string{leaseinfo.FieldSuspended: "", leaseinfo.FieldOver: "S2"} {
		trace, wait := newTrace().lead(2), &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: &boardpb.WaitFor{Key: waitParent}}}
		trace.do("w", 1, wait, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Field: leaseinfo.FieldSuspended})
		trace.do("w", 1, wait, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Field: field, Replayed: true})
		fires(t, want, check.Answers(nil, trace.agreed(t)))
	}
}
