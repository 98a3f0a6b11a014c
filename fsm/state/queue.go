package state

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// An item is a posted key with a lease record. This file counts items by status, enters them into the board's indexes,
// and gives a ready item its position in the queue.

func isReady(l *boardpb.Lease) bool   { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY }
func isDelayed(l *boardpb.Lease) bool { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED }
func isHeld(l *boardpb.Lease) bool    { return l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD }
func isDone(l *boardpb.Lease) bool    { return l.Status() == boardpb.ItemStatus_ITEM_STATUS_DONE }

// countLease adds one lease to the count of its status, or with sign -1 takes it away.
func countLease(c *boardpb.NamespaceCounts, l *boardpb.Lease, sign int) {
	n := uint64(sign) // -1 wraps, and adding it subtracts
	countStatus(c, l.Status(), n)
	isForSomebody := l.GetAssignee() != "" || l.GetQuestion()
	if isForSomebody && l.Pending() {
		c.Assigned += n
	}
}

func countStatus(c *boardpb.NamespaceCounts, s boardpb.ItemStatus, n uint64) {
	switch s {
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
	case boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		c.Cancelled += n
	}
}

// CountStatus adds n items with one status to c.
func CountStatus(c *boardpb.NamespaceCounts, s boardpb.ItemStatus, n uint64) {
	countStatus(c, s, n)
	c.Entries += n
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

// indexItem enters a lease record into the indexes that have to be rebuilt when the board's namespaces change.
func (b *board) indexItem(l *boardpb.Lease, stored *packed) {
	if space := b.space(l.Key); space != nil {
		b.statuses.add(l, stored)
		b.followItem(space, l, +1)
	} else if IsPathLock(l.Key) {
		b.followLock(l, +1)
	}
}

// unindexItem undoes indexItem.
func (b *board) unindexItem(l *boardpb.Lease) {
	if space := b.space(l.Key); space != nil {
		b.statuses.remove(l)
		b.followItem(space, l, -1)
	} else if IsPathLock(l.Key) {
		b.followLock(l, -1)
	}
}

// followItem enters an item into the counts and indexes that follow its state, such as those of its queue and its queue's rules.
// With sign -1 it takes the item out.
func (b *board) followItem(space *Space, l *boardpb.Lease, sign int) {
	in := b.sectionOf(l.Key, leaseinfo.Audience(l))
	for _, r := range in.rules {
		r.counts.add(l, sign)
	}
	b.queueOf(space).follow(in, l, sign)
	b.patterns.follow(in, l, sign, b)
	b.followFinished(l, sign)
	b.countForFollowers(l, sign)
	for _, w := range b.triggers.stalls {
		if w.on.Match(l.Key) {
			w.items.Add(l, sign)
		}
	}
	b.followExpiry(space, l, sign)
	b.followAgeOfItem(space, l, sign)
}

// followExpiry enters an item into the indexes from which retention removes finished items, or with sign -1 takes it out.
func (b *board) followExpiry(space *Space, l *boardpb.Lease, sign int) {
	switch {
	case !space.expires(l), b.isAwaited(l.Key): // retention does not apply, or a job waits for the item
	case l.Lineage.GetSparedFor() != "": // it is kept for an item that comes after it
		b.followSparedItem(l, sign)
	case sign > 0:
		b.expiring[space.Number].of(l).Insert(revKey(l.Rev, l.Key))
	default:
		b.expiring[space.Number].of(l).Delete(revKey(l.Rev, l.Key))
	}
}

// eachMatching calls each for the committed lease records of a pattern. It reuses one Lease message for all calls.
func (b *board) eachMatching(p Pattern, each func(*boardpb.Lease)) {
	l, prefix := new(boardpb.Lease), p.Prefix()
	leaseTable.on(b).index.Ascend(prefix, func(key string, r *Record[storedLease]) bool {
		b.meter.spend(1)
		if p.Match(key) && b.space(key) != nil {
			r.newest().now.readLease(l)
			each(l)
		}
		return !p.Literal() && strings.HasPrefix(key, prefix)
	})
}

// ItemKeys calls each for the keys with a lease record and their statuses, in order from one key on.
// What this Txn staged does not show.
func (x *Txn) ItemKeys(from string, each func(key string, status boardpb.ItemStatus) bool) {
	leaseTable.on(x.b).index.Ascend(from, func(key string, r *Record[storedLease]) bool { return each(key, r.newest().now.status()) })
}

// notePosting sets the fields of a lease that describe its item when the key is posted, and clears them when the item is deleted.
func (x *Txn) notePosting(old, l *boardpb.Lease) {
	if old != nil && old.Posted != l.Posted && !itemsInheritAttempts(x) {
		forgetPast(l)
	}
	switch {
	case !l.Posted:
		clearItemFields(l)
		x.noteRemoval(old)
		x.handUpChildren(old)
		x.noteLost(old)
		x.endRunsOf(old)
	case !old.GetPosted() && !postsGoUnrecorded(x):
		l.PostedVersion = x.Key(l.Key).NewestVersion()
		l.PostedPos = x.takeQueuePos()
		l.HasAttachments = x.HasAttachments() && x.Key(l.Key).Live() && x.Key(l.Key).newest().lists&listsFiles != 0
		if l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED {
			l.EndedBy = boardpb.EndedBy_ENDED_BY_UNSPECIFIED // the reopening concerned an earlier, deleted item under this key
		}
	}
}

// clearItemFields clears the fields that a lease has only while its key is a posted item.
func clearItemFields(l *boardpb.Lease) {
	l.PostedVersion, l.PostedPos = 0, 0
	l.Poster = ""
	l.Priority = nil
	l.DelayMs = 0
	l.Needs, l.After = nil, nil
	l.NeedsPos, l.LostNeed = 0, 0
	l.ExpectedDependents, l.ExpectedBy = 0, nil
	l.Assignee, l.FirstAssignee = "", ""
	l.Question = false
	l.ChildOf = 0
	l.Lineage = nil
	l.HasAttachments = false
	l.Cancelled = false
	l.Retried, l.Rounds = nil, nil
	l.FinishedOn = ""
}

// forgetPast runs when an item is deleted or posted. It clears the earlier attempts, so that a new item does not inherit those at
// a deleted item, or at a key that was claimed without being posted. If the key is held when it is posted, nothing is cleared:
// the holder has written the key's first value, and goes on with its own work.
func forgetPast(l *boardpb.Lease) {
	if !l.Posted {
		l.Previous, l.PartialRefs, l.PartialOmitted = nil, nil, 0
	} else if l.State == boardpb.LeaseState_LEASE_STATE_FREE {
		l.Previous = nil
		l.Attempts, l.EarlierAttempts = 0, 0
		l.FreeTMs = 0
		l.Reason, l.ResultRef = "", ""
		l.EndedBy, l.EndedTMs, l.EndedWallMs = boardpb.EndedBy_ENDED_BY_UNSPECIFIED, 0, 0
	}
}

// placeInQueue gives a ready item its position. An item that nobody has tried keeps its place in the order of posting, however
// long it was delayed or blocked. An item that is ready again after an attempt goes to the end, unless keepsPlace says otherwise.
func (x *Txn) placeInQueue(l *boardpb.Lease) {
	switch {
	case !isReady(l):
		l.QueuePos = 0
	case l.QueuePos > 0: // it has a position already
	case l.PostedPos > 0 && x.keepsPlace(l) && l.EndedBy != boardpb.EndedBy_ENDED_BY_REOPENED:
		l.QueuePos = l.PostedPos
	default:
		l.QueuePos = x.takeQueuePos()
	}
}

// keepsPlace tells whether an item is untried, or the log of its last failure lets it keep its place in the queue.
func (x *Txn) keepsPlace(l *boardpb.Lease) bool {
	if l.Attempts == 0 {
		return true
	}
	return len(l.Previous) > 0 && l.Previous[0].BlamesItem && x.AttemptLog(l.Key, l.Previous[0].Generation).GetKeepsPlace()
}

// NextQueuePos is above the position of every item that is posted.
func (x *Txn) NextQueuePos() uint64 { return x.head.nextQueuePos }

func (x *Txn) takeQueuePos() uint64 {
	x.head.nextQueuePos++
	return x.head.nextQueuePos - 1
}

// PostedVersion is the version of a key that posted its item. An item from feature level 1 does not record it. For such
// an item it is the first version since the key was last deleted, or one that the history has already dropped.
func PostedVersion(l *boardpb.Lease, k *Key) uint64 {
	isFromLevel1 := l.GetPosted() && l.PostedVersion == 0
	if !isFromLevel1 || k == nil || k.newest().Deleted {
		return l.GetPostedVersion()
	}
	i := k.Find(k.deleted() + 1)
	// If older versions were dropped, and a holder of the lease wrote the oldest kept one, then the input is among the dropped
	// ones.
	if i == 0 && !k.versions[0].First && k.versions[0].header().Generation > 0 {
		return k.versions[0].Version - 1
	}
	return k.versions[i].Version
}

// FirstItem is the first key under a prefix, starting at from, that is an item and passes the test matches, or "". It decodes no record.
func (b *Board) FirstItem(prefix, from string, matches func(key string) bool) (first string) {
	b.packedLeases(max(prefix, from), func(key string, l *packed) bool {
		within := strings.HasPrefix(key, prefix)
		if within && matches(key) && isItemRecord(key, l) {
			first = key
		}
		return within && first == ""
	})
	return first
}

// isItemRecord tells whether a lease record has a status and is not that of a lock.
func isItemRecord(key string, l *packed) bool {
	return !IsLock(key) && l.status() != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED
}
