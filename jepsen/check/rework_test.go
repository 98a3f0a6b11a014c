//go:build medium || long

package check_test

import (
	"encoding/json"
	"slices"
	"testing"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// reworkRun is a history of the workload "rework".
type reworkRun struct {
	t           *testing.T
	trace       *traceOf
	ops         []history.Op
	finals      []history.Final
	generations map[string]uint64
}

func (r *reworkRun) accept(c *boardpb.Command, res *boardpb.Result) *reworkRun {
	r.trace.do("w", 0, c, res)
	return r
}

func (r *reworkRun) grantTo(who, key string) *reworkRun {
	r.generations[key]++
	r.trace.claim(who, 0, key, r.generations[key], 60_000, 0)
	return r
}

func (r *reworkRun) grant(key string) *reworkRun { return r.grantTo("w", key) }

// finish grants an item, and completes it.
func (r *reworkRun) finish(who, key, result string) *reworkRun {
	r.grantTo(who, key).trace.complete(who, 0, key, r.generations[key], result, ok(0, 0))
	return r
}

func (r *reworkRun) post(parent string, item *boardpb.Item) *reworkRun {
	post := &boardpb.Enqueue{Items: []*boardpb.Item{item}}
	if parent != "" {
		post.Children, post.Fence = true, &boardpb.LeaseRef{Key: parent, Generation: r.generations[parent]}
	}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: post}}, ok(0, 0))
}

func (r *reworkRun) step(name string) *reworkRun {
	op := &boardpb.StoreSteps{Key: waitParent, Generation: r.generations[waitParent], Steps: []*boardpb.StepValue{{Name: name, Value: []byte("1")}}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}}, ok(0, 0))
}

func (r *reworkRun) wait(answer string) *reworkRun {
	op := &boardpb.WaitFor{Key: waitParent, Generation: r.generations[waitParent], Name: "all", Items: []string{waitChild}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: op}}, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Field: answer})
}

// begin runs a parent up to its wait for one child, which is a question if it has an assignee.
func (r *reworkRun) begin(assignee string) *reworkRun {
	r.post("", &boardpb.Item{Key: waitParent}).grant(waitParent).step(terms.StepBeforeWait)
	return r.post(waitParent, &boardpb.Item{Key: waitChild, Assignee: assignee}).wait(leaseinfo.FieldSuspended)
}

func (r *reworkRun) resume() *reworkRun {
	return r.grant(waitParent).wait(leaseinfo.FieldOver).step(terms.StepAfterWait)
}

// end completes the parent with a result that is made from this result of its child.
func (r *reworkRun) end(by, result string) *reworkRun {
	text, err := json.Marshal(terms.ParentResult{Summary: []terms.WaitRow{{Key: waitChild, Status: terms.Done, Result: result, By: by}}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.trace.complete("w", 0, waitParent, r.generations[waitParent], string(text), ok(0, 0))
	return r.remains(waitParent, boardpb.LeaseState_LEASE_STATE_DONE)
}

func (r *reworkRun) remains(key string, state boardpb.LeaseState) *reworkRun {
	r.finals = append(r.finals, history.Final{Board: theBoard, Lease: &boardpb.Lease{Key: key, Posted: true, State: state}})
	return r
}

func (r *reworkRun) sendBack() *reworkRun {
	items := &boardpb.Selection{Keys: []string{waitChild}, Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: &boardpb.RetryItems{Items: items, Dependents: true}}}, ok(0, 0))
}

func (r *reworkRun) acknowledge(answer string) *reworkRun {
	r.ops = append(r.ops, history.Op{ID: 1, Client: "ann", Kind: terms.Answer, Key: waitChild, Outcome: history.OK, Args: history.Args{Value: answer}})
	return r
}

const treeRoot, treeFork, treeLeaf = "trees/0", "trees/0-a", "trees/0-a-a"

// grow makes a tree whose unfinished leaf is below a done item.
func (r *reworkRun) grow() *reworkRun {
	r.post("", &boardpb.Item{Key: treeRoot}).grant(treeRoot).post(treeRoot, &boardpb.Item{Key: treeFork})
	r.grant(treeFork).post(treeFork, &boardpb.Item{Key: treeLeaf})
	r.trace.complete("w", 0, treeFork, 1, "1", ok(0, 0))
	return r
}

