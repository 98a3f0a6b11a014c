package state

import (
	boardpb "raftboard/fsm/pb"
)

// MakeRoom tells whether need more bytes fit under the board's cap. If they don't, it first gives
// up marks that nothing needs, then the oldest history of set-like keys (SPEC F-32), then the
// numbers of keys that are long gone, at most CompactPerWrite of each and what a large need takes, then the oldest history
// of files and of phases; lost history is said by one compaction event. The key that is about to be written keeps its numbers.
// The versions that items name stay.
func (x *Txn) MakeRoom(key string, need uint64) bool {
	if !x.FitsBudget(need) {
		return false
	}
	limit := x.b.maxBytes()
	full := func(uint64) bool { return x.head.liveBytes+need > limit }
	if !full(0) {
		return true
	}
	x.dropMarks(CompactPerWrite, func() bool { return full(0) })
	// Each version gives entryOverhead at least, but for a tombstone, before which there is another.
	highest := x.dropOld(CompactPerWrite+2*int(need/entryOverhead), full)
	if full(0) {
		x.dropTombs(key, CompactPerWrite, func() bool { return full(0) })
	}
	highest = max(highest, x.dropFileChanges(func(*boardpb.FileChange) bool { return full(0) }))
	x.gaveUp(max(highest, x.dropPhaseHistory(func() bool { return full(0) })))
	return !full(0)
}

// HasRoom tells whether need more bytes fit without giving anything up.
func (x *Txn) HasRoom(need uint64) bool {
	return x.head.liveBytes+need <= x.b.maxBytes() && x.FitsBudget(need)
}

// gaveUp says that a full board has no whole history below a rev any more; 0 is that nothing was lost.
func (x *Txn) gaveUp(rev uint64) {
	if rev == 0 {
		return
	}
	x.head.compactedRev = max(x.head.compactedRev, rev)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_COMPACTION, Surface: boardpb.Surface_SURFACE_BOARD,
		OldestRev: x.OldestRev(), Reason: "the board is full"})
}

// dropTombs forgets keys of which only numbers are left, the oldest first, while more
// says so. Their numbers become the board's floors, above which a key without a record
// starts: no version and no generation is given twice. A key whose lease is delayed stays until that is over.
func (x *Txn) dropTombs(except string, limit int, more func() bool) {
	const mostDelayed = 64 // this bounds the work of a commit; the keys behind so many have to wait too
	var oldest []string
	delayed := 0
	x.b.tombs.Scan(func(rk string) bool {
		_, key := splitRevKey(rk)
		switch l := x.b.packedLease(key); {
		case l != nil && l.status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED && !forgetsDelays(x):
			delayed++
		case key != except && entryTable.staged(x).lookup(key) == nil && x.leaseUnchanged(key):
			oldest = append(oldest, key)
		}
		return len(oldest) < limit && delayed < mostDelayed
	})
	for _, key := range oldest {
		if !more() {
			return
		}
		at, _ := tombAt(key, x.Key(key), x.b.packedLease(key))
		rev, _ := splitRevKey(at)
		x.forget(key, rev)
	}
}

// forget drops every record of a key that has had no value since rev.
func (x *Txn) forget(key string, rev uint64) {
	x.startCounting()
	x.head.forgottenRev = max(x.head.forgottenRev, rev)
	if k := x.Key(key); k != nil {
		x.head.versionFloor = max(x.head.versionFloor, k.newest().Version)
		for _, e := range k.versions {
			x.head.removeVersion(e)
		}
		entryTable.put(x, key, nil, true)
	}
	if l := x.Lease(key); l != nil {
		x.head.generationFloor = max(x.head.generationFloor, l.Generation)
		x.head.liveBytes -= leaseOverhead + x.pastBytes(key)
		x.forgetAttempts(l, nil)
		x.endLeaseScopes(l, nil)
		leaseTable.put(x, key, nil, true)
	}
	if x.Conflicts(key) != nil {
		conflictTable.put(x, key, nil, true)
	}
	x.forgetReaders(key)
}

// trimTombstones keeps the number of keys that are long gone under its limit.
func (x *Txn) trimTombstones() {
	surplus := x.b.tombs.Len() - x.b.maxTombstones()
	if surplus <= 0 {
		return
	}
	x.dropTombs("", 4, func() bool { surplus--; return surplus >= 0 })
}

