package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// This file lets readers follow the links between jobs and their children, which lineage_family.go keeps.

// publishedFamily is what a View holds of those links.
type publishedFamily struct {
	index   *stringMap // nil if the board has never had a child
	adopted bool       // some child was taken over, so a job may have children that link to another
}

func (b *board) publishFamily() publishedFamily {
	if b.shownFamily == nil && b.family != nil {
		b.shownFamily = b.family.Copy()
	}
	return publishedFamily{b.shownFamily, b.adopted > 0}
}

// HasChildItems tells whether any item is the child of a job.
func (b *Board) HasChildItems() bool {
	index := treesOf(b).family.index
	return index != nil && index.Len() > 0
}

// PeekLease reads the lease record of a key into l, for a walk that looks at many and keeps few. It tells whether there is one.
func (b *Board) PeekLease(key string, l *boardpb.Lease) bool {
	rec, _ := leaseTable.in(b.published).get(key, b.at)
	if rec.now != nil {
		rec.now.readLease(l)
	}
	return rec.now != nil
}

// LinkedChildren calls each for the keys of the items that link to parent, until a call returns false.
func (b *Board) LinkedChildren(parent *boardpb.Lease, each func(key string) bool) {
	if b.HasChildItems() && parent.Generation > 0 {
		eachLinkedIn(treesOf(b).family.index, linkTo(parent), "", each)
	}
}

// MarkedChildren calls each for the items that a job has marked as its children, if any of them may link to another job or to none.
func (b *Board) MarkedChildren(job string, each func(key string) bool) {
	if treesOf(b).family.adopted {
		b.AwaitedItems(job, "", "", func(mark *boardpb.Awaited) bool { return each(mark.Item) })
	}
}

// WasHandedUp tells whether the job that posted an item was removed, so that the item now links to an ancestor of that job.
func WasHandedUp(l *boardpb.Lease) bool {
	return l.ChildOf != leaseinfo.Adopted && parentLinkOf(l).sum != l.ChildOf
}

// HasParentLink tells whether an item links to a parent, which may have been removed since.
func HasParentLink(l *boardpb.Lease) bool { return parentLinkOf(l).sum != 0 }

// ParentFinder finds the parents of the items of one Board.
type ParentFinder struct {
	b     *Board
	bySum map[uint64]string // the keys of all items; nil until a search needs them
}

// NewParentFinder returns a finder for the items of b.
func NewParentFinder(b *Board) *ParentFinder { return &ParentFinder{b: b} }

// Of returns the item to which l links, or nil if there is none or it was removed.
func (p *ParentFinder) Of(l *boardpb.Lease) *boardpb.Lease {
	if !HasParentLink(l) {
		return nil
	}
	if parent := p.b.Lease(p.keyWithSum(parentLinkOf(l).sum, l.Key)); parent.GetPosted() && IsParent(parent, l) {
		return parent
	}
	return nil
}

// keyWithSum turns the sum in the link of child back into a key. The index knows the key only if that item is a child too, and the
// mark of the child goes with its job's steps. The last resort is to hash every key.
func (p *ParentFinder) keyWithSum(sum uint64, child string) string {
	key, found := treesOf(p.b).family.index.Get(entryBySum(sum))
	if found {
		return key
	}
	p.b.AllAwaited(child, func(a *boardpb.Awaited) bool {
		key, found = a.Key, leaseinfo.ParentSum(a.Key) == sum
		return !found && a.Item == child
	})
	if found {
		return key
	}
	if p.bySum == nil {
		p.bySum = map[uint64]string{}
		p.b.packedLeases("", func(key string, _ *packed) bool {
			p.bySum[leaseinfo.ParentSum(key)] = key
			return true
		})
	}
	return p.bySum[sum]
}

func eachLinkedIn(index *stringMap, parent parentLink, from string, each func(key string) bool) {
	prefix := childrenEntries(parent.sum)
	index.Ascend(max(entryByParent(parent, 0), from), func(entry, key string) bool {
		return strings.HasPrefix(entry, prefix) && each(key)
	})
}
