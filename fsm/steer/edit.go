package steer

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/filelist"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// editor runs one step of an edit: as much of the command as fits into one commit.
type editor struct {
	*step
	op     *boardpb.EditItems
	cycles *state.CycleSearch // one for all items of the step, so its Work is their sum
}

func edit(x *state.Txn, op *boardpb.EditItems) *boardpb.Result {
	if op.Accept {
		return accept(x, op)
	}
	e := editor{
		step:   newStep(x, op.Items, ready, delayed, blocked, parked), // these statuses are the default
		op:     op,
		cycles: &state.CycleSearch{ThroughParked: true, SameWaits: op.After == nil},
	}
	namesNoStatus := len(op.Items.Statuses) == 0
	if namesNoStatus && e.single() {
		e.statuses = append(e.statuses, cancelled, done)
	}
	if op.DelayMs != nil && !e.changesMoreThanDelay() { // an item that has ended has no delay
		e.statuses = slices.DeleteFunc(slices.Clone(e.statuses), func(s boardpb.ItemStatus) bool { return s == parked || s == cancelled || s == done })
	}
	// run asks the callback whether to visit a held item, which an edit never does. If the caller named no statuses, the callback
	// counts such items for the answer.
	return e.run(e.visit, held, func(*boardpb.Lease) bool {
		if namesNoStatus {
			e.tally.Held++
		}
		return false
	})
}

func (e editor) changesMoreThanDelay() bool {
	return slices.ContainsFunc(e.fields(), func(field string) bool { return field != "delay" })
}

// mayChangeInput tells whether the edit sets anything that a job works from.
func (e editor) mayChangeInput() bool {
	return e.setsValue() || e.op.Needs != nil || e.op.After != nil
}

func (e editor) setsValue() bool { return e.op.Value != nil || e.op.Attachments != nil }

// fields names what the edit changes.
func (e editor) fields() (names []string) {
	add := func(name string, changes bool) {
		if changes {
			names = append(names, name)
		}
	}
	add("priority", e.op.Priority != nil)
	add("delay", e.op.DelayMs != nil)
	add("needs", e.op.Needs != nil)
	add("after", e.op.After != nil)
	add("assignee", e.op.Assignee != nil)
	add("value", e.op.Value != nil)
	add("attachments", e.op.Attachments != nil)
	return names
}

func (e editor) visit(l *boardpb.Lease) (finished bool, r *boardpb.Result) {
	x, op := e.x, e.op
	// The job would take the answer for one to the question that it has asked.
	if l.Question && e.setsValue() && !questionsMayBeEdited(x) {
		return true, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: l.Key, Field: board.FieldIsQuestion}
	}
	if r := e.checkWaits(l); r != nil {
		return true, r
	}
	if l.Status() == done && !tallyOmitsDone(x) {
		e.tally.Done++
	}
	e.count(l, boardpb.ListedItem_EFFECT_CHANGED)
	if e.items.DryRun {
		if l.Status() != done && e.mayChangeInput() {
			e.listChildren(l)
		}
		return true, nil
	}
	// e.changes measures how full the step is. An item weighs more with long lists of prerequisites, or with a large value.
	e.changes += weight(len(l.Needs)+len(l.After)+len(op.Needs.GetKeys())+len(op.After.GetKeys())) + len(op.Value)*state.SteerPerStep/state.SteerStepBytes
	if need := e.growth(l); need > 0 {
		if r := board.RoomFor(x, l.Key, need); r != nil {
			return true, r
		}
	}
	next := x.CloneLease(x.Lease(l.Key))
	var hasNewInput bool
	if e.setsValue() {
		if next, hasNewInput, r = board.EditInput(x, next, op.Value, op.Attachments); r != nil {
			return true, r
		}
		// The new input may have copied the old value or a list of files. That counts as work of this step too.
		if op.Value == nil || next.HasAttachments {
			input := x.Entry(l.Key)
			e.changes += (len(input.Value) - len(op.Value) + filelist.Bytes(input.Attachments)) * state.SteerPerStep / state.SteerStepBytes
		}
	}
	if op.Priority != nil {
		next.Priority = op.Priority
	}
	if op.DelayMs != nil && next.Pending() && !e.keepsTimeOf(l) {
		board.DelayItem(x, next, *op.DelayMs)
	}
	e.replacePrerequisites(next)
	if op.Assignee != nil {
		next.Assignee = *op.Assignee
	}
	hasNewLists := !slices.Equal(l.Needs, next.Needs) || !slices.Equal(l.After, next.After)
	if l.Status() != done && (hasNewInput || hasNewLists) {
		board.ForgetChildren(x, l, op.After.GetKeys()...) // a job may be told to come after its own children
	}
	next.Rev = x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_EDIT, Surface: boardpb.Surface_SURFACE_LEASE, Key: l.Key, Generation: l.Generation,
		To: op.GetAssignee(), Reason: board.Because(strings.Join(e.fields(), ", "), op.Reason)})
	return true, nil
}