// cancel is a step of the tree's cancel, and the last one if next is empty.
func (r *reworkRun) cancel(next string) *reworkRun {
	op := &boardpb.CancelItems{Items: &boardpb.Selection{Pattern: treeRoot}, Children: true}
	return r.accept(&boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: op}}, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: next})
}

func (r *reworkRun) completeLeaf(res *boardpb.Result) *reworkRun {
	r.trace.complete("w", 0, treeLeaf, 1, "1", res)
	return r
}

func TestAParentIsRedoneFromItsWaitAndACancelStopsAWholeTree(t *testing.T) {
	done := func(r *reworkRun) *reworkRun { return r.begin("").finish("w", waitChild, "1").resume().end("w", "1") }
	redone := func(r *reworkRun) *reworkRun { return done(r).sendBack().finish("w", waitChild, "2").resume() }
	answered := func(r *reworkRun) *reworkRun {
		return r.begin("ann").finish("ann", waitChild, "1").resume().end("ann", "1")
	}
	corrected := func(r *reworkRun) *reworkRun { return answered(r).sendBack().finish("ann", waitChild, "2") }
	lost := func() *boardpb.Result { return refused(boardpb.Code_CODE_NO_LEASE, 1, 1) }
	for _, c := range []struct {
		name, want string
		run        func(*reworkRun)
	}{
		{"a redone parent", "", func(r *reworkRun) { redone(r).end("w", "2") }},
		{"a parent that is redone while it runs", "", func(r *reworkRun) {
			r.begin("").finish("w", waitChild, "1").resume().sendBack().finish("w", waitChild, "2").resume().end("w", "2")
		}},
		{"it uses the old result", "Z1", func(r *reworkRun) { redone(r).end("w", "1") }},
		{"it is never redone", "Z1", func(r *reworkRun) { done(r).sendBack().finish("w", waitChild, "2") }},
		{"its first step runs again", "Z2", func(r *reworkRun) { redone(r).step(terms.StepBeforeWait).end("w", "2") }},
		{"its child runs again", "Z2", func(r *reworkRun) { done(r).grant(waitChild) }},
		{"a corrected answer", "", func(r *reworkRun) { corrected(r).acknowledge("2").resume().end("ann", "2") }},
		{"a worker gets the question", "Z3", func(r *reworkRun) { r.begin("ann").grant(waitChild) }},
		{"a second answer", "Z3", func(r *reworkRun) { answered(r).grantTo("ann", waitChild) }},
		{"a lost answer", "Z3", func(r *reworkRun) { answered(r).acknowledge("2") }},
		{"the job keeps the first answer", "Z4", func(r *reworkRun) { corrected(r).resume().end("ann", "1") }},
		{"the job never hears of the correction", "Z4", func(r *reworkRun) { corrected(r) }},
		{"a cancel ends a descendant's lease", "", func(r *reworkRun) { r.grow().grant(treeLeaf).cancel("").completeLeaf(lost()) }},
		{"the board does so between two steps", "", func(r *reworkRun) { r.grow().grant(treeLeaf).cancel("more").completeLeaf(lost()).cancel("") }},
		{"a descendant ends between two steps", "", func(r *reworkRun) { r.grow().grant(treeLeaf).cancel("more").completeLeaf(ok(0, 0)).cancel("") }},
		{"it ends after the cancel", "Q2", func(r *reworkRun) { r.grow().grant(treeLeaf).cancel("").completeLeaf(ok(0, 0)) }},
		{"it is granted after the cancel", "Z5", func(r *reworkRun) { r.grow().cancel("").grant(treeLeaf) }},
		{"it stays in the queue", "Z5", func(r *reworkRun) { r.grow().cancel("").remains(treeLeaf, boardpb.LeaseState_LEASE_STATE_FREE) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &reworkRun{t: t, trace: newTrace().lead(2).open("w", 1).open("ann", 2), generations: map[string]uint64{}}
			c.run(r)
			h := &history.History{Run: history.Run{Board: theBoard, Workload: "rework"}, Ops: r.ops, Applied: r.trace.records, Finals: r.finals}
			isOfWholeRuns := func(f check.Finding) bool { return f.Checker[0] == 'G' }
			fires(t, c.want, slices.DeleteFunc(check.Whole(h).Findings, isOfWholeRuns))
		})
	}
}
