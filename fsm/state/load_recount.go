package state

import (
	boardpb "raftboard/fsm/pb"
)

// recount derives all counts, queues and indexes of a board from its records. It is linear in the size of the board, so it
// runs only on rare occasions, such as a restore or an operator's change of the namespaces.
func (b *board) recount() {
	// One bit for each table: all tables count as changed.
	b.unpublished = 1<<len(tables) - 1
	b.last.key, b.last.space, b.claimedLast = "", nil, nil
	b.counts = make([]*boardpb.NamespaceCounts, len(b.schema.spaces))
	b.uncounted = nil
	b.finished = stringMap{}
	b.queues = make([]*readyQueue, len(b.schema.spaces))
	b.patterns = patternQueues{}
	b.neededBy, b.onceNeededBy, b.wide = links{}, links{}, nil
	b.after = afterIndex{}
	b.followers, b.doneFollowers = links{}, links{}
	b.locks = links{}
	b.sentBack, b.work, b.workMemory = links{}, links{}, 0
	b.lineage, b.family, b.shownFamily, b.adopted = lineageIndex{}, nil, nil, 0
	// Methods such as followRuns update an index for a change from an old value to a new one. Here the old value is always nil.
	runsTable.on(b).scan(func(_ string, r *Record[*boardpb.PatternRuns]) bool { b.followRuns(nil, r.newest()); return true })
	b.indexRules()
	const recounting = true
	b.indexTriggers(recounting)
	b.countFirings()
	b.indexLogs()
	b.indexSuspensions()
	b.day = daySize{}
	usageTable.on(b).index.Scan(func(_ string, r *Record[*boardpb.Usage]) bool { b.day.add(r.newest(), +1); return true })
	b.recountReferences()
	b.recountStore()
	b.countsBytes = tableMemory(b, countsTable, countsMemory)
	b.reviewBytes = tableMemory(b, reviewTable, reviewMemory) + tableMemory(b, pointerTable, pointerMemory)
	b.expiring, b.statuses = nil, statusIndex{}
	if len(b.schema.retaining) > 0 {
		b.expiring = make([]expiringItems, len(b.schema.spaces))
	}
	for i, space := range b.schema.spaces {
		b.counts[i] = &boardpb.NamespaceCounts{Pattern: space.Pattern.String()}
	}
	b.tombs, b.citing = stringSet{}, stringSet{}
	b.shared, b.idle, b.lineage.spentMarks = nil, stringSet{}, nil
	b.paths = numberMap{}
	fileTable.on(b).scan(func(_ string, r *Record[*boardpb.File]) bool {
		if f := r.newest(); !f.Deleted {
			b.paths.Set(f.Path, f.Number)
		}
		return true
	})
	b.recountAges()
	b.recountKeysAndLeases()
	phaseTable.on(b).scan(func(id string, r *Record[*phaseRecord]) bool {
		followStates(b, stateOf{ofPhase, id}, nil, r.newest())
		return true
	})
	markTable.on(b).scan(func(ref string, _ *Record[*boardpb.Invalidation]) bool { b.followMark(ref); return true })
}

// recountKeysAndLeases indexes the keys, their citations and the leases, and sorts the versions that it finds on the way.
func (b *board) recountKeysAndLeases() {
	var old replacedList   // the replaced versions and lease states that a full board may give up
	var named replacedList // the replaced versions that an item still refers to
	current := b.recountKeys(&old, &named)
	var currentOrder order
	var currentAuthors authors
	// aside may sort a large list in another goroutine. It returns a function that waits for the sort.
	awaitCurrent := b.meter.aside(current.count, func(m *meter) { currentOrder, currentAuthors = current.order(m) })
	b.recountCites()
	b.recountLeases(&old)
	var oldOrder replacedOrder
	awaitOld := b.meter.aside(old.count, func(m *meter) { oldOrder = old.order(m) })
	b.named = named.order(b.meter)
	awaitCurrent()
	awaitOld()
	b.current = currentOrder
	b.authors = currentAuthors
	b.old = oldOrder
}

// recountKeys counts the keys, and collects their current and their replaced versions.
func (b *board) recountKeys(old, named *replacedList) *currentItems {
	current := &currentItems{keys: make([]keyItems, 0, entryTable.on(b).len())}
	var peek leasePeek
	lease := func(key string) *boardpb.Lease { return peek.of(b.packedLease(key)) }
	hasLeases := leaseTable.on(b).len() > 0
	entryTable.on(b).scan(func(key string, r *Record[*Key]) bool {
		k := r.newest()
		space := b.space(key)
		if k.newest().Deleted {
			b.followTomb(key, nil, nil)
		} else {
			b.count(key, func(c *boardpb.NamespaceCounts) { c.Entries++ })
			current.add(space, key, currentOf(space, k))
		}
		// Appended versions do not replace each other, so such a key has no replaced versions.
		if k.HasAppended() || !b.setLike(key) {
			return true
		}
		for i, v := range k.versions[:len(k.versions)-1] {
			b.meter.spend(1)
			list := old
			if hasLeases && isNamed(k, key, v.Version, v.writtenFor, lease) {
				list = named
			}
			list.add(replaced{k.versions[i+1].Rev, v.Version, b.keyRef(key)})
		}
		return true
	})
	return current
}

func (b *board) recountCites() {
	ancestryTable.on(b).scan(func(_ string, r *Record[*boardpb.Ancestry]) bool { b.indexAncestry(r.newest(), +1); return true })
	entryTable.on(b).scan(func(_ string, r *Record[*Key]) bool { b.followCites(nil, r.newest()); return true })
	sparedTable.on(b).scan(func(_ string, r *Record[*packed]) bool {
		b.cite(r.newest().header(), true)
		b.followWork(r.newest(), true)
		return true
	})
	messageTable.on(b).scan(func(_ string, r *Record[*boardpb.Posted]) bool {
		b.cite(messageEntry(r.newest().Message), true)
		return true
	})
}

// recountLeases indexes the leases, and collects their earlier states.
func (b *board) recountLeases(old *replacedList) {
	var peek leasePeek
	b.surplus, b.leasesExempt, b.unindexed = 0, 0, 0
	b.leaseTotals, b.loading = leaseTotals{}, loadProgress{}
	// Followers, the pending items that come after others, are indexed last. followAfter counts the items of a new pattern by
	// itself, so indexItem would count them a second time if it ran later.
	var followers []*packed
	leaseTable.on(b).scan(func(key string, r *Record[storedLease]) bool {
		rec := r.newest()
		l := peek.of(rec.now)
		b.surplus += surplusOfLease(rec, l)
		b.leasesExempt += exemptOfLease(rec, l)
		b.leaseTotals.follow(rec, l, +1)
		rec.eachReplacement(func(by uint64) {
			b.meter.spend(1)
			old.add(replaced{by, ofLease, b.keyRef(key)})
		})
		b.count(key, func(c *boardpb.NamespaceCounts) { countLease(c, l, 1) })
		b.indexItem(l, rec.now)
		b.followNeeds(key, nil, l)
		b.followDoneAfter(key, nil, l)
		b.followLineage(key, nil, l)
		b.followFamily(key, nil, l)
		b.followSentBack(key, nil, l.Retried)
		if l.State == boardpb.LeaseState_LEASE_STATE_FREE {
			b.followTomb(key, nil, nil)
		}
		if len(activeAfter(l)) > 0 {
			followers = append(followers, rec.now)
		}
		return true
	})
	for _, p := range followers {
		l := p.lease()
		b.followAfter(l.Key, nil, l.After)
	}
}