// replacePrerequisites gives the copy of an item its new lists, Needs and After.
func (e editor) replacePrerequisites(l *boardpb.Lease) {
	hadDoubtfulCause := lineage.CauseIsDoubtful(l)
	if e.op.Needs != nil {
		e.x.ReplaceNeeds(l, e.op.Needs.Keys)
	}
	if e.op.After != nil {
		l.After = e.op.After.Keys
	}
	// The warning of a removed prerequisite must go too. It would otherwise pass for the warning of a trigger, which stays.
	if !hadDoubtfulCause && lineage.CauseIsDoubtful(l) {
		lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.DoubtfulSource = "" })
	}
}

// growth is how many more bytes an item counts for with its new lists of prerequisites, Needs and After.
func (e editor) growth(l *boardpb.Lease) uint64 {
	var before, after uint64
	if e.op.Needs != nil {
		before, after = state.NeedsBytes(l.Needs), state.NeedsBytes(e.op.Needs.Keys)
	}
	if e.op.After != nil {
		before += state.NeedsBytes(l.After)
		after += state.NeedsBytes(e.op.After.Keys)
	}
	return after - min(before, after)
}

// checkWaits checks the new lists of prerequisites, Needs and After. It refuses them if they refer to an item that does not
// exist, or would make l wait for itself.
func (e editor) checkWaits(l *boardpb.Lease) *boardpb.Result {
	needs, after := e.op.Needs.GetKeys(), e.op.After.GetKeys()
	if e.op.Needs == nil && e.op.After == nil {
		return nil
	}
	if slices.Contains(needs, l.Key) || slices.Contains(after, l.Key) {
		return board.RefuseCycle([]string{l.Key})
	}
	if r := board.CheckWaitsExist(e.x, needs, after); r != nil {
		return r
	}
	// Search for a cycle as if the item were queued and had its new prerequisites.
	proposed := state.CloneLease(l)
	proposed.State = boardpb.LeaseState_LEASE_STATE_FREE
	proposed.Cancelled = false
	if e.op.Needs != nil {
		proposed.Needs, proposed.NeedsPos = needs, e.x.NextQueuePos()
	}
	if e.op.After != nil {
		proposed.After = after
	}
	before := e.cycles.Work
	cycle := e.cycles.Cycle(e.x, proposed)
	e.scanned += len(needs) + len(after)
	if e.cycles.SameWaits {
		// All items get the same prerequisites and share one search, so the step does this work only once.
		e.descended += e.cycles.Work - before
	} else {
		e.scanned += e.cycles.Work - before
	}
	// A dry run has not edited the items before l, so it cannot tell whether a cycle through them would remain.
	if e.items.DryRun && slices.ContainsFunc(cycle, func(key string) bool { return key < l.Key && e.selects(e.x.Lease(key)) }) {
		return nil
	}
	return board.RefuseCycle(cycle)
}
