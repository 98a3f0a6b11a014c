package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// Retention removes done and cancelled items by itself, once a namespace has more of them, or older ones, than its
// settings keep. This file orders those items, keeps the deadline for the next removal, and removes a key.

// overdue is a deadline that has always passed, even during the grace after an election.
const overdue = -GraceCapMs

// retains tells whether the namespace limits how many done items stay, or for how long.
func (s *Space) retains() bool { return s.KeepDone > 0 || s.KeepDoneMs > 0 }

// Retains tells whether any namespace removes done items by itself.
func (s *Schema) Retains() bool { return len(s.retaining) > 0 }

// expires tells whether the retention of the namespace applies to an item. It does not while an unfinished item needs this one,
// or while items that will need it have been announced but not posted.
func (s *Space) expires(l *boardpb.Lease) bool {
	if !s.retains() || !isDone(l) && !l.Cancelled {
		return false
	}
	return l.Dependents == 0 && l.ExpectedDependents == 0
}

// expiringItems are the done and the cancelled items that a namespace's retention applies to, by rev and key. Each
// kind has its own count, so that cancelling a backlog pushes out no results.
type expiringItems [2]stringSet

func (e *expiringItems) of(l *boardpb.Lease) *stringSet {
	if l.Cancelled {
		return &e[1]
	}
	return &e[0]
}

// eachExpiring visits both kinds of each namespace that has a retention.
func (b *board) eachExpiring(each func(space *Space, items *stringSet)) {
	for _, space := range b.schema.retaining {
		each(space, &b.expiring[space.Number][0])
		each(space, &b.expiring[space.Number][1])
	}
}

// expiry is the board time at which a done item is removed, if it is the oldest of count such items. math.MaxInt64 means never.
func (s *Space) expiry(l *boardpb.Lease, count int) int64 {
	switch {
	case s.KeepDone > 0 && count > int(s.KeepDone):
		return overdue
	case s.KeepDoneMs > 0:
		return l.EndedTMs + s.KeepDoneMs
	}
	return math.MaxInt64
}

// followRetention moves the board's deadline for removing done items. A closed board stays as it is.
func (s *State) followRetention(b *board) {
	if b.retentionPutOff {
		return
	}
	var next Deadline
	b.eachExpiring(func(space *Space, done *stringSet) {
		oldest, found := done.Min()
		if !found || b.head.closedRev > 0 {
			return
		}
		_, key := splitRevKey(oldest)
		t := space.expiry(b.lease(key), done.Len())
		isEarliest := next.Kind == 0 || t < next.T // Kind 0 means that there is no deadline yet
		if t != math.MaxInt64 && isEarliest {
			next = Deadline{T: t, Board: b.name, Kind: DeadlineRetention}
		}
	})
	// An expired item is "spared" while another item waits to come after it. Once none waits, it is "unwanted", and due at once.
	if b.lineage.spared.unwanted.Len() > 0 && b.head.closedRev == 0 {
		next = Deadline{T: overdue, Board: b.name, Kind: DeadlineRetention}
	}
	if next == b.retention {
		return
	}
	s.deadlines.Delete(b.retention)
	b.retention = next
	if next.Kind != 0 {
		s.deadlines.Set(next)
	}
}

// RetentionDue tells whether a board has done items that its namespaces no longer keep.
func (s *State) RetentionDue(board string) bool {
	d := s.boards[board].retention
	return d.Kind != 0 && s.Passed(d.T)
}

// Expired lists up to limit items that their namespaces no longer keep. For each namespace it lists the done items and then the
// cancelled ones, each kind with the oldest first. What this Txn staged does not show.
func (x *Txn) Expired(limit int) (keys []string) {
	x.b.eachExpiring(func(space *Space, items *stringSet) {
		count := items.Len()
		items.Scan(func(at string) bool {
			_, key := splitRevKey(at)
			t := space.expiry(x.LeaseBefore(key), count)
			if len(keys) == limit || t == math.MaxInt64 || !x.Passed(t) {
				return false
			}
			keys = append(keys, key)
			count--
			return true
		})
	})
	return keys
}

// KeyBytes is what the versions and the lease record of a key count for against the board's cap.
func (x *Txn) KeyBytes(key string) (n uint64) {
	if k := x.Key(key); k != nil {
		for _, e := range k.versions {
			n += e.entryBytes()
		}
	}
	x.eachSpared(key, func(p *packed) bool { n += p.entryBytes(); return true })
	if l := x.Lease(key); l != nil {
		n += leaseOverhead + x.pastBytes(key) + listBytes(l)
	}
	return n
}

// Remove forgets a key that nobody holds or needs, with all its history, and leaves no tombstone. It returns the version that a
// tombstone would have had. It raises the board's floors, above which the versions and generations of new keys begin, so that
// none of the key's numbers is used again.
func (x *Txn) Remove(key string) (version uint64) {
	version = x.NextVersion(key)
	if x.Key(key).Live() {
		x.head.keys--
	}
	l := x.Lease(key)
	x.noteRemoval(l)
	x.handUpChildren(l)
	x.noteLost(l)
	x.endRunsOf(l)
	x.linkNeeds(l, nil)
	x.forget(key, x.Rev())
	x.head.versionFloor = max(x.head.versionFloor, version)
	return version
}

// LeaseKeys calls each for the keys with a lease record, in order from one key on.
// What this Txn staged does not show.
func (x *Txn) LeaseKeys(from string, each func(key string) bool) {
	leaseTable.on(x.b).index.Ascend(from, func(key string, _ *Record[storedLease]) bool { return each(key) })
}

// EntryKeys is LeaseKeys for the keys with versions.
func (x *Txn) EntryKeys(from string, each func(key string) bool) {
	entryTable.on(x.b).index.Ascend(from, func(key string, _ *Record[*Key]) bool { return each(key) })
}
