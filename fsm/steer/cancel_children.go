package steer

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A cancel with children walks the tree below each of its roots. Those are the selected items, and the done and cancelled ones
// that the selection names. If a step ends within a tree, the next one begins at the root's key, a space and the cursor of the walk.
// No tree grows between two steps, because the board puts off the posts of children until it has taken the last.

// treeCanceller runs one step of such a cancel.
type treeCanceller struct {
	canceller
	root *boardpb.Lease // of the tree that is being walked; nil before the first
	// resumeAt is where the step before has stopped within the tree of items.From. It is zero if that step stopped between two trees.
	resumeAt cursor
	// stopped is the cursor at which this step has stopped, and "" as long as it has finished each tree. No walk follows one that stops.
	stopped string
}

func cancelTrees(c canceller) *boardpb.Result {
	rootKey, text, _ := strings.Cut(c.items.From, " ")
	c.items = proto.CloneOf(c.items)
	c.items.From = rootKey
	t := &treeCanceller{canceller: c, resumeAt: parseCursor(text)}
	// The root can vanish only if the caller has to send each step, and is late with one. The rest of the tree is then out of reach.
	if text != "" && c.x.Lease(rootKey).GetPostedPos() != t.resumeAt.root {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: rootKey, Field: board.FieldItem}
	}
	// A single key is still refused if it lacks the status that the caller has named, unless that is only "cancelled".
	demandsStatus := c.single() && rootKey == "" && len(c.items.Statuses) > 0
	c.anyStatus = !demandsStatus || len(c.statuses) == 0
	c.unbounded = c.items.DryRun && c.op.Dependents // see cancelDependents
	r := c.run(t.walkTree, cancelled, func(l *boardpb.Lease) bool { return t.resumes(l) || t.isRoot(l) })
	if t.stopped != "" {
		r.Key += " " + t.stopped
	}
	return r
}

func (t *treeCanceller) resumes(l *boardpb.Lease) bool {
	return l.Key == t.items.From && t.resumeAt.root != 0
}

// isRoot tells whether the command walks the tree of an item when it comes to the item's key.
func (t *treeCanceller) isRoot(l *boardpb.Lease) bool {
	if !hasEnded(l) {
		return t.selects(l) && t.mayChange(l)
	}
	hasWantedStatus := len(t.items.Statuses) == 0 || slices.Contains(t.items.Statuses, l.Status()) || t.single() && l.Cancelled
	return hasWantedStatus && !t.changedSince(l) && t.names(l.Key)
}

// hasOwnWalk tells whether a descendant is a root too, so that the present walk can leave it out. Otherwise a chain whose items are
// all selected would be walked once for each of them, and a dry run would count them as often.
func (t *treeCanceller) hasOwnWalk(l *boardpb.Lease) bool {
	switch {
	case l.Key == t.root.Key || !t.isRoot(l):
		return false
	case t.items.DryRun, len(t.items.Statuses) == 0 && t.upToRev == 0:
		return true
	}
	// The selection goes by status, and the item may have another when its key has its turn. Only a cancelled item stays as it is.
	// If its turn is over, it has had a walk, unless it was cancelled since as a dependent.
	return l.Cancelled && (l.Key > t.root.Key || !t.op.Dependents)
}

func (t *treeCanceller) walkTree(root *boardpb.Lease) (finished bool, r *boardpb.Result) {
	t.root = root
	w := newTreeWalk(t.x, root)
	// The board relies on a cursor that it has stored itself. With any other, the tree may have changed meanwhile, so a cancel
	// begins at the root again. A dry run would then never end, so it only makes sure that the cursor lies within the tree.
	isStored := selectionOf(t.x.Steering()).GetFrom() == t.op.Items.From
	if t.resumes(root) && (isStored || t.items.DryRun) {
		w.resume(t.resumeAt)
	}
	if t.items.DryRun && !t.x.DescendsFrom(w.at, root) {
		w = newTreeWalk(t.x, root)
	}
	t.stopped = w.run(t)
	return t.stopped == "", nil
}

func (t *treeCanceller) enter(l *boardpb.Lease) stage {
	switch {
	case t.hasOwnWalk(l):
		return leaving
	case !t.cancelMember(l):
		return entering
	// The cancel has made it a root whose turn is still to come.
	case l.Key > t.root.Key && t.hasOwnWalk(t.x.Lease(l.Key)):
		return leaving
	}
	return ofMarks
}

// cancelMember cancels an item of the tree, with its dependents if those are wanted, or counts it as forbidden.
func (t *treeCanceller) cancelMember(l *boardpb.Lease) (finished bool) {
	if l.Status() == done {
		return true
	}
	isNew := !l.Cancelled && !t.seen[l.Key]
	if !t.mayCancel(l) {
		if isNew && !t.selects(l) { // run counts a selected item when it reaches that key
			t.tally.Forbidden++
		}
		t.seen[l.Key] = true
		return true
	}
	if isNew {
		t.cancelOne(l, boardpb.ListedItem_EFFECT_CHILD)
	}
	return !t.op.Dependents || l.Dependents == 0 || t.cancelDependents(l)
}

func (t *treeCanceller) takesOver(l *boardpb.Lease) bool {
	if t.hasOwnWalk(l) {
		return false
	}
	if t.items.DryRun || !t.mayCancel(l) { // the link must stay, so the item is counted without its descendants
		t.cancelMember(l)
		return false
	}
	t.changes++
	return true
}

func (t *treeCanceller) goesOn() bool {
	t.scanned++
	return t.unbounded || !t.full() && t.scanned < state.SteerScan
}
