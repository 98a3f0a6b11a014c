package state

import (
	"slices"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// OutdateWork marks the partial work of all earlier attempts at l, which must be a copy, as outdated.
func OutdateWork(l *boardpb.Lease) {
	l.Previous = slices.Clone(l.Previous)
	for i, p := range l.Previous {
		l.Previous[i] = WithOutdatedWork(p)
	}
}

// WithOutdatedWork returns a copy of an attempt in which its partial work is marked as outdated, so that nobody resumes from it.
func WithOutdatedWork(p *boardpb.Previous) *boardpb.Previous {
	if p = ClonePrevious(p); len(p.PartialRefs) > 0 {
		p.OutdatedRefs, p.PartialRefs = p.PartialRefs, nil
	}
	return p
}

// outdateWorkOnOldInputs keeps an attempt from resuming work that was made from other results than its own. It runs when the record
// of an item changes from old to l. An input that changes during an attempt has marked the item, and a later change shows at the grant.
func (x *Txn) outdateWorkOnOldInputs(old, l *boardpb.Lease) {
	hasWork := func(p *boardpb.Previous) bool { return len(p.PartialRefs) > 0 }
	newest := slices.IndexFunc(l.Previous, hasWork)
	if newest < 0 || isDone(l) || handsOnAnyResult(x) {
		return
	}
	switch {
	case isHeld(old):
		if hasEnded := !isHeld(l) || l.Generation != old.Generation; hasEnded && lineage.OutdatedBy(old) != "" {
			OutdateWork(l)
		}
	case isHeld(l):
		ref, _ := ParseRef(l.Previous[newest].PartialRefs[0])
		if x.inputsChangedAfter(l, x.HeaderAt(ref.Key, ref.Number).GetRev()) {
			OutdateWork(l)
		}
	}
}
