package state

import (
	"cmp"
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// Steps and waits have no history, so a fork of the past gets only those that the source still has. Without them a job would pay
// for its steps and ask its questions again, so such a fork is refused. The earlier states of an item name the waits that have
// suspended it, which shows that records are gone. Steps leave no such trace.

// lostSpan is a range of revs at which the job of an item relied on a wait that the board no longer has.
type lostSpan struct {
	key         string
	from, until uint64 // until is the first rev after the range
}

// LostWait returns an item whose job was in or past a wait at rev that the board b no longer has, or "". It also returns the first
// rev from there on without such an item.
func (s *State) LostWait(b *Board, rev uint64) (key string, whole uint64) {
	if forksIgnoreLostWaits(s) || rev >= b.Rev() {
		return "", rev
	}
	var spans []lostSpan
	leaseTable.walk(b, func(stored storedLease) bool {
		// A folded record has only been ready, held and done.
		if stored.now.Rev > rev && !stored.now.isFolded() {
			b.meter.spend(1)
			spans = append(spans, b.lostSpans(stored.history())...)
		}
		return true
	})
	slices.SortStableFunc(spans, func(a, b lostSpan) int { return cmp.Compare(a.from, b.from) })
	for _, span := range spans {
		if span.from <= rev && rev < span.until {
			key, rev = cmp.Or(key, span.key), span.until
		}
	}
	return key, rev
}

// lostSpans looks only at the newest wait before each state, because a job never forgets a wait and keeps a later one.
func (b *Board) lostSpans(states []*boardpb.Lease) (spans []lostSpan) {
	var isLost bool
	for i, l := range states[:len(states)-1] {
		switch name, generation := leaseinfo.LastWait(l); {
		case isDone(l) || !l.Posted:
			isLost = false
		case name != "":
			// A wait of a later attempt may have taken the name.
			w, found := jobWaitTable.in(b.published).get(jobWaitID(l.Key, name), b.at)
			isLost = !found || w.Generation > generation
		}
		if isLost {
			spans = append(spans, lostSpan{l.Key, l.Rev, states[i+1].Rev})
		}
	}
	return spans
}

// lackOfFork is Lack for a board of the past that a fork has read. It also counts the waits that are gone.
func (s *State) lackOfFork(then *Board) uint64 {
	if _, whole := s.LostWait(then.Today(), max(then.Rev(), then.Lack())); whole > then.Rev() {
		return whole
	}
	return 0
}
