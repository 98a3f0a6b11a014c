package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// statusIndex holds six sets of items by key, so that reads find them without a walk over the many ready and done ones.
// The first three sets have the held, parked and delayed items. The set at triedSlot has the items that are parked, being
// retried or often sent back. The one at diskSlot has the ready items that some workers' disks cannot hold. The one at
// questionSlot has the ready items that may need a person although no job is waiting for them.
type statusIndex [6]struct {
	items     packedMap
	published *packedMap // the copy that Views hold; nil after a change
}

type publishedStatuses [6]*packedMap

const triedSlot, diskSlot, questionSlot = 3, 4, 5

// Retrying tells whether an item is unfinished after an earlier attempt. It is false if the last attempt ended only because its
// job began to wait, for other items or for the clock.
func Retrying(l *boardpb.Lease) bool {
	if len(l.GetPrevious()) > 0 && leaseinfo.Suspension(l.Previous[0]) != "" {
		return false
	}
	awaitsRetry := l.State == boardpb.LeaseState_LEASE_STATE_FREE && l.Attempts > 0
	runsAgain := isHeld(l) && l.Attempts > 1
	return l.Posted && (awaitsRetry || runsAgain)
}

func isTried(l *boardpb.Lease) bool {
	return Retrying(l) || l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED || leaseinfo.HasManyRounds(l)
}

// MayNeedPerson is true for an open question, and for an assigned item that was retried, because a job may have asked with that.
func MayNeedPerson(l *boardpb.Lease) bool {
	isAssignedAgain := l.GetAssignee() != "" && l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED
	return (l.GetQuestion() || isAssignedAgain) && isReady(l)
}

func statusSlot(s boardpb.ItemStatus) (slot int, indexed bool) {
	switch s {
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		return 0, true
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		return 1, true
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		return 2, true
	}
	return 0, false
}

func (x *statusIndex) add(l *boardpb.Lease, stored *packed) {
	if i, indexed := statusSlot(stored.status()); indexed {
		x[i].items.Set(stored.key(), stored)
		x[i].published = nil
	}
	if isLeftToOtherDisks(l) {
		x[diskSlot].items.Set(stored.key(), stored)
		x[diskSlot].published = nil
	}
	if MayNeedPerson(l) {
		x[questionSlot].items.Set(stored.key(), stored)
		x[questionSlot].published = nil
	}
	if isTried(l) {
		x[triedSlot].items.Set(stored.key(), stored)
		x[triedSlot].published = nil
	}
}

func (x *statusIndex) remove(l *boardpb.Lease) {
	if i, indexed := statusSlot(l.Status()); indexed {
		x[i].items.Delete(l.Key)
		x[i].published = nil
	}
	if isLeftToOtherDisks(l) {
		x[diskSlot].items.Delete(l.Key)
		x[diskSlot].published = nil
	}
	if MayNeedPerson(l) {
		x[questionSlot].items.Delete(l.Key)
		x[questionSlot].published = nil
	}
	if isTried(l) {
		x[triedSlot].items.Delete(l.Key)
		x[triedSlot].published = nil
	}
}

func (x *statusIndex) publish() (out publishedStatuses) {
	for i := range x {
		if x[i].published == nil && x[i].items.Len() > 0 {
			x[i].published = x[i].items.Copy()
		}
		out[i] = x[i].published
	}
	return out
}

// ItemsWithStatus calls each for the items with one status, from a key on. It reuses one message for all, so each must copy what
// it keeps. Held, parked and delayed items come from the index, unless b shows an earlier rev, or only one execution (one
// run of a team that uses the board repeatedly).
func (b *Board) ItemsWithStatus(s boardpb.ItemStatus, from string, each func(key string, l *boardpb.Lease) bool) {
	const withLocks = false
	peek := peeking(each, withLocks)
	if i, indexed := statusSlot(s); !indexed || b.past != nil || b.execution != "" {
		b.packedLeases(from, func(key string, l *packed) bool { return l.status() != s || peek(key, l) })
	} else if treesOf(b).statuses[i] != nil {
		treesOf(b).statuses[i].Ascend(from, peek)
	}
}

// TriedItems is like ItemsWithStatus, for the items that are parked, being retried or often sent back. It looks at no others, and
// always shows the present.
func (b *Board) TriedItems(from string, each func(key string, l *boardpb.Lease) bool) {
	if tried := treesOf(b).statuses[triedSlot]; tried != nil {
		const withLocks = false
		tried.Ascend(from, peeking(each, withLocks))
	}
}

// OpenQuestions is like TriedItems, for the ready items that are questions, or are assigned to somebody and were retried.
func (b *Board) OpenQuestions(from string, each func(key string, l *boardpb.Lease) bool) {
	if questions := treesOf(b).statuses[questionSlot]; questions != nil {
		const withLocks = false
		questions.Ascend(from, peeking(each, withLocks))
	}
}

// RetryingKeys is TriedItems without the parked and done items. It decodes no record.
func (b *Board) RetryingKeys(from string, each func(key string) bool) {
	if tried := treesOf(b).statuses[triedSlot]; tried != nil {
		tried.Ascend(from, func(key string, l *packed) bool {
			hasEnded := l.status() == boardpb.ItemStatus_ITEM_STATUS_PARKED || l.status() == boardpb.ItemStatus_ITEM_STATUS_DONE
			return hasEnded || each(key)
		})
	}
}

// CountStatuses counts the items under a prefix whose keys pass a test. It decodes no record, so it does not fill in the count
// Assigned.
func (b *Board) CountStatuses(prefix string, matches func(key string) bool) *boardpb.NamespaceCounts {
	c := new(boardpb.NamespaceCounts)
	b.packedLeases(prefix, func(key string, l *packed) bool {
		if isItemRecord(key, l) && matches(key) {
			CountStatus(c, l.status(), 1)
		}
		return strings.HasPrefix(key, prefix)
	})
	return c
}

// ItemsUnder calls each for the lease records of a pattern whose status passes a test, which may be nil. It reads no
// other records, and uses one message for all.
func (b *Board) ItemsUnder(p Pattern, wanted func(boardpb.ItemStatus) bool, each func(*boardpb.Lease) bool) {
	const withLocks = false
	prefix := p.Prefix()
	peek := peeking(func(_ string, l *boardpb.Lease) bool { return each(l) }, withLocks)
	b.packedLeases(prefix, func(key string, l *packed) bool {
		hasWantedStatus := wanted == nil || wanted(l.status())
		// A literal pattern matches only one key, so both returns end its walk after the first record.
		if !hasWantedStatus || !p.Match(key) {
			return !p.Literal() && strings.HasPrefix(key, prefix)
		}
		return peek(key, l) && !p.Literal()
	})
}

// ExpiredLeases is like ItemsWithStatus, for the leases under a prefix that are free because they ran out. It decodes no others.
func (b *Board) ExpiredLeases(prefix string, each func(key string, l *boardpb.Lease) bool) {
	const withLocks = false
	peek := peeking(each, withLocks)
	b.packedLeases(prefix, func(key string, l *packed) bool {
		return strings.HasPrefix(key, prefix) && (!l.hasExpired() || peek(key, l))
	})
}
