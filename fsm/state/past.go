package state

import (
	"slices"
	"sort"

	boardpb "raftboard/fsm/pb"
)

// past is a board as it was right after a commit, made from what is retained (SPEC F-28).
// Reads go through it one by one, and it notes when one of them does not reach back that
// far: only what a read really looks at may make it fail.
type past struct {
	meter     *meter
	rev       uint64
	forgotten uint64 // below it, keys may have existed of which nothing is left
	lack      uint64 // the lowest rev at which everything looked at is known; 0: rev is
}

// At is the board as it was right after the commit rev, which must not be above the head.
// Its keys and leases are those of then; its settings, counts, loops and events are not.
// Whatever was read from it holds only if Lack is 0 afterwards. One goroutine may use it.
func (b *Board) At(rev uint64) *Board {
	then := *b
	then.past, then.rests = &past{meter: b.meter, rev: rev, forgotten: b.head.forgottenRev}, nil
	return &then
}

// Rev is the newest commit the board shows.
func (b *Board) Rev() uint64 {
	if b.past != nil {
		return b.past.rev
	}
	return b.head.rev
}

// Lack is the lowest rev at which everything that was read through this Board is retained,
// if what was read does not reach back to the rev it shows; else 0.
func (b *Board) Lack() uint64 {
	if b.LostInExecution() != "" {
		return b.scope.lostRev
	}
	if b.past == nil {
		return 0
	}
	return b.past.lack
}

// Today is the board as it is, where b shows what it was at a rev.
func (b *Board) Today() *Board {
	if b.past == nil {
		return b
	}
	today := *b
	today.past = nil
	return &today
}

// Past tells whether the board shows an earlier commit than the newest.
func (b *Board) Past() bool { return b.past != nil }

func (p *past) miss(rev uint64) {
	if rev > p.rev {
		p.lack = max(p.lack, rev)
	}
}

// key is what a key was at the rev, or nil if it had no record.
func (p *past) key(k *Key) *Key {
	p.meter.spend(1)
	if k == nil {
		p.miss(p.forgotten)
		return nil
	}
	n := sort.Search(len(k.versions), func(i int) bool { return k.versions[i].Rev > p.rev })
	switch oldest := k.versions[0]; {
	case n == len(k.versions):
		return k
	case n > 0:
		then := &Key{series: series[*packed]{versions: k.versions[:n:n]}, marks: &keyMarks{deleted: k.deleted()}}
		if then.deleted() > then.versions[n-1].Version { // only since then
			then.marks.deleted = lastDeleted(then.versions)
		}
		then.marks.intact = k.intact() // its later versions do not show
		return then
	case oldest.First:
		p.miss(p.forgotten)
		return nil
	default:
		return unreachedKey(oldest, func() { p.miss(oldest.Rev) })
	}
}

// unreachedKey stands for the dropped versions before oldest. It calls miss when a read looks at it.
func unreachedKey(oldest *packed, miss func()) *Key {
	gone := new(encoder).packEntry("", &boardpb.Entry{Key: oldest.key(), Version: oldest.Version - 1, Deleted: true})
	return &Key{series: series[*packed]{versions: []*packed{gone}}, marks: &keyMarks{miss: miss}}
}

func lastDeleted(versions []*packed) uint64 {
	for _, e := range slices.Backward(versions) {
		if e.Deleted {
			return e.Version
		}
	}
	return 0
}

// keys passes on what keys were, leaving out those that had no record.
func (p *past) keys(each func(key string, k *Key) bool) func(key string, k *Key) bool {
	p.miss(p.forgotten)
	return func(key string, k *Key) bool {
		then := p.key(k)
		return then == nil || each(key, then)
	}
}

// lease is the state a lease record had at the rev, or nil if there was none.
func (p *past) lease(stored storedLease) *packed {
	p.meter.spend(1)
	switch {
	case stored.now == nil:
		p.miss(p.forgotten)
		return nil
	case stored.now.Rev <= p.rev:
		return stored.now
	}
	rec := leaseStates(stored, "") // no reader looks at the digests
	l, reached := rec.at(p.rev)
	switch {
	case reached:
		return l
	case l.First:
		p.miss(p.forgotten)
	default:
		p.miss(l.Rev)
	}
	return nil
}

// phaseThen is what a phase was at the rev, or nil if there was none.
func phaseThen(p *past, rec *phaseRecord) *boardpb.Phase {
	if rec == nil {
		return nil
	}
	v, reached := rec.at(p.rev)
	switch {
	case reached:
		return v.Phase
	case v.States > 1:
		p.miss(v.Rev)
	}
	return nil
}

// leaseUnchanged tells whether this Txn did no more to a lease than give up earlier states.
func (x *Txn) leaseUnchanged(key string) bool {
	at := leaseTable.staged(x).lookup(key)
	return at == nil || x.trimmedOnly[at.v] || at.v == nil && x.b.packedLease(key) == nil
}

// pastBytes is what the earlier states of a lease still count for against the board's cap.
func (x *Txn) pastBytes(key string) uint64 {
	return pastOverhead * uint64(x.b.storedLease(key).earlier()-x.lostStates[stateOf{ofLease, key}])
}

// begunAnew tells that a Txn gave up a lease record with all of its states, and perhaps began
// another one for the key.
func begunAnew(was *packed, l *boardpb.Lease) bool {
	return l == nil || l.First && l.Rev != was.Rev
}

// dropLeaseState gives up the oldest state of a lease, if a given rev replaced it.
func (x *Txn) dropLeaseState(key string, replaced uint64) {
	rec := leaseStates(x.b.storedLease(key), "")
	if at := leaseTable.staged(x).lookup(key); at == nil || !begunAnew(rec.now, at.v) {
		dropState(x, stateOf{ofLease, key}, leaseTable, &rec, replaced, func(p *packed) *boardpb.Lease {
			if x.trimmedOnly == nil {
				x.trimmedOnly = map[*boardpb.Lease]bool{}
			}
			l := p.lease()
			x.trimmedOnly[l] = true
			return l
		})
	}
}
