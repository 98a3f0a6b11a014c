package state

import (
	"slices"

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
