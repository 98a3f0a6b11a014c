package state

import (
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// Origin says which chain of triggers led to an item. Its depth is the length of that chain, and 0 if no trigger did.
type Origin struct {
	Item  string
	Cause string // the ref of the event's record if a trigger posted the item itself, and else ""
	Depth uint32
	Chain string // the names of those triggers, the newest last; it drops the oldest beyond limits.MaxChainBytes
}

func hasSoundOrigin(e *boardpb.Entry) bool {
	return len(e.Chain) <= limits.MaxChainBytes && (!e.Triggered || len(e.Cites) == 1)
}

// OriginOf reads the origin of an item from its input. On a board without triggers, it costs an ordinary item no decoding.
func (x *Txn) OriginOf(key string) (origin Origin) {
	l, k := x.Lease(key), x.Key(key)
	origin.Item = key
	if k == nil || l.GetPostedVersion() == 0 {
		return origin
	}
	var e boardpb.Entry
	// If the input has left the key's history, the board may still keep a separate ("spared") copy of it.
	if p := k.version(l.PostedVersion); p == nil {
		if spared := x.HeaderAt(key, l.PostedVersion); spared != nil {
			copyEntry(&e, spared)
		}
	} else if p.lists&listsCites != 0 || x.HasTriggers() {
		p.readHeader(&e)
	}
	if e.Triggered && len(e.Cites) > 0 {
		origin.Cause = e.Cites[0]
	}
	// Both the input and the lease may record a chain. The longer one counts.
	origin.Depth, origin.Chain = e.Depth, e.Chain
	if l.Lineage.GetDepth() > e.Depth {
		origin.Depth, origin.Chain = l.Lineage.Depth, l.Lineage.Chain
	}
	return origin
}

// OriginOfCited is the deepest origin among the items that pass a test. It considers two kinds of item: those of which this Txn
// has cited a version, and those that a trigger posted because of a record that this Txn has cited.
func (x *Txn) OriginOfCited(test func(*boardpb.Lease) bool) (origin Origin) {
	left := limits.MaxTriggers // how many more versions the search may look at
	// consider looks at the item of a version, and tells whether the search may go on. cause is "" for the first kind of item.
	// For the second kind, it is the ref that must have caused the item.
	consider := func(version, cause string) bool {
		key, number := splitRef(strings.TrimPrefix(version, "kv:"))
		// If the cited key is no item, it may still hold work that was written under the claim of one.
		if cause == "" && x.Lease(key) == nil {
			key = x.HeaderAt(key, number).GetForClaim().GetKey()
		}
		if l := x.Lease(key); l.GetPosted() && test(l) {
			if o := x.OriginOf(key); o.Depth > origin.Depth && (cause == "" || cause == o.Cause) {
				origin = o
			}
		}
		x.s.budget.Spend(limits.ReadWork)
		left--
		return left > 0 && !x.s.budget.Overdrawn()
	}
	for _, ref := range x.cited[max(0, len(x.cited)-MaxCites):] {
		consider(ref, "")
		eachPair(&x.b.citing, ref+"\x00", func(_, citing string) bool { return consider(citing, ref) })
	}
	return origin
}

// HeldItems lists up to limit posted items that a loop, which is a client's session, held before this Txn.
func (x *Txn) HeldItems(loop string, limit int) (keys []string) {
	var peek leasePeek
	x.s.holdingsOf(x.b).Ascend(holding{loop: loop}, func(h holding) bool {
		if h.loop == loop && !IsLock(h.key) && peek.of(x.b.packedLease(h.key)).Posted {
			keys = append(keys, h.key)
		}
		return h.loop == loop && len(keys) < limit
	})
	return keys
}

// ItemsBefore is what a key held just before a rev, as far as the board keeps that.
func (x *Txn) ItemsBefore(key string, rev uint64) Entries {
	return Entries{currentOf(x.Space(key), (&past{rev: rev - 1}).key(x.Before(key)))}
}

// Invalidations calls each for the invalidations in the order of their refs, beginning at the ref from. What this Txn staged does
// not show.
func (x *Txn) Invalidations(from string, each func(*boardpb.Invalidation) bool) {
	markTable.on(x.b).index.Ascend(from, func(_ string, r *Record[*boardpb.Invalidation]) bool { return each(r.newest()) })
}

// EndedBefore tells whether the last attempt at an item had ended before a rev. The item's own rev cannot tell, because an edit
// may have raised it since. So the item records when it ended. Failing that, it must have had the same generation and status
// just before rev as it has now.
func (x *Txn) EndedBefore(key string, rev uint64) bool {
	now := x.LeaseBefore(key) // without the changes of this Txn
	then := (&past{rev: rev - 1}).lease(x.b.storedLease(key)).lease()
	if !forgetsStatusRev(x) && lineage.StatusRev(now) < rev {
		return true
	}
	return then != nil && then.Generation == now.GetGeneration() && then.Status() == now.Status()
}
