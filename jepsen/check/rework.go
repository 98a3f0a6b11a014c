package check

import (
	"encoding/json"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// reworkItem is an item in the model of rework.
type reworkItem struct {
	row      terms.WaitRow // it has no status until the item has ended
	parent   *reworkItem
	children []*reworkItem
	asks     string            // the assignee of a question
	steps    map[string]uint64 // the generation that has stored each step which its job must keep
	summary  []terms.WaitRow   // what the newest result of a parent was made from

	redoneAs    State            // what the run has met once this parent is done again
	cancelledBy *history.Applied // the last step of a cancel of this item with its children
}

// reworkCheck is a plain model of parents whose children are corrected, and of trees that are cancelled. It expects that every
// parent waits once for all its children, and that every retry also takes the dependents.
type reworkCheck struct {
	items   map[string]*reworkItem
	answers map[terms.WaitRow]bool // every result that an item has had
	met     map[State]int
	found   []Finding
}

// judgeRework checks the rules Z1 to Z5.
func judgeRework(h *history.History, a *Order) (map[State]int, []Finding) {
	c := &reworkCheck{items: map[string]*reworkItem{}, answers: map[terms.WaitRow]bool{}, met: map[State]int{}}
	windows, _ := Leases(a)
	grants := map[place]*Window{}
	for _, w := range windows {
		grants[w.granted] = w
		if w.Cause == causeCancelled {
			c.met[terms.CancelWhileHeld]++
		}
	}
	for i := range a.Records {
		r := &a.Records[i]
		if grant := grants[placeOf(r)]; grant != nil {
			c.judgeGrant(r, grant)
		}
		if r.OK() {
			c.follow(r, a.leases.selected[placeOf(r)].keys)
		} else if r.Command.GetClaim() != nil && r.Result.Field == boardpb.FieldAssigned {
			c.met[terms.StrangerRefused]++
		}
	}
	for _, op := range h.Ops {
		given := terms.WaitRow{Key: op.Key, Status: terms.Done, Result: op.Args.Value, By: op.Client}
		if op.Kind == terms.Answer && op.Outcome == history.OK && !c.answers[given] {
			c.say(violation("Z3", "%s was told that the answer %s to %s stands, and the board never accepted it", op.Client, op.Args.Value, op.Key).of(op.ID))
		}
	}
	c.judgeEnd(h.Finals)
	return c.met, c.found
}

func (c *reworkCheck) say(f Finding) { c.found = append(c.found, f) }

// item returns the model of an item, which is empty if nobody has posted it.
func (c *reworkCheck) item(key string) *reworkItem {
	if c.items[key] == nil {
		c.items[key] = &reworkItem{row: terms.WaitRow{Key: key}, steps: map[string]uint64{}}
	}
	return c.items[key]
}

// follow applies an accepted command to the model. selectedKeys are the items that a retry has taken.
func (c *reworkCheck) follow(r *history.Applied, selectedKeys []string) {
	switch o := r.Command.Op.(type) {
	case *boardpb.Command_Enqueue:
		for _, posted := range o.Enqueue.Items {
			if it := c.item(posted.Key); o.Enqueue.Children && it.parent == nil {
				it.parent, it.asks = c.item(o.Enqueue.Fence.GetKey()), posted.Assignee
				it.parent.children = append(it.parent.children, it)
			}
		}
	case *boardpb.Command_StoreSteps:
		c.judgeSteps(r, o.StoreSteps)
	case *boardpb.Command_Complete:
		c.complete(r, o.Complete)
	case *boardpb.Command_Txn:
		for _, one := range o.Txn.Ops {
			if complete := one.GetComplete(); complete != nil {
				c.complete(r, complete)
			}
		}
	case *boardpb.Command_Fail:
		if o.Fail.Park {
			c.item(o.Fail.Key).row.Status = terms.Parked
		}
	case *boardpb.Command_RetryItems:
		for _, key := range selectedKeys {
			c.item(key).retry()
		}
	case *boardpb.Command_CancelItems:
		if o.CancelItems.Children {
			c.cancelTree(r, c.item(o.CancelItems.Items.Pattern))
		}
	}
}

// retry puts an item back into the queue, and lets its parent go back to the wait.
func (it *reworkItem) retry() {
	if parent := it.parent; parent != nil {
		switch {
		case parent.row.Status == "": // nothing shows yet that it has used the child
		case it.asks != "":
			parent.redoneAs = terms.RedoneForAnswer
		case it.row.Status == terms.Done:
			parent.redoneAs = terms.RedoneForResult
		default:
			parent.redoneAs = terms.RedoneForFailure
		}
		parent.row = terms.WaitRow{Key: parent.row.Key}
		delete(parent.steps, terms.StepAfterWait)
	}
	it.row = terms.WaitRow{Key: it.row.Key}
}

func (c *reworkCheck) judgeSteps(r *history.Applied, o *boardpb.StoreSteps) {
	it := c.item(o.Key)
	for _, step := range o.Steps {
		if first, isStored := it.steps[step.Name]; isStored && first != o.Generation {
			c.say(violation("Z2", "the step %s of %s ran in generation %d and again in %d, although nothing that it was made from has changed",
				step.Name, o.Key, first, o.Generation).causedBy(r))
		}
		it.steps[step.Name] = o.Generation
	}
}

func (c *reworkCheck) complete(r *history.Applied, o *boardpb.Complete) {
	it := c.item(o.Key)
	it.row = terms.WaitRow{Key: o.Key, Status: terms.Done, Result: string(o.Result), By: r.Command.Actor.GetPrincipal()}
	c.answers[it.row] = true
	if !matchesAny(o.Key, terms.Parents) {
		return
	}
	var result terms.ParentResult
	if err := json.Unmarshal(o.Result, &result); err != nil {
		c.say(invalid("the result of %s cannot be read: %v", o.Key, err).causedBy(r))
		return
	}
	it.summary = result.Summary
	if f, isStale := it.staleness("was completed"); isStale {
		c.say(f.causedBy(r))
	} else if it.redoneAs != "" {
		c.met[it.redoneAs]++
	}
}

// staleness compares the newest result of a parent with its children as they stand now.
func (it *reworkItem) staleness(verb string) (_ Finding, isStale bool) {
	if len(it.summary) != len(it.children) {
		return violation("Z1", "%s %s with a result made from %d of its %d children", it.row.Key, verb, len(it.summary), len(it.children)), true
	}
	for i, child := range it.children {
		if it.summary[i] == child.row {
			continue
		}
		checker := "Z1"
		if child.asks != "" {
			checker = "Z4"
		}
		return violation(checker, "%s %s with a result made from %+v instead of %+v", it.row.Key, verb, it.summary[i], child.row), true
	}
	return Finding{}, false
}

func (c *reworkCheck) cancelTree(r *history.Applied, root *reworkItem) {
	if r.Result.Key != "" { // the caller has to send another step
		c.met[terms.CancelInSteps]++
		return
	}
	root.cancelledBy = r
	if root.hasWorkBelowDone() {
		c.met[terms.CancelBelowDone]++
	}
}

func (it *reworkItem) hasWorkBelowDone() bool {
	return slices.ContainsFunc(it.children, func(child *reworkItem) bool {
		return it.row.Status == terms.Done && child.row.Status == "" || child.hasWorkBelowDone()
	})
}

// cancelledRoot is the item itself or an ancestor, whose cancel with children has returned. It is nil if there is none.
func (it *reworkItem) cancelledRoot() *reworkItem {
	for it != nil && it.cancelledBy == nil {
		it = it.parent
	}
	return it
}

func (c *reworkCheck) judgeGrant(r *history.Applied, grant *Window) {
	it := c.item(grant.Key)
	switch root := it.cancelledRoot(); {
	case root != nil:
		c.say(violation("Z5", "%s was granted, although the cancel of %s with its children had ended in entry %d",
			grant.Key, root.row.Key, root.cancelledBy.Index).causedBy(r))
	case it.asks != "" && it.asks != grant.Owner:
		c.say(violation("Z3", "the question %s for %s was granted to %s", grant.Key, it.asks, grant.Owner).causedBy(r))
	case it.row.Status == "":
	case it.asks != "":
		c.say(violation("Z3", "the question %s was granted again, although its answer %s stands", grant.Key, it.row.Result).causedBy(r))
	default:
		c.say(violation("Z2", "%s was granted again, although it is %s and nobody retried it or its children", grant.Key, it.row.Status).causedBy(r))
	}
}

// judgeEnd checks the items as they stand after the run. That finds a parent which was never redone, and a descendant that has
// outlived its tree's cancel although no worker came to it.
func (c *reworkCheck) judgeEnd(finals []history.Final) {
	last := map[string]*boardpb.Lease{}
	for _, f := range finals {
		if f.Lease.GetPosted() {
			last[f.Lease.Key] = f.Lease
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.items)) {
		it, status := c.items[key], last[key].Status()
		isDone := status == boardpb.ItemStatus_ITEM_STATUS_DONE
		hasEnded := isDone || status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED
		switch root := it.cancelledRoot(); {
		case root != nil && last[key] != nil && !hasEnded:
			c.say(violation("Z5", "%s is unfinished after the cancel of %s with its children", key, root.row.Key).causedBy(root.cancelledBy))
		case !matchesAny(key, terms.Parents):
		case !isDone:
			c.say(invalid("the workers left before %s was done", key))
		default:
			if f, isStale := it.staleness("stays done"); isStale {
				c.say(f)
			}
		}
	}
}
