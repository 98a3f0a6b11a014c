package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A worker can store partial work, such as a checkpoint, under its claim of an item. The attempt lists those versions, so
// that the next attempt can resume from them.

// addPartial adds the version of key that is about to be written to the partial work of a claim. late says that the claim
// has already ended.
func addPartial(x *state.Txn, claim *boardpb.LeaseRef, key string) (late bool) {
	l := x.Lease(claim.Key)
	if l == nil && !locksOutlastWrites(x) {
		return true // the claim was a lock that has ended, and its record was removed to make room for this write
	}
	next := state.CloneLease(l)
	refs, omitted := &next.PartialRefs, &next.PartialOmitted
	// A late write belongs to an earlier attempt, and is listed there if the item still lists that attempt.
	late = l.State != held || l.Generation != claim.Generation
	if late {
		i := slices.IndexFunc(l.Previous, func(p *boardpb.Previous) bool { return p.Generation == claim.Generation })
		if i < 0 {
			return true
		}
		next.Previous = slices.Clone(l.Previous)
		next.Previous[i] = state.ClonePrevious(l.Previous[i])
		refs, omitted = &next.Previous[i].PartialRefs, &next.Previous[i].PartialOmitted
		if isOutdated(next.Previous[i]) { // the attempt worked from an input or a result that has been replaced
			refs = &next.Previous[i].OutdatedRefs
		}
	}
	if keepsFirstPartials(x) {
		if len(*refs) >= state.MaxPartialRefs {
			return late
		}
		*refs = append(slices.Clone(*refs), refOf(key, x.NextVersion(key)))
	} else {
		*refs, *omitted = newestPartials(x, claim, key, *refs, *omitted)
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
	// The list is full, so its oldest key drops out. If this claim wrote key before, then key is one of the omitted ones. It
	// only trades places with the key that drops out, and the count stays.
	if before := x.Key(key).NewestHeader().GetForClaim(); omitted == 0 || before.GetKey() != claim.Key || before.GetGeneration() != claim.Generation {
		omitted++
	}
	return next[:state.MaxPartialRefs], omitted
}
