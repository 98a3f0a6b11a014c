package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// A lease record has the status of an item, or says who holds a key. It keeps its earlier states for reads of earlier revs. This
// file stores, loads and decodes those records. Most done items are "folded": one compact record stands for all three of their
// states, which are ready, held and done (see record_folded.go).

var leaseTable = new(table[storedLease, *boardpb.Lease]) // constant: the table, indexed by key

// storedLease is a lease record as its table holds it. Its zero value is no record.
type storedLease struct {
	now  *packed
	past *series[*packed] // nil if it has no earlier states, or if now is folded and stands for them too
}

// leaseWithPast is the place of a lease in its table together with its earlier states, in one allocation.
type leaseWithPast struct {
	link  version[storedLease]
	past  series[*packed]
	first [2]*packed
}

func (s storedLease) sum() Sum {
	switch {
	case s.now == nil:
		return Sum{}
	case s.past == nil:
		return s.now.sum
	}
	return s.now.sum.plus(s.past.total)
}

// earlier is how many earlier states there are.
func (s storedLease) earlier() int {
	switch {
	case s.past != nil:
		return len(s.past.versions)
	case s.now.isFolded():
		return foldedStates - 1
	}
	return 0
}

// leaseStates lists the states of a record. It rebuilds those of a folded record, and needs the board's name for their digests.
func leaseStates(s storedLease, board string) leaseRecord {
	switch {
	case s.past != nil:
		return leaseRecord{s.now, *s.past}
	case s.now.isFolded():
		return unfold(s.now, board)
	}
	return leaseRecord{now: s.now}
}

// eachReplacement calls each for the revs that replaced the earlier states.
func (s storedLease) eachReplacement(each func(by uint64)) {
	if s.now.isFolded() {
		_, was := s.now.readFolded()
		each(was.heldRev)
		each(s.now.Rev)
		return
	}
	rec := leaseStates(s, "")
	for i := range rec.past.versions {
		each(rec.replacedAt(i))
	}
}

// putLease stores the states of a lease. It copies a short list of earlier states, because the caller may have built that list in
// the scratch array Txn.shortPast.
func (b *board) putLease(at uint64, key string, rec leaseRecord) {
	if len(rec.past.versions) == 0 {
		leaseTable.on(b).link(key, &version[storedLease]{stamp: at, value: storedLease{now: rec.now}})
		return
	}
	stored := &leaseWithPast{past: rec.past}
	if len(rec.past.versions) <= len(stored.first) {
		stored.past.versions, stored.past.waste = append(stored.first[:0], rec.past.versions...), 0
	}
	stored.link.stamp, stored.link.value = at, storedLease{rec.now, &stored.past}
	leaseTable.on(b).link(key, &stored.link)
}

func (b *board) packedLease(key string) *packed { return b.storedLease(key).now }

// lease decodes the committed lease of a key, or returns nil.
func (b *board) lease(key string) *boardpb.Lease { return b.packedLease(key).lease() }

// unpackedLeases are the committed leases that the open Txn has read, as messages from the pool.
type unpackedLeases struct {
	list   []unpackedLease
	places [4096]uint8 // a hash table from the digest of a record to its index in list; an index may be out of date
}

type unpackedLease struct {
	from  *packed
	lease *boardpb.Lease
}

// LeaseBefore returns the lease of a key as it was before this Txn, or nil. It is valid until the next Txn begins.
func (x *Txn) LeaseBefore(key string) *boardpb.Lease {
	p := x.b.packedLease(key)
	if p == nil {
		return nil
	}
	u := &x.unpacked
	place := &u.places[p.sum[0]%uint64(len(u.places))]
	if int(*place) < len(u.list) && u.list[*place].from == p {
		return u.list[*place].lease
	}
	l := x.s.leases.next()
	p.readLease(l)
	if len(u.list) > math.MaxUint8 {
		clear(u.list)
		u.list = u.list[:0]
	}
	*place = uint8(len(u.list))
	u.list = append(u.list, unpackedLease{p, l})
	return l
}

