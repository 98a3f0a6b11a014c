package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker can store partial work, such as a checkpoint, under its claim of an item. The attempt lists those versions, so
// that the next attempt can resume from them.

// addPartial notes that a worker is storing the next version of a key under a claim, and tells whether
// that claim has ended.
func addPartial(x *state.Txn, claim *boardpb.LeaseRef, key string) (late bool) {
	l := x.Lease(claim.Key)
	if l == nil && x.AtLevel(state.Level3) {
		return true // the claim was a lock that has ended, and its record made room for this write
	}
	next := state.CloneLease(l)
	refs, omitted := &next.PartialRefs, &next.PartialOmitted
	if late = l.State != held || l.Generation != claim.Generation; late {
		i := slices.IndexFunc(l.Previous, func(p *boardpb.Previous) bool { return p.Generation == claim.Generation })
		if i < 0 {
			return true
		}
		next.Previous = slices.Clone(l.Previous)
		next.Previous[i] = state.ClonePrevious(l.Previous[i])
		refs, omitted = &next.Previous[i].PartialRefs, &next.Previous[i].PartialOmitted
		if isOutdated(next.Previous[i]) {
			refs = &next.Previous[i].OutdatedRefs
		}
	}
	switch {
	case x.AtLevel(state.Level2):
		*refs, *omitted = newestPartials(x, claim, key, *refs, *omitted)
	case len(*refs) < state.MaxPartialRefs: // level 1 keeps the first ones
		*refs = append(slices.Clone(*refs), refOf(key, x.NextVersion(key)))
	default:
		return late
	}
	next.Rev = x.Rev()
	x.PutLease(next)
	return late
}

// newestPartials puts the next version of a key first, in place of its older versions. omitted counts
// the keys that no longer fit into the list.
func newestPartials(x *state.Txn, claim *boardpb.LeaseRef, key string, refs []string, omitted uint32) ([]string, uint32) {
	next := []string{refOf(key, x.NextVersion(key))}
	for _, ref := range refs {
		if other, _, _ := strings.Cut(ref, "@"); other != key {
			next = append(next, ref)
		}
	}
	if len(next) <= state.MaxPartialRefs {
		return next, omitted
	}
	// A key that was left out before only trades places with the one that drops out now.
	if before := x.Key(key).NewestHeader().GetForClaim(); omitted == 0 || before.GetKey() != claim.Key || before.GetGeneration() != claim.Generation {
		omitted++
	}
	return next[:state.MaxPartialRefs], omitted
}
