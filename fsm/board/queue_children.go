package board

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job may post further items, its children. That raises two problems, which this file deals with. The job's next
// attempt posts the same items again, which should be no conflict. And on a shared worker the children carry the worker's
// name, although whoever posted the job's item must be able to cancel them.

// isIdentical tells whether the item on the board, whose record is l, is just what posting item would create.
func isIdentical(x *state.Txn, l *boardpb.Lease, item *boardpb.Item) bool {
	sameSet := func(a, b []string) bool {
		return slices.Equal(a, b) || slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	sameCite := func(stored, given string) bool {
		has, _ := state.ParseRef(stored)
		wants, _ := state.ParseRef(orItsDigest(x, given))
		wants.Number = cmp.Or(wants.Number, has.Number) // a cite without a version matches any version
		return has == wants
	}
	input := inputOf(x, l)
	if input == nil || isSignal(x, l) || !isInput(input, item.Value, item.Attachments) {
		return false
	}
	sameDescription := input.Source == item.Source && input.Summary == item.Summary && slices.EqualFunc(input.Cites, item.Cites, sameCite)
	if !sameDescription || !sameSet(l.Needs, item.Needs) || !sameSet(l.After, item.After) {
		return false
	}
	samePriority := state.Priority(l) == state.Priority(&boardpb.Lease{Priority: item.Priority})
	sameDelay := l.DelayMs == item.DelayMs || len(l.Previous) > 0 // a retry forgets the delay
	sameOptions := l.Assignee == item.Assignee && l.Lineage.GetAcceptsGaps() == item.AcceptGaps
	return sameOptions && samePriority && sameDelay
}

// noteParent runs for a write that may have posted a child. It records in the child's ParentPoster who posted the first item in
// its chain of parents, so that this poster may cancel the child. Package attempts also reads that field, as a sign that a job
// may be waiting for the item.
func noteParent(x *state.Txn, w write) {
	parent := parentOf(x, w)
	if parent == nil || !hasJustPosted(x, w.key) {
		return
	}
	poster := cmp.Or(parent.Lineage.GetParentPoster(), Poster(x, parent))
	child := x.CloneLease(x.Lease(w.key))
	lineage.Change(child, func(v *boardpb.Lineage) { v.ParentPoster = strings.Clone(poster) })
	x.PutLease(child)
}

// hasJustPosted tells whether the newest version of a key has posted its item, and not edited it.
func hasJustPosted(x *state.Txn, key string) bool {
	return x.Lease(key).GetPostedVersion() == x.Key(key).NewestVersion()
}

// parentOf returns the item whose job makes a write, or nil. That is the first item that the write or its command refers to and
// that the caller holds. It runs for every post, so it avoids building a list of the candidates.
func parentOf(x *state.Txn, w write) (parent *boardpb.Lease) {
	consider := func(key string) {
		if key == "" || parent != nil {
			return
		}
		// Look at the lease as it was before this command, because a txn may have completed the item already.
		if l := x.LeaseBefore(key); l.GetPosted() && l.State == held && l.Owner == Caller(x) {
			parent = l
		}
	}
	c := x.Command()
	consider(w.fence.GetKey())
	consider(c.GetEnqueue().GetFence().GetKey())
	for _, guard := range c.GetTxn().GetGuards() {
		consider(guard.GetLease().GetKey())
	}
	for _, op := range c.GetTxn().GetOps() {
		consider(op.GetComplete().GetKey())
	}
	consider(c.GetUnderItem())
	return parent
}
