package state

import (
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// The items that jobs post as children form trees, which a cancel can walk. Each child links to one parent, the job that has last
// posted it. Unlike the job's mark of the child, that link outlasts the job's run. When an item is removed, its children are
// handed up to its own parent, so the tree stays whole. This file keeps those links.

// parentLink leads from a child to its parent: the item whose key has the sum, unless that item was posted after pos. A later item
// under the same key therefore inherits no children. The zero value leads nowhere.
type parentLink struct{ sum, pos uint64 }

// parentLinkOf is the link of an item, which may be nil.
func parentLinkOf(l *boardpb.Lease) parentLink {
	switch {
	case l.GetLineage().GetParentSum() != 0:
		return parentLink{l.Lineage.ParentSum, l.Lineage.ParentPos}
	case l.GetChildOf() != 0 && l.ChildOf != leaseinfo.Adopted: // it was posted at feature level 6
		return parentLink{l.ChildOf, l.PostedPos}
	}
	return parentLink{}
}

// linkTo is the lowest link that leads to an item.
func linkTo(l *boardpb.Lease) parentLink { return parentLink{leaseinfo.ParentSum(l.Key), l.PostedPos} }

// leadsTo tells whether two links lead to the same item, given the lowest link to that item.
func (p parentLink) leadsTo(lowest parentLink) bool {
	return p.sum == lowest.sum && p.pos >= lowest.pos
}

// The index board.family has three entries for each child. All lead to its key.
func childrenEntries(sum uint64) string { return "c" + numberKey(sum) }
func entryByParent(link parentLink, pos uint64) string {
	return childrenEntries(link.sum) + numberKey(link.pos) + numberKey(pos)
}
func entryByPos(pos uint64) string { return "p" + numberKey(pos) }
func entryBySum(sum uint64) string { return "s" + numberKey(sum) }

// familyMemory is the price of those entries.
const familyMemory = 4 * linkMemory

func familyEntries(l *boardpb.Lease) [3]string {
	return [...]string{entryByParent(parentLinkOf(l), l.PostedPos), entryByPos(l.PostedPos), entryBySum(leaseinfo.ParentSum(l.Key))}
}

// families returns that index. It is made at its first use, because most boards have no children.
func (b *board) families() *stringMap {
	if b.family == nil {
		b.family = new(stringMap)
	}
	return b.family
}

// followFamily updates the index after a committed change of an item. Either state may be nil.
func (b *board) followFamily(key string, old, l *boardpb.Lease) {
	was, is := old.GetChildOf() != 0, l.GetChildOf() != 0
	if old.GetChildOf() == leaseinfo.Adopted {
		b.adopted--
	}
	if l.GetChildOf() == leaseinfo.Adopted {
		b.adopted++
	}
	if was && is && old.PostedPos == l.PostedPos && parentLinkOf(old) == parentLinkOf(l) {
		return
	}
	if was || is {
		b.shownFamily = nil
	}
	if was {
		for _, entry := range familyEntries(old) {
			b.families().Delete(entry)
		}
	}
	if is {
		for _, entry := range familyEntries(l) {
			b.families().Set(entry, key)
		}
	}
}

// indexedChild returns the item of an entry of the index, or nil.
func (x *Txn) indexedChild(entry string) *boardpb.Lease {
	if key, found := x.b.families().Get(entry); found {
		return x.Lease(key)
	}
	return nil
}

// ChildAt returns the child that has a place in the order of posting, or nil.
func (x *Txn) ChildAt(pos uint64) *boardpb.Lease { return x.indexedChild(entryByPos(pos)) }

// IsParent tells whether an item links to parent.
func IsParent(parent, l *boardpb.Lease) bool { return parentLinkOf(l).leadsTo(linkTo(parent)) }

// ParentBelowTop returns the parent of an item if that parent is a child too, or else nil.
func (x *Txn) ParentBelowTop(l *boardpb.Lease) *boardpb.Lease {
	link := parentLinkOf(l)
	if parent := x.indexedChild(entryBySum(link.sum)); parent.GetPosted() && parent.PostedPos <= link.pos {
		return parent
	}
	return nil
}

// DescendsFrom tells whether an item is ancestor itself, or lies below it.
func (x *Txn) DescendsFrom(l, ancestor *boardpb.Lease) bool {
	top := linkTo(ancestor)
	// Only a forged file has links in a circle. The count ends the climb even then.
	for left := x.b.families().Len(); l != nil && left >= 0; left-- {
		x.s.budget.Spend(limits.ReadWork)
		if l.Key == ancestor.Key || parentLinkOf(l).leadsTo(top) {
			return true
		}
		l = x.ParentBelowTop(l)
	}
	return false
}

// eachLinked visits the keys of the items that linked to a parent before this Txn, from an entry of the index on.
func (x *Txn) eachLinked(parent parentLink, from string, each func(key string) bool) {
	eachLinkedIn(x.b.families(), parent, from, each)
}

// NextChildren lists the keys of up to limit children of parent: those that follow the child behind, or its first if behind is nil.
// The links that this Txn has made do not show.
func (x *Txn) NextChildren(parent, behind *boardpb.Lease, limit int) (keys []string) {
	if parent.Generation == 0 { // its job has never run
		return nil
	}
	from := ""
	if behind != nil {
		from = entryByParent(parentLinkOf(behind), behind.PostedPos+1)
	}
	x.eachLinked(linkTo(parent), from, func(key string) bool {
		keys = append(keys, key)
		return len(keys) < limit
	})
	return keys
}

// HasChildren tells whether an item had children before this Txn.
func (x *Txn) HasChildren(l *boardpb.Lease) bool {
	return x.b.family != nil && !handsOnAnyResult(x) && len(x.NextChildren(l, nil, 1)) > 0
}

// NextSharedChild returns the child of a job that follows the child behind, which may be nil. It goes by the job's marks, and so
// finds the children that another job has taken over since. It may return others too.
func (x *Txn) NextSharedChild(job, behind *boardpb.Lease) (next *boardpb.Lease) {
	if x.b.adopted == 0 {
		return nil
	}
	x.eachAwaited(job.Key, "", "", behind.GetKey()+"\x00", func(mark *boardpb.Awaited) bool {
		if x.dropsWaitsOf(job.Key, mark.Generation) {
			return false
		}
		if l := x.Lease(mark.Item); l.GetChildOf() != 0 {
			next = l
		}
		return next == nil
	})
	return next
}

// LinkChild makes parent the parent of an item, and tells whether it could. An ancestor of parent keeps the link that it has.
func (x *Txn) LinkChild(parent, child *boardpb.Lease) bool {
	x.noteJoining(parent, child)
	closesCircle := x.HasChildren(child) && x.DescendsFrom(parent, child)
	if closesCircle {
		// Store the link, because one of feature level 6 would be lost when the item is marked as taken over.
		x.setParentLink(child, parentLinkOf(child))
	} else {
		x.countUnder(parent, child)
		x.setParentLink(child, linkTo(parent))
	}
	return !closesCircle
}

func (x *Txn) setParentLink(child *boardpb.Lease, link parentLink) {
	x.s.budget.Spend(changePrice(child))
	child = x.CloneLease(child)
	lineage.Change(child, func(v *boardpb.Lineage) { v.ParentSum, v.ParentPos = link.sum, link.pos })
	x.PutLease(child)
}

const handUpLeft = boardpb.FollowUp_KIND_HAND_UP

// removedParent is the lowest link to the item whose children a follow-up hands up, and newParent is the link that they get.
func removedParent(f *boardpb.FollowUp) parentLink {
	return parentLink{leaseinfo.ParentSum(f.Key), f.PostedPos}
}
func newParent(f *boardpb.FollowUp) parentLink { return parentLink{f.ParentSum, f.ParentPos} }

// handUpChildren runs when an item, which may be nil, is removed. Its parent gets its children and its counts.
func (x *Txn) handUpChildren(l *boardpb.Lease) {
	to := parentLinkOf(l)
	if !l.GetPosted() || ChildrenStayUnlinked(x) {
		return
	}
	x.noteRemovalOfShared(l)
	if to.sum == 0 {
		x.handUpCounts(l, to)
		return
	}
	// This Txn may have removed the item's parent or one of its children, and left their children to a follow-up. No follow-up
	// may hand children to an item that is gone. Earlier commits have left none, because an unsettled board removes no item.
	gone := linkTo(l)
	waiting := x.stagedHandUps()
	for _, f := range waiting {
		if to.leadsTo(removedParent(f)) {
			to = newParent(f)
		}
	}
	for _, f := range waiting {
		if newParent(f).leadsTo(gone) {
			f.ParentSum, f.ParentPos = to.sum, to.pos
		}
	}
	x.handUpCounts(l, to)
	x.handUp(&boardpb.FollowUp{Kind: handUpLeft, Key: l.Key, PostedPos: l.PostedPos, ParentSum: to.sum, ParentPos: to.pos})
}

func (x *Txn) stagedHandUps() (list []*boardpb.FollowUp) {
	for _, ch := range followUpTable.staged(x).list {
		if ch.v.GetKind() == handUpLeft {
			list = append(list, ch.v)
		}
	}
	return list
}

// handUp gives the children of a removed item their new parent, and leaves a follow-up for those that this commit has no time for.
func (x *Txn) handUp(f *boardpb.FollowUp) {
	room, gone := x.newAllowance(), removedParent(f)
	move := func(child *boardpb.Lease) bool {
		if parentLinkOf(child).leadsTo(gone) && room.take() {
			x.setParentLink(child, newParent(f))
		}
		return !room.isUsedUp
	}
	// The index lacks the children that this Txn has handed up to the item.
	for _, ch := range leaseTable.staged(x).list {
		move(ch.v)
	}
	x.eachLinked(gone, "", func(key string) bool {
		x.s.budget.Spend(limits.ReadWork)
		return move(x.Lease(key))
	})
	x.keepFollowUp(&boardpb.FollowUp{Kind: handUpLeft, Key: f.Key, PostedPos: f.PostedPos, ParentSum: f.ParentSum, ParentPos: f.ParentPos}, room.isUsedUp)
}

// AdvanceHandUp advances a follow-up that hands up children, and tells whether there was one. A tree is whole only when none is left.
func (x *Txn) AdvanceHandUp() (found bool) {
	followUpTable.on(x.b).index.Ascend(followUpID(handUpLeft, ""), func(_ string, r *Record[*boardpb.FollowUp]) bool {
		if found = r.newest().Kind == handUpLeft; found {
			x.handUp(r.newest())
		}
		return false
	})
	return found
}
