package insight

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The reasons why the sums of a run may be too low.
const (
	// PartialLimited is given to every reader with a limited token, so that it tells nothing of the keys outside that token.
	PartialLimited = "limited"
	// PartialIncomplete says that a descendant's counts may be missing: another job has taken it over, it was removed before
	// feature level 7, or there are too many names.
	PartialIncomplete = "incomplete"
)

// runSums are the sums of some items of a run.
type runSums struct {
	sums       sums
	incomplete bool
}

// partial says why the sums may be too low, or is "".
func (r *runSums) partial(b *state.Board) string {
	_, omitsNames := r.sums[omittedCounts]
	switch {
	case b.Scope() != nil:
		return PartialLimited
	case r.incomplete || omitsNames:
		return PartialIncomplete
	}
	return ""
}

// add adds an item, and those of its removed descendants whose keys the reader's token is known to cover. names is as in addNaming.
func (r *runSums) add(b *state.Board, names sums, key string, left leftovers) {
	item := b.CountsOfItem(key)
	r.sums.addNaming(names, item, item.GetAttempts()...)
	r.incomplete = r.incomplete || left.incomplete
	for _, removed := range left.removed {
		if b.Scope().Covers(removed.Pattern) {
			for _, c := range removed.Sums {
				r.sums.addNamed(names, c.Name, c.Value)
			}
		}
	}
}

// leftovers are what the removed descendants of an item have left with it.
type leftovers struct {
	removed    []*boardpb.RemovedCounts
	incomplete bool
}

func leftoversOf(b *state.Board, l *boardpb.Lease) leftovers {
	if l.Generation == 0 { // its job has never run
		return leftovers{}
	}
	if run := b.RunCounts(l); run != nil {
		return leftovers{run.Removed, run.Incomplete}
	}
	// If it has had children, that was before feature level 7, when a removed one left no counts.
	return leftovers{incomplete: b.JobWait(l.Key, "").GetLost() || hasChildren(b, l) && b.LastRemovalPos() > l.PostedPos}
}

// hasRemovedChildren tells whether removed descendants of an item have left sums that the reader may see.
func hasRemovedChildren(b *state.Board, l *boardpb.Lease) bool {
	isCovered := func(r *boardpb.RemovedCounts) bool { return len(r.Sums) > 0 && b.Scope().Covers(r.Pattern) }
	return l.Generation > 0 && slices.ContainsFunc(b.RunCounts(l).GetRemoved(), isCovered)
}

// RunSums adds up items with their descendants. An item belongs to the job that has posted it last, so runs that do not contain
// each other share no cost. However the items contain each other, each descendant is visited once for all of them.
type RunSums struct {
	b      *state.Board
	wanted map[string]*runSums // nil until it is added up
}

// NewRunSums takes the keys for which Of will be called, if there are several.
func NewRunSums(b *state.Board, keys ...string) RunSums {
	s := RunSums{b, make(map[string]*runSums, len(keys))}
	for _, key := range keys {
		s.wanted[key] = nil
	}
	return s
}

// Of returns what all attempts at an item and at its descendants have counted, and why that may be too low.
func (s RunSums) Of(key string) (counts []*boardpb.Count, partial string) {
	run := s.addUp(key)
	return run.sums.list(), run.partial(s.b)
}

// addUp recurses only into wanted items, so no deeper than their number, however long a chain of children is.
func (s RunSums) addUp(root string) *runSums {
	if known := s.wanted[root]; known != nil {
		return known
	}
	run := &runSums{sums: sums{}}
	s.wanted[root] = run // stored first, which ends the walk even if a forged file has links in a circle
	var l boardpb.Lease
	for left := []string{root}; len(left) > 0; {
		key := left[len(left)-1]
		left = left[:len(left)-1]
		if !s.b.PeekLease(key, &l) {
			continue
		}
		run.add(s.b, run.sums, key, leftoversOf(s.b, &l))
		s.b.LinkedChildren(&l, func(child string) bool {
			switch _, isWanted := s.wanted[child]; {
			case !s.b.Scope().Reaches(child): // as in a tree, what lies below it is left out too
			case isWanted:
				run.absorb(s.addUp(child))
			default:
				left = append(left, child)
			}
			return true
		})
	}
	return run
}

func (r *runSums) absorb(other *runSums) {
	r.incomplete = r.incomplete || other.incomplete
	// In order, so that every read omits the same names.
	for _, c := range other.sums.list() {
		r.sums.addNamed(r.sums, c.Name, c.Value)
	}
}