// followTomb keeps the order of keys of which only numbers are left: no live entry, and a
// lease that is free or none. old and oldLease are the records before the change.
func (b *board) followTomb(key string, old *Key, oldLease *packed) {
	if IsLock(key) {
		return // that of a phase stays with the number of its grants, and that of a path leaves no record
	}
	if at, was := tombAt(key, old, oldLease); was {
		b.tombs.Delete(at)
	}
	if at, is := tombAt(key, b.key(key), b.packedLease(key)); is {
		b.tombs.Insert(at)
	}
}

func tombAt(key string, k *Key, l *packed) (at string, is bool) {
	if k == nil && l == nil {
		return "", false
	}
	var rev uint64
	if k != nil {
		if !k.newest().Deleted {
			return "", false
		}
		rev = k.newest().Rev
	}
	if l != nil {
		if l.leaseState() != boardpb.LeaseState_LEASE_STATE_FREE {
			return "", false
		}
		rev = max(rev, l.Rev)
	}
	return revKey(rev, key), true
}

// dropOld gives up to limit replaced versions and earlier states of leases and phases, those first
// that were replaced first, while more says so of the rev that replaced the next one. It
// returns the highest such rev: from it on, all that is left is whole. 0 is none.
func (x *Txn) dropOld(limit int, more func(rev uint64) bool) (highest uint64) {
	x.oldestFirst(func(r replaced) bool {
		if limit == 0 || !more(r.by) {
			return false
		}
		limit--
		key := *r.key
		x.oldFrom = replaced{r.by, r.version, new(key + "\x00")} // the next write of this Txn goes on from there
		switch k := x.Key(key); {
		case r.version == ofPhase:
			rec, _ := phaseTable.on(x.b).get(key)
			dropState(x, stateOf{ofPhase, key}, phaseTable, rec, r.by, func(p hashedPhase) *boardpb.Phase { return p.Phase })
		case r.version == ofLease:
			x.dropLeaseState(key, r.by)
		case k == nil || k.versions[0].Version > r.version:
			return true // given up in this Txn already
		case k.versions[0].Version < r.version && dropsNamedVersions(x):
			return true
		case k.HasAppended():
			return true // this Txn appended to it
		default:
			next := newKey(k)
			for next.versions[0].Version <= r.version { // those before it are named, and will be spared
				x.dropOldest(key, next)
			}
			entryTable.put(x, key, next, false)
		}
		highest = r.by
		return true
	})
	return highest
}

// CompactBefore gives up what no read at a rev or above needs: versions and states that it
// or an earlier one replaced, and events before it. It costs what it gives up: an operator's act.
func (x *Txn) CompactBefore(rev uint64) {
	x.compact(rev, func(replaced uint64) bool { return replaced <= rev })
}

// CompactSome stages a bounded part of CompactBefore, the oldest first, and tells whether that was all.
func (x *Txn) CompactSome(rev uint64) (done bool) {
	left := CompactPerStep
	x.compact(rev, func(replaced uint64) bool {
		if replaced <= rev {
			left--
		}
		return replaced <= rev && left >= 0
	})
	for _, log := range []*eventLog{&x.b.changes, &x.b.notes} {
		if last := log.first + CompactEventsPerStep; last < log.next {
			x.compactEvents = min(x.compactEvents, log.at(last).Rev+1)
		}
	}
	return (left >= 0 || x.changed == 0) && x.compactEvents == rev
}

func (x *Txn) compact(rev uint64, more func(replaced uint64) bool) {
	x.dropOld(1<<31, more)
	x.dropFileChanges(func(c *boardpb.FileChange) bool { return more(c.Rev) })
	if !keepsAllPhaseHistory(x) {
		x.dropOldPhaseData(more)
	}
	x.compactEvents = rev
	x.head.compactedRev = max(x.head.compactedRev, rev)
}

// trimEvents carries out at Commit what CompactBefore announced.
func (x *Txn) trimEvents(log *eventLog, trimmed *uint64) {
	for log.len() > 0 {
		if rev, _ := log.oldest(); rev >= x.compactEvents {
			return
		}
		x.s.meter.spendLittle(int(log.first))
		rev, sum := log.dropFirst()
		*trimmed = rev
		x.account(sum, Sum{})
	}
}

// stagedLen is how many records a table will have after the staged changes.
func stagedLen[V any](x *Txn, of *plainTable[V]) int {
	c, t := of.staged(x), of.on(x.b)
	n := t.len()
	for i := range c.list {
		switch _, exists := t.get(c.list[i].key); {
		case exists && c.list[i].drop:
			n--
		case !exists && !c.list[i].drop:
			n++
		}
	}
	return n
}