// storeLease makes l the next state of a lease record, or drops the record if l is nil.
func (x *Txn) storeLease(at uint64, key string, l *boardpb.Lease) {
	b, e := x.b, &x.s.enc
	was := b.storedLease(key)
	// No earlier state is kept if the record is new, is dropped, or was dropped and made again in this Txn.
	if was.now == nil || begunAnew(was.now, l) {
		was.eachReplacement(func(by uint64) { b.old.Delete(replaced{by, ofLease, b.keyRef(key)}) })
		if l == nil {
			leaseTable.on(b).drop(at, key)
		} else {
			b.putLease(at, key, leaseRecord{now: e.repackLease(b.name, l, was.now)})
		}
		return
	}
	before := leaseStates(was, b.name)
	next := before
	// A short list of earlier states is changed in a scratch array, which saves an allocation. putLease copies it out.
	if len(next.past.versions) < len(x.shortPast) {
		next.past.versions = append(x.shortPast[:0], next.past.versions...)
		defer clear(x.shortPast[:])
	}
	// The record can fold if l will be its third state.
	triesFold := mayFold(l) && len(before.past.versions) == 1 && before.now.Rev != l.Rev
	// succeed makes its last argument the present state. Packing l would be wasted if the record then folds, so a bare header
	// stands in for l.
	if triesFold {
		x.doneHeader = leaseHeader(l, e.lease(b.name, l))
		succeed(x, stateOf{ofLease, key}, &next, before.now, &x.doneHeader)
	} else {
		succeed(x, stateOf{ofLease, key}, &next, before.now, e.repackLease(b.name, l, before.now))
	}
	followStates(b, stateOf{ofLease, key}, &before, &next)
	folded := false
	if triesFold && len(next.past.versions) == foldedStates-1 {
		if all := e.fold(next.past.versions, x.LeaseBefore(key), l, next.sum()); all != nil {
			next = leaseRecord{now: all}
			folded = true
		}
	}
	if triesFold && !folded {
		// The record did not fold after all, so the bare header must give way to the whole state.
		next.now = e.packLease(b.name, l)
	}
	b.putLease(at, key, next)
}

// loadLease adds the states of one lease from a snapshot, oldest first. It returns the sum of their digests.
func (s *State) loadLease(b *board, key string, states []*packed, peek *leasePeek) (sum Sum) {
	// The record exists already only if the file is forged: in a real snapshot, all states of one lease come in a row.
	was := b.storedLease(key)
	rec := leaseStates(was, b.name)
	if was.now != nil {
		s.forgetLease(b, was.now.lease())
	} else {
		rec.past.versions = s.txn.shortPast[:0]
		defer clear(s.txn.shortPast[:])
	}
	for _, p := range states {
		if rec.now != nil {
			rec.past.push(rec.now)
		}
		rec.now = p
		sum = sum.plus(p.sum)
	}
	l := peek.of(rec.now)
	s.rememberLease(b, l)
	if len(rec.past.versions) == foldedStates-1 && mayFold(l) {
		var held boardpb.Lease
		rec.past.versions[1].readLease(&held)
		if all := s.enc.fold(rec.past.versions, &held, l, rec.sum()); all != nil {
			rec = leaseRecord{now: all}
		}
	}
	b.putLease(0, key, rec)
	// Add the record to the board's totals and memory accounts.
	stored := b.storedLease(key)
	b.unindexed += historyMemory*stored.earlier() + surplusOfLease(stored, l)
	b.leasesExempt += exemptOfLease(stored, l)
	b.leaseTotals.follow(stored, l, +1)
	b.loading.resident += leaseOverhead + pastOverhead*uint64(stored.earlier()) + listBytes(l)
	return sum
}

// leasePeek reads one stored lease after another into the same memory, earlier attempts included.
type leasePeek struct {
	from     *packed
	lease    boardpb.Lease
	attempts attemptRoom
}

// of decodes a lease, or returns nil if p is nil. The message and its attempts are valid until the next call.
func (k *leasePeek) of(p *packed) *boardpb.Lease {
	switch {
	case p == nil:
		return nil
	case p == k.from: // k.lease holds it already
	case p.large() != nil:
		p.readLease(&k.lease)
	case p.isFolded():
		p.readDone(&k.lease, &k.attempts)
	default:
		r := p.reader()
		r.attempts = &k.attempts
		r.lease(&k.lease)
	}
	k.from = p
	return &k.lease
}

// attemptRoom is the memory for the earlier attempts of one lease.
type attemptRoom []*boardpb.Previous

// extend adds one attempt to a list that earlier calls of extend have built. The attempt may hold old data, so the caller must
// overwrite it. If room is nil, extend allocates a new attempt.
func (room *attemptRoom) extend(list []*boardpb.Previous) []*boardpb.Previous {
	if room == nil {
		return append(list, new(boardpb.Previous))
	}
	n := len(list) + 1
	if n > len(*room) {
		*room = append(*room, new(boardpb.Previous))
	}
	return (*room)[:n:n]
}
