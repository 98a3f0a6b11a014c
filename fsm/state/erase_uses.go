package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// This file finds the uses of records, for an erasure and for its preview. A record is "used" if another cites it or was made from
// it, if a trigger owes an item for it, or if it has an invalidation. All of these outlast the record itself. The functions of a
// Txn show what is committed, unless they say otherwise.

// firstHead is the first head of an index at or above from, or "".
func firstHead(pairs *stringSet, from string) (head string) {
	if pairs != nil {
		pairs.Ascend(from, func(pair string) bool {
			head, _, _ = strings.Cut(pair, "\x00")
			return false
		})
	}
	return head
}

// firstWithPrefix is the least of some refs that has a prefix, or "".
func firstWithPrefix(prefix string, refs ...string) (first string) {
	for _, ref := range refs {
		if strings.HasPrefix(ref, prefix) && (first == "" || ref < first) {
			first = ref
		}
	}
	return first
}

// NextUsed is the first used ref that has a prefix and is above after, or "".
func (x *Txn) NextUsed(prefix, after string) string {
	x.s.budget.Spend(4 * limits.KeyWork)
	b, from := x.b, max(prefix, after+"\x01")
	marked, owed := "", firstWithPrefix(prefix, firstHead(&b.lineage.firings.pairs, from))
	x.Invalidations(from, func(v *boardpb.Invalidation) bool { marked = v.Ref; return false })
	x.unindexedFirings(func(f *boardpb.Firing) {
		if f.Ref >= from {
			owed = firstWithPrefix(prefix, owed, f.Ref)
		}
	})
	return firstWithPrefix(prefix, firstHead(&b.citing, from), firstHead(&b.lineage.ancestry.naming.pairs, from), marked, owed)
}

// NextUsed is that of a Txn, but without the firings, for which a reader has no index.
func (b *Board) NextUsed(prefix, after string) string {
	from, marked := max(prefix, after+"\x01"), ""
	markTable.in(b.published).ascend(from, b.at, func(ref string, _ *boardpb.Invalidation) bool { marked = ref; return false })
	return firstWithPrefix(prefix, firstHead(treesOf(b).citing, from), firstHead(treesOf(b).naming, from), marked)
}

// unindexedFirings visits the firings from below feature level 5. They are the oldest.
func (x *Txn) unindexedFirings(each func(*boardpb.Firing)) {
	if x.b.firingBytes == 0 {
		return
	}
	x.Firings(func(f *boardpb.Firing) bool {
		x.s.budget.Spend(limits.KeyWork)
		if f.Lineage == nil {
			each(f)
		}
		return f.Lineage == nil
	})
}

// Citing visits the records that cite ref, in the order of their refs and beginning at from. It returns the first for which each
// has returned false, or "".
func (x *Txn) Citing(ref, from string, each func(citing string) bool) (next string) {
	return x.walkKeys(&x.b.citing, ref, from, each)
}

// DropFirings gives up the items that triggers owe for a record, with their copy of it, and counts them. It leaves out those that
// this Txn has given up already.
func (x *Txn) DropFirings(ref string) (owed uint64) {
	drop := func(id string) {
		if f, found := lookup(x, firingTable, id); found && f.Ref == ref {
			x.s.budget.Spend(limits.ChangeWork)
			owed += uint64(len(f.Triggers))
			x.EraseFiles(f.Attachments)
			x.PutFiring(&boardpb.Firing{Rev: f.Rev, Sub: f.Sub})
		}
	}
	x.unindexedFirings(func(f *boardpb.Firing) { drop(keyOfFiring(f)) })
	eachPair(&x.b.lineage.firings.pairs, ref+"\x00", func(_, id string) bool { drop(id); return true })
	return owed
}

// DropFiringsSince is DropFirings for the events after a rev whose refs pass a test.
func (x *Txn) DropFiringsSince(rev uint64, test func(ref string) bool) (owed uint64) {
	firingTable.on(x.b).index.Ascend(revKey(rev+1, ""), func(_ string, r *Record[*boardpb.Firing]) bool {
		x.s.budget.Spend(limits.KeyWork)
		if ref := r.newest().Ref; test(ref) {
			owed += x.DropFirings(ref)
		}
		return true
	})
	return owed
}

// CitedSince visits the citations of the versions and messages that were written after a rev, each with the header of its record.
// An invalidation counts as a citation by no record. It tells whether the board still has all those events.
func (x *Txn) CitedSince(rev uint64, each func(cited string, by *boardpb.Entry)) (complete bool) {
	log := &x.b.changes
	for o := log.seekOr(rev+1, 0); o < log.next; o++ {
		x.s.budget.Spend(2 * limits.ReadWork)
		ev := log.at(o)
		header := x.MessageEntry(ev.Key)
		if ev.Surface == boardpb.Surface_SURFACE_KV {
			header = x.HeaderAt(ev.Key, ev.Version)
		}
		if ev.Kind == boardpb.Kind_KIND_INVALIDATE && header != nil {
			each(EntryRef(header), nil)
		}
		if header.GetRev() == ev.Rev {
			for _, cited := range header.GetCites() {
				each(cited, header)
			}
		}
	}
	return x.head.trimmedChange <= rev
}

// MessagesSince visits the messages of a rev and of all later ones, the newest first.
func (b *Board) MessagesSince(rev uint64, each func(*boardpb.Posted)) {
	messageTable.in(b.published).descend(numberKey(most), b.at, func(_ string, p *boardpb.Posted) bool {
		if p.Message.Rev >= rev {
			each(p)
		}
		return p.Message.Rev >= rev
	})
}

// FirstRevOf is the rev of a key's first version, or 0 if the board no longer has that.
func (b *Board) FirstRevOf(key string) uint64 {
	if k := b.Key(key); k != nil && k.versions[0].First {
		return k.versions[0].Rev
	}
	return 0
}

// Whole is the board without the limits that For has set.
func (b *Board) Whole() *Board {
	whole := *b
	whole.reader = nil
	return &whole
}

// View is the View that the board belongs to.
func (b *Board) View() *View { return b.view }
