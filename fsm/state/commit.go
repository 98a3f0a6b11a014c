package state

import (
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// Commit applies what was staged: first the records with their digests, then the orders
// derived from them, then the events. It takes a rev if an event was emitted, and tells
// whether it did. A panic in here leaves half a commit behind, so the caller must not
// recover it.
func (x *Txn) Commit() (rev uint64) {
	b, at := x.b, x.s.applied
	if x.empty() {
		return b.head.rev
	}
	x.trimTombstones()
	x.releaseSpared()
	x.trimRuns()
	dropped := x.droppedVersions()
	x.head.rev, b.taken = x.PendingRev(), b.taken[:0]
	for _, w := range b.triggers.stalls {
		w.dueBefore = w.dueOrAsked()
	}
	x.changed.each(func(t anyTable) { t.describe().commit(x, at) })
	b.unpublished |= x.changed
	for _, w := range b.triggers.stalls {
		x.commitStall(at, w)
	}
	x.leaveAncestry(at, dropped)
	x.commitTraces(at)
	x.dropSpentMarks(at)
	if x.compactEvents > 0 {
		x.trimEvents(&b.changes, &x.head.trimmedChange)
		x.trimEvents(&b.notes, &x.head.trimmedNote)
	}
	for _, ev := range x.events {
		x.countEventInDay(ev)
		x.appendEvent(ev)
	}
	x.s.served = append(x.s.served, x.served...)
	b.head = x.head
	x.s.touch(b)
	x.Discard()
	return b.head.rev
}

func (x *Txn) empty() bool {
	keepsEvents := len(x.events) == 0 && x.compactEvents == 0 && x.erased == nil
	return x.changed == 0 && keepsEvents && x.head == x.b.head
}

// PendingRev is the rev an answer names: the commit's, or the board's when it takes none.
func (x *Txn) PendingRev() uint64 {
	if len(x.events) > x.earlier.events {
		return x.head.rev + 1
	}
	return x.head.rev
}

// account moves the digest from one record's sum to another's.
func (x *Txn) account(minus, plus Sum) {
	x.b.sum = x.b.sum.minus(minus).plus(plus)
	x.s.sum = x.s.sum.minus(minus).plus(plus)
}

func commitPlain[V any](x *Txn, at uint64, of *plainTable[V], hash func(*encoder, string, V) Sum) {
	c, t := of.staged(x), of.on(x.b)
	for i := range c.list {
		ch := &c.list[i]
		if ch.drop {
			x.account(t.drop(at, ch.key), Sum{})
			continue
		}
		sum := hash(&x.s.enc, x.b.name, ch.v)
		x.account(t.put(at, ch.key, ch.v, sum), sum)
	}
}

func (x *Txn) commitKeys(at uint64) {
	for _, ch := range entryTable.staged(x).list {
		x.commitKey(at, &ch)
	}
}

func (x *Txn) commitKey(at uint64, ch *stagedChange[*Key]) {
	b := x.b
	ch.key = b.keptKey(ch.key)
	old := b.key(ch.key)
	var oldTotal, newTotal Sum
	var wasLive, isLive bool
	if old != nil {
		oldTotal, wasLive = old.total, !old.newest().Deleted
		old = x.commitBlanks(at, ch.key, old)
	}
	if ch.drop {
		entryTable.on(b).drop(at, ch.key)
	} else {
		newTotal, isLive = ch.v.total, !ch.v.newest().Deleted
		b.putKey(at, ch.key, ch.v)
	}
	if !isLive {
		delete(b.same, ch.key)
	}
	b.followVersions(ch.key, old, ch.v, x.LeaseBefore)
	b.followCurrent(at, ch.key, old, ch.v)
	b.followCites(old, ch.v)
	b.followAgeOfKey(ch.key, old, ch.v)
	if !wasLive || !isLive {
		b.followTomb(ch.key, old, b.packedLease(ch.key))
	}
	x.account(oldTotal, newTotal)
	if wasLive != isLive {
		b.count(ch.key, func(c *boardpb.NamespaceCounts) {
			if isLive {
				c.Entries++
			} else {
				c.Entries--
			}
		})
	}
}

func (b *board) setLike(key string) bool {
	space := b.space(key)
	return space == nil || space.Mode != boardpb.Mode_MODE_APPEND
}

// leaseChange is a staged lease on its way through the stages of a commit.
type leaseChange struct {
	recentKey
	was    storedLease
	old, l *boardpb.Lease
}

// commitLeases takes many leases through one stage at a time, because all stages together do not fit into the
// processor's cache for code.
func (x *Txn) commitLeases(at uint64) {
	b, together := x.b, len(x.leaseChanges)
	if commitsLeaseByLease(x) {
		together = 1
	}
	for part := range slices.Chunk(leaseTable.staged(x).list, together) {
		changes := x.leaseChanges[:len(part)]
		for i, ch := range part {
			key := b.keptKey(ch.key)
			changes[i] = leaseChange{recentKey{key, b.keys.find(key)}, b.storedLease(key), x.LeaseBefore(key), ch.v}
		}
		for _, ch := range changes {
			if ch.old != nil {
				x.s.forgetStored(b, ch.old, ch.was.now)
				b.unindexItem(ch.old)
			}
		}
		for i, ch := range changes {
			b.keys.recall(ch.recentKey)
			x.countLeaseInDay(ch.key, ch.old, ch.l)
			x.storeLease(at, ch.key, ch.l)
			changes[i].records = b.keys.find(ch.key)
		}
		for _, ch := range changes {
			if ch.l != nil {
				ch.l.Key = ch.key // the indexes must not keep the record that it was read from
				stored := ch.records.lease.value().now
				x.s.rememberLater(b, ch.l, stored)
				b.indexItem(ch.l, stored)
			}
		}
		for _, ch := range changes {
			b.keys.recall(ch.recentKey)
			x.followLease(ch.key, ch.was, ch.old, ch.l)
		}
		clear(changes)
	}
	x.commitTurns(at)
}

// followLease keeps the links, prices and counts of a lease that has just been stored.
func (x *Txn) followLease(key string, rec storedLease, old, l *boardpb.Lease) {
	b, next := x.b, x.b.storedLease(key)
	b.surplus += surplusOfLease(next, l) - surplusOfLease(rec, old)
	b.leasesExempt += exemptOfLease(next, l) - exemptOfLease(rec, old)
	b.leaseTotals.follow(rec, old, -1)
	b.leaseTotals.follow(next, l, +1)
	if hasLineage(old) || hasLineage(l) {
		b.followNeeds(key, old, l)
		b.followDoneAfter(key, old, l)
		b.followLineage(key, old, l)
		b.followAfter(key, activeAfter(old), activeAfter(l))
	}
	b.followFamily(key, old, l)
	b.followSentBack(key, old.GetRetried(), l.GetRetried())
	if IsPathLock(key) {
		x.s.lockChanged(b, key, old, l)
	}
	if !sameUntriedItem(old, l) { // one commit may unblock thousands, and this reads each key
		k := b.key(key)
		if b.followNames(key, k, old, l); !k.Live() {
			b.followTomb(key, k, rec.now)
		}
	}
	x.account(rec.sum(), next.sum())
	if old.Status() != l.Status() || old.GetAssignee() != l.GetAssignee() {
		b.count(key, func(c *boardpb.NamespaceCounts) {
			countLease(c, old, -1)
			countLease(c, l, +1)
		})
	}
}

func (x *Txn) commitLoops(at uint64) {
	for i := range loopTable.staged(x).list {
		ch := &loopTable.staged(x).list[i]
		old, _ := loopTable.on(x.b).get(ch.key)
		x.s.followLoop(x.b, old, ch.v)
		if ch.drop {
			x.s.hashPutOff()
			x.account(loopTable.on(x.b).drop(at, ch.key), Sum{})
		} else {
			copyLoop(changeInPlace(x, at, loopTable, ch.key, &x.s.unhashedLoops), ch.v)
		}
	}
}

// followLoop moves a loop's deadline, its nonce, and its place among those that live with it.
func (s *State) followLoop(b *board, old, l *boardpb.Loop) {
	b.followLoopName(old, l)
	if old.GetState() != l.GetState() || old.GetProcess() != l.GetProcess() {
		b.followWorker(old, l)
	}
	if old.GetState() != l.GetState() {
		if old.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE {
			b.active.Delete(old.Principal + "\x00" + old.Id)
		}
		if l.GetState() == boardpb.LoopState_LOOP_STATE_ACTIVE {
			b.active.Insert(l.Principal + "\x00" + l.Id)
		}
	}
	if old.GetState() == boardpb.LoopState_LOOP_STATE_ENDED {
		b.endedLoops.Delete(revKey(uint64(old.CheckTMs), old.Id))
	}
	if l.GetState() == boardpb.LoopState_LOOP_STATE_ENDED {
		b.endedLoops.Insert(revKey(uint64(l.CheckTMs), l.Id))
	}
	if old.GetCheckTMs() != l.GetCheckTMs() {
		if old.GetCheckTMs() > 0 {
			s.deadlines.Delete(Deadline{old.CheckTMs, b.name, DeadlineLoop, old.Id})
		}
		if l.GetCheckTMs() > 0 {
			s.deadlines.Set(Deadline{l.CheckTMs, b.name, DeadlineLoop, l.Id})
		}
	}
	if old != nil && l != nil && old.Nonce == l.Nonce && old.Principal == l.Principal && old.State == l.State {
		return
	}
	was, is := liveNonce(old), liveNonce(l)
	if was == is {
		return
	}
	if was != "" && b.nonces[was] == old.Id {
		delete(b.nonces, was)
	}
	if is != "" {
		if b.nonces == nil {
			b.nonces = map[string]string{}
		}
		b.nonces[is] = l.Id
	}
}

func liveNonce(l *boardpb.Loop) string {
	if l == nil || l.Nonce == "" || l.State == boardpb.LoopState_LOOP_STATE_ENDED {
		return ""
	}
	return l.Principal + "\x00" + l.Nonce
}

func (x *Txn) commitKept(at uint64) {
	t := keptTable.on(x.b)
	for _, ch := range keptTable.staged(x).list {
		if old, ok := t.get(ch.key); ok {
			var k boardpb.Kept
			old.readKept(&k)
			x.b.idem.follow(&k, -1)
		}
		if ch.drop {
			x.account(t.drop(at, ch.key), Sum{})
			continue
		}
		x.b.idem.follow(ch.v, +1)
		p := x.s.enc.packKept(x.b.name, ch.v)
		if planted.Bug("M6") { // as of windows
			p.sum = Sum{}
		}
		x.account(t.put(at, ch.key, p, p.sum), p.sum)
	}
}

// follow keeps the order and the counts of idempotency keys; a loop's window has neither.
func (o *idemOrder) follow(k *boardpb.Kept, n int) {
	o.stepBytes += n * len(k.Steps)
	i := strings.IndexAny(k.Id, "!/")
	if i < 0 || k.Id[i] == '/' {
		return
	}
	principal := k.Id[:i]
	if o.count[principal] += n; o.count[principal] == 0 {
		delete(o.count, principal)
	}
	at := revKey(uint64(k.KeptTMs), k.Id)
	if n > 0 {
		o.byTime.Set(at, k.Id)
		o.byOwner.Set(principal+"\x00"+at, k.Id)
	} else {
		o.byTime.Delete(at)
		o.byOwner.Delete(principal + "\x00" + at)
	}
}

// appendEvent adds an event to its log and lets the oldest go that may go: when enough
// newer ones of its class exist, or, of changes, when it is old. At most a few go per event, so the
// cost stays even; which ones depends on the state alone.
func (x *Txn) appendEvent(ev *boardpb.Event) {
	b := x.b
	changes, notes, age := Retention(b.settings)
	log, most, trimmed := &b.changes, changes, &x.head.trimmedChange
	if IsNote(ev.Kind) {
		log, most, trimmed, age = &b.notes, notes, &x.head.trimmedNote, math.MaxInt64 // of any age
	}
	if log.len() < most && x.s.atBudget() {
		most = min(most, max(log.len(), eventsAtBudget))
	}
	x.account(Sum{}, log.append(&x.s.enc, b.name, ev))
	for n := 0; n < 4 && log.len() > 1; n++ {
		if _, t := log.oldest(); log.len() <= most && x.T()-t < age {
			return
		}
		rev, sum := log.dropFirst()
		*trimmed = rev
		x.account(sum, Sum{})
	}
}

// IsNote tells a note from a change (SPEC F-32): notes never push changes out.
func IsNote(k boardpb.Kind) bool { return k >= boardpb.Kind_KIND_CONFLICT }
