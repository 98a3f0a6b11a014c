package state

import (
	"cmp"

	"github.com/tidwall/btree"

	boardpb "raftboard/fsm/pb"
)

func isReady(l *boardpb.Lease) bool   { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY }
func isDelayed(l *boardpb.Lease) bool { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED }
func isDone(l *boardpb.Lease) bool    { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE }

// countLease adds one lease to the count of its status, or with sign -1 takes it away.
func countLease(c *boardpb.NamespaceCounts, l *boardpb.Lease, sign int) {
	n := uint64(sign) // -1 wraps, and adding it subtracts
	switch l.Status() {
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		c.Held += n
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		c.Parked += n
	case boardpb.ItemStatus_ITEM_STATUS_DONE:
		c.Done += n
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		c.Blocked += n
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		c.Delayed += n
	case boardpb.ItemStatus_ITEM_STATUS_READY:
		c.Ready += n
	}
}

// CountItem adds an item to the counts of a pattern, or with sign -1 takes it away.
func CountItem(c *boardpb.NamespaceCounts, l *boardpb.Lease, sign int) {
	countLease(c, l, sign)
	if l.Posted {
		c.Entries += uint64(sign)
	}
}

// Priority is that of an item, from 0 (first) to LastPriority.
func Priority(l *boardpb.Lease) uint32 {
	if l == nil || l.Priority == nil {
		return DefaultPriority
	}
	return *l.Priority
}

// CompareQueued orders ready items as claims take them.
func CompareQueued(a, b *boardpb.Lease) int {
	return cmp.Or(cmp.Compare(Priority(a), Priority(b)), cmp.Compare(a.GetQueuePos(), b.GetQueuePos()))
}

// readyQueue holds the keys of ready items by priority and position.
type readyQueue struct {
	byPriority []btree.Map[uint64, string] // nil until the first item: most namespaces never have one
}

func (q *readyQueue) add(l *boardpb.Lease) {
	if q.byPriority == nil {
		q.byPriority = make([]btree.Map[uint64, string], LastPriority+1)
	}
	q.byPriority[Priority(l)].Load(l.QueuePos, l.Key)
}

func (q *readyQueue) remove(l *boardpb.Lease) {
	if q.byPriority != nil {
		q.byPriority[Priority(l)].Delete(l.QueuePos)
	}
}

// first is the most urgent item behind a position; pos 0 means that there is none.
func (q *readyQueue) first(after uint64) (pos uint64, key string) {
	for i := 0; i < len(q.byPriority) && pos == 0; i++ {
		q.byPriority[i].Ascend(after+1, func(p uint64, k string) bool {
			pos, key = p, k
			return false
		})
	}
	return pos, key
}

// NextQueued is the first ready item of a namespace behind a position; 0 is none.
// What this Txn staged does not show.
func (x *Txn) NextQueued(s *Space, after uint64) (pos uint64, key string) {
	return x.b.queues[s.Number].first(after)
}

// indexItem enters a lease record into the orders that depend on the table of namespaces.
func (b *board) indexItem(l *boardpb.Lease, stored *packed) {
	space := b.space(l.Key)
	if space == nil {
		return
	}
	if l.QueuePos > 0 {
		b.queues[space.Number].add(l)
	}
	if space.expires(l) {
		b.expiring[space.Number].Insert(revKey(l.Rev, l.Key))
	}
	b.statuses.add(stored)
	b.patterns.follow(l, +1, leaseTable.on(b).len())
}

// unindexItem undoes indexItem.
func (b *board) unindexItem(l *boardpb.Lease) {
	space := b.space(l.Key)
	if space == nil {
		return
	}
	if l.QueuePos > 0 {
		b.queues[space.Number].remove(l)
	}
	if space.expires(l) {
		b.expiring[space.Number].Delete(revKey(l.Rev, l.Key))
	}
	b.statuses.remove(l)
	b.patterns.follow(l, -1, leaseTable.on(b).len())
}

// notePosting fills in what belongs to one posting of a key, and clears it when the item is deleted.
func (x *Txn) notePosting(old, l *boardpb.Lease) {
	if old != nil && old.Posted != l.Posted && x.AtLevel(Level3) {
		forgetPast(l)
	}
	switch {
	case !l.Posted:
		l.PostedVersion, l.PostedPos, l.Priority, l.Needs, l.ExpectedDependents, l.DelayMs = 0, 0, nil, nil, 0, 0
	case !old.GetPosted() && x.AtLevel(Level2):
		l.PostedVersion, l.PostedPos = x.Key(l.Key).NewestVersion(), x.takeQueuePos()
		if l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED {
			l.EndedBy = boardpb.EndedBy_ENDED_BY_UNSPECIFIED // that was the item deleted before this one
		}
	}
}

// forgetPast keeps the attempts at a deleted item, or at a key that was only claimed by name, from the
// next item under that key. A holder that writes the first value of its key goes on with its own work.
func forgetPast(l *boardpb.Lease) {
	if !l.Posted {
		l.Previous, l.PartialRefs, l.PartialOmitted = nil, nil, 0
	} else if l.State == boardpb.LeaseState_LEASE_STATE_FREE {
		l.Previous, l.Attempts, l.EarlierAttempts, l.FreeTMs, l.Reason, l.ResultRef = nil, 0, 0, 0, "", ""
		l.EndedBy, l.EndedTMs, l.EndedWallMs = boardpb.EndedBy_ENDED_BY_UNSPECIFIED, 0, 0
	}
}

// placeInQueue gives a ready item its position. An item that nobody has tried keeps its place in the
// order of posting, however long it was delayed or blocked. One that comes back goes to the end.
func (x *Txn) placeInQueue(l *boardpb.Lease) {
	switch {
	case !isReady(l):
		l.QueuePos = 0
	case l.QueuePos > 0:
	case l.PostedPos > 0 && l.Attempts == 0 && l.EndedBy != boardpb.EndedBy_ENDED_BY_REOPENED:
		l.QueuePos = l.PostedPos
	default:
		l.QueuePos = x.takeQueuePos()
	}
}

func (x *Txn) takeQueuePos() uint64 {
	x.head.nextQueuePos++
	return x.head.nextQueuePos - 1
}

// PostedVersion is the version of a key that posted its item. An item from feature level 1 does not
// record it: there it is the first version since the key was last deleted, or one that is no longer kept.
func PostedVersion(l *boardpb.Lease, k *Key) uint64 {
	if !l.GetPosted() || l.PostedVersion > 0 || k == nil || k.newest().Deleted {
		return l.GetPostedVersion()
	}
	i := k.Find(k.deleted() + 1)
	if i == 0 && !k.versions[0].First && k.versions[0].entry().Generation > 0 {
		return k.versions[0].Version - 1 // the oldest one that is left was written by a holder
	}
	return k.versions[i].Version
}
