package board

import (
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A job keeps its children from being purged, and an unfinished item keeps those that it needs. But a purge of parked or cancelled
// items may select such a keeper too. The item that it keeps then goes with it, whatever the order of their keys. The keepers are
// removed first, so a purge that stops halfway leaves no item without its children or prerequisites.

// keeperSearch finds out which of the items that a purge selects have to stay. It lasts for one step.
type keeperSearch struct {
	purger
	op      *boardpb.Purge
	selects func(*boardpb.Lease) bool
	// stays has the answers so far, and true is final. An item on the path of the current search is entered as false, which ends a
	// circle of keepers. So a search that finds an item to stay takes back the false answers that it has given.
	stays map[string]bool
	// reads counts the keepers that all searches have looked at. The purge charges them to the budget when its step ends.
	reads int

	// free has the items that the current search has found free to go, each behind its keepers. It means nothing once mustStay has
	// returned true.
	free []string
}

// openItem is an item on the path of a search, with the keepers that the search has yet to look at.
type openItem struct {
	key     string
	keepers []*boardpb.Lease
}

// mustStay tells whether a chain of keepers leads from an item to one that the purge does not take. If not, s.free lists that item
// and those of its keepers that no earlier search has listed. It does not recurse, because a chain can be very long.
func (s *keeperSearch) mustStay(l *boardpb.Lease) bool {
	s.free = nil
	if s.staysAnyway(l) {
		return true
	}
	path := []openItem{{keepers: []*boardpb.Lease{l}}}
	for len(path) > 1 || len(path[0].keepers) > 0 {
		top := &path[len(path)-1]
		if len(top.keepers) == 0 {
			s.free = append(s.free, top.key)
			path = path[:len(path)-1]
			continue
		}
		next := top.keepers[0]
		top.keepers = top.keepers[1:]
		if _, isKnown := s.stays[next.Key]; isKnown {
			continue
		}
		s.stays[next.Key] = false
		keepers, oneStays := s.keepersOf(next)
		path = append(path, openItem{next.Key, keepers})
		if oneStays {
			s.keepPath(path[1:])
			return true
		}
	}
	return false
}

// staysAnyway tells whether an item is known to stay, without a look at its keepers.
func (s *keeperSearch) staysAnyway(l *boardpb.Lease) bool {
	return s.stays[l.Key] || !s.selects(l) || s.willBeNeeded(l)
}

func (s *keeperSearch) keepersOf(l *boardpb.Lease) (keepers []*boardpb.Lease, oneStays bool) {
	s.x.Keepers(l, func(keeper *boardpb.Lease) bool {
		s.reads++
		if keeper != nil {
			keepers = append(keepers, keeper)
			oneStays = s.staysAnyway(keeper)
		}
		return !oneStays
	})
	return keepers, oneStays
}

func (s *keeperSearch) keepPath(path []openItem) {
	for _, item := range path {
		s.stays[item.key] = true
	}
	// Keepers can form a circle, so an item may have seemed free only because the answer for its keeper was still open.
	for _, key := range s.free {
		delete(s.stays, key)
	}
}

// consider removes an item behind its keepers, or counts it as needed. It returns false if the step has no room for all of them.
func (s *keeperSearch) consider(key string) (finished bool) {
	l := s.x.Lease(key)
	switch {
	case l == nil || !s.selects(l): // nil if it has gone as the keeper of an earlier key
		return true
	case s.mustStay(l):
		s.tally.Needed++
		return true
	case s.dryRun: // each keeper is counted at its own key
		s.free = []string{key}
	}
	for i, next := range s.free {
		l := s.x.Lease(next)
		isFull := i > 0 && s.isFull() // a step always takes its first item, so that the purge gets on
		if isFull || !s.dryRun && s.awaitsFollowUp(l) {
			return false
		}
		s.x.Budget().Spend(2 * limits.ChangeWork)
		s.removeItem(l, s.op.KeepResults)
	}
	return true
}

// awaitsFollowUp tells whether this step has removed a keeper of an item, and left it to a follow-up to release the item.
func (s *keeperSearch) awaitsFollowUp(l *boardpb.Lease) (awaits bool) {
	if !s.x.LeavesFollowUps() {
		return false
	}
	s.x.Keepers(l, func(*boardpb.Lease) bool {
		awaits = true
		return false
	})
	return awaits || l.Dependents > 0
}
