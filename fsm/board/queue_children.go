package board

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/lineage"
)

// A job may post further items, its children. Its next attempt posts them again, and on a shared worker they carry
// the worker's name although they are somebody else's work.

// isIdentical tells whether posting an item would make what the board has under its key now.
func isIdentical(x *state.Txn, l *boardpb.Lease, item *boardpb.Item) bool {
	sameSet := func(a, b []string) bool {
		return slices.Equal(a, b) || slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	sameCite := func(stored, given string) bool {
		has, _ := state.ParseRef(stored)
		wants, _ := state.ParseRef(orItsDigest(x, given))
		wants.Number = cmp.Or(wants.Number, has.Number)
		return has == wants
	}
	input := inputOf(x, l)
	return input != nil && isInput(input, item.Value, item.Attachments) &&
		input.Source == item.Source && input.Summary == item.Summary && slices.EqualFunc(input.Cites, item.Cites, sameCite) &&
		sameSet(l.Needs, item.Needs) && sameSet(l.After, item.After) && l.Assignee == item.Assignee &&
		state.Priority(l) == state.Priority(&boardpb.Lease{Priority: item.Priority}) &&
		(l.DelayMs == item.DelayMs || len(l.Previous) > 0) // a retry forgets the delay
}

// noteParent lets the poster of a parent cancel the item that a write has just posted, and the children of that.
// The mark also tells the policy for failures that a job may be waiting for the item.
func noteParent(x *state.Txn, w write) {
	parent := parentOf(x, w)
	if parent == nil || x.Lease(w.key).GetPostedVersion() != x.Key(w.key).NewestVersion() { // an edit makes no child
		return
	}
	poster, child := cmp.Or(parent.Lineage.GetParentPoster(), Poster(x, parent)), x.CloneLease(x.Lease(w.key))
	lineage.Change(child, func(v *boardpb.Lineage) { v.ParentPoster = strings.Clone(poster) })
	x.PutLease(child)
}

// parentOf is the first item that a write names and its caller holds, or nil. Every post asks, so it builds no list.
func parentOf(x *state.Txn, w write) (parent *boardpb.Lease) {
	consider := func(key string) {
		if key == "" || parent != nil {
			return
		}
		if l := x.LeaseBefore(key); l.GetPosted() && l.State == held && l.Owner == Caller(x) { // a txn may have completed it already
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
