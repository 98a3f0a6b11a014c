package steer

import (
	"slices"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// canceller runs one step of a cancel: as much of the command as fits into one commit.
type canceller struct {
	*step
	op   *boardpb.CancelItems
	seen map[string]bool // dependents that this step has dealt with; a dry run leaves no other trace of that
}

func cancel(x *state.Txn, op *boardpb.CancelItems) *boardpb.Result {
	c := canceller{step: newStep(x, op.Items, ready, delayed, blocked, held, parked), op: op, seen: map[string]bool{}}
	// An item cannot be cancelled twice, so that status is taken out of the selection.
	c.statuses = slices.DeleteFunc(slices.Clone(c.statuses), func(s boardpb.ItemStatus) bool { return s == cancelled })
	take := cancelSelected
	if op.Children {
		take = cancelTrees
	}
	r := take(c)
	// Whoever cancels all of a queue does not want the rest of an interrupted post either.
	cancelsAll := len(op.Items.Statuses) == 0 && !op.Items.DryRun && r.Outcome == boardpb.Outcome_OUTCOME_OK
	if p, why := state.ParsePattern(op.Items.Pattern); cancelsAll && why == "" && !p.Literal() {
		board.GiveUpListsWithin(x, p)
	}
	// If the board has waiting jobs, tell the caller that a cancelled job may have left children behind.
	if r.Outcome == boardpb.Outcome_OUTCOME_OK && x.HasJobWaits() {
		r.Field = leaseinfo.FieldHasWaits
	}
	return r
}

func cancelSelected(c canceller) *boardpb.Result {
	takesCancelled := len(c.items.Statuses) == 0 || slices.Contains(c.items.Statuses, cancelled)
	// The last two arguments make run also visit an item that is cancelled already, if it has dependents left to cancel. The step
	// before may have left them, or an earlier cancel that did not include dependents.
	return c.run(c.visit, cancelled, func(l *boardpb.Lease) bool {
		hasDependentsToCancel := c.op.Dependents && l.Dependents > 0
		// From is the key at which the step before stopped.
		isWanted := takesCancelled || l.Key == c.items.From
		return hasDependentsToCancel && isWanted && c.mayChange(l)
	})
}

func (c canceller) visit(l *boardpb.Lease) (finished bool, r *boardpb.Result) {
	if !l.Cancelled && !c.seen[l.Key] {
		c.cancelOne(l, boardpb.ListedItem_EFFECT_DEPENDENT)
	}
	if !c.op.Dependents || l.Dependents == 0 {
		return true, nil
	}
	return c.cancelDependents(l), nil
}

// cancelOne cancels an item. If that is not selected, it is counted with the effect asOther.
func (c canceller) cancelOne(l *boardpb.Lease, asOther boardpb.ListedItem_Effect) {
	if c.items.DryRun && l.Key < c.items.From && c.selects(l) { // an earlier step has counted it
		return
	}
	if c.selects(l) {
		c.count(l, boardpb.ListedItem_EFFECT_CHANGED)
	} else {
		c.count(l, asOther)
	}
	if l.Status() == held {
		c.tally.Held++
	}
	if !c.items.DryRun {
		c.changes += weight(len(l.Needs) + len(l.After))
		board.CancelItem(c.x, l, c.op.Reason)
	} else if c.op.Dependents {
		c.seen[l.Key] = true
	}
}

// cancelDependents cancels the items that depend on root, directly or through others. It takes the farthest first. A cancelled
// item no longer counts as a dependent, so in any other order the next step could not reach the items that depend on it.
func (c canceller) cancelDependents(root *boardpb.Lease) (finished bool) {
	// A dry run in several steps would count the dependents that its items share more than once.
	c.unbounded = c.items.DryRun
	type visit struct{ key, lastDependent string }
	path := []visit{{key: root.Key}} // the stack of a depth-first walk; it leads from root to the current item
	for !c.full() {
		top := &path[len(path)-1]
		l := c.x.Lease(top.key)
		top.lastDependent = c.x.NextDependent(l, top.lastDependent)
		if top.lastDependent != "" {
			c.descended++
			if c.takes(l, c.x.Lease(top.lastDependent)) {
				path = append(path, visit{key: top.lastDependent})
			}
			continue
		}
		path = path[:len(path)-1]
		if len(path) == 0 {
			return true
		}
		c.cancelOne(l, boardpb.ListedItem_EFFECT_DEPENDENT)
	}
	return false
}

// takes tells whether a dependent of l is to be cancelled, and counts one that the caller may not change.
func (c canceller) takes(l, dependent *boardpb.Lease) bool {
	if c.seen[dependent.Key] || !state.IsPrerequisite(l, dependent) || dependent.Cancelled {
		return false
	}
	c.seen[dependent.Key] = true
	allowed := c.mayCancel(dependent)
	if !allowed && !c.selects(dependent) { // run counts a selected item when it reaches that key
		c.tally.Forbidden++
	}
	return allowed
}

// mayCancel is mayChange for an item that the caller has not named, and which may therefore lie beyond its token's scope.
func (c canceller) mayCancel(l *boardpb.Lease) bool {
	return c.mayChange(l) && c.inScope(l)
}

// weight is how many changes an item counts for, given its number of links to prerequisites (its Needs and After). It keeps a
// step from handling more of those links than one Enqueue may.
func weight(links int) int { return 1 + links*state.SteerPerStep/state.MaxEnqueueNeeds }
