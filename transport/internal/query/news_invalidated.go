package query

import (
	"maps"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// This file tells a caller that something it has relied on was invalidated. The cheap way looks only at the caller's recent
// writes, and is enough if nothing was invalidated since it last asked. The other way follows the citations of every invalidated
// record. Both fill usedIn, which maps an invalidated record to the caller's record or item that uses it.

// recentEvents is how many events the cheap way reads before it gives up.
const recentEvents = 1024

// invalidatedSources lists the invalidated records that the caller has relied on, if the invalidation or the use came after a rev.
func (n news) invalidatedSources(afterRev uint64) (sources []*wirepb.InvalidatedSource) {
	if n.b.Invalidations() == 0 {
		return nil
	}
	usedIn := map[string]string{}
	if written, cheapWayIsEnough := n.writtenAfter(afterRev); cheapWayIsEnough {
		for _, ref := range written {
			n.noteUse(n.b.HeaderByRef(ref), afterRev, usedIn)
		}
	} else {
		n.followInvalidations(afterRev, usedIn)
	}
	for _, ref := range slices.DeleteFunc(slices.Sorted(maps.Keys(usedIn)), n.b.Scope().HidesName) {
		sources = append(sources, &wirepb.InvalidatedSource{Ref: strings.TrimPrefix(ref, "kv:"), By: n.b.Invalidation(ref).Author, UsedIn: usedIn[ref]})
	}
	return sources
}

// followInvalidations visits every record that rests on an invalidated one, which means that it cites it directly or through
// others. It skips the invalidations that the caller made itself.
func (n news) followInvalidations(afterRev uint64, usedIn map[string]string) {
	var fresh, older []*boardpb.Invalidation
	n.b.EachInvalidation(func(v *boardpb.Invalidation) bool {
		switch {
		case n.caller.wrote(v):
		case v.Rev > afterRev:
			fresh = append(fresh, v)
		default:
			older = append(older, v)
		}
		return true
	})
	seen := map[string]bool{}
	if len(fresh) > 0 {
		n.findInHeldItems(afterRev, usedIn)
	}
	for _, v := range append(fresh, older...) {
		n.eachCiting(v.Ref, seen, func(e *boardpb.Entry) {
			if max(v.Rev, e.Rev) > afterRev {
				n.noteUse(e, afterRev, usedIn, v.Ref)
			}
		})
	}
}

// noteUse adds to usedIn the invalidated records that the entry e rests on, if e is the caller's. e may be nil. The board's
// warning about e (its mark) lists only a limited number of those records, so known may give further ones.
func (n news) noteUse(e *boardpb.Entry, afterRev uint64, usedIn map[string]string, known ...string) {
	if e == nil || !n.standsBy(e) {
		return
	}
	for _, ref := range append(known, n.b.Mark(e).GetRestsOn()...) {
		if v := n.b.Invalidation(ref); max(v.Rev, e.Rev) > afterRev && !n.caller.wrote(v) {
			usedIn[ref] = strings.TrimPrefix(state.EntryRef(e), "kv:")
		}
	}
}

// writtenAfter lists the refs of the caller's writes after a rev. enough is true if the recent events reach back to that rev,
// and none of them is an invalidation or an erasure.
func (n news) writtenAfter(rev uint64) (refs []string, enough bool) {
	left := recentEvents
	n.b.PeekChangesBack(func(e *boardpb.Event) bool {
		left--
		enough = e.Rev <= rev
		if !enough && n.caller.wrote(e) {
			refs = append(refs, state.EntryRef(&boardpb.Entry{Key: e.Key, Version: e.Version}))
		}
		mayHaveMarked := e.Kind == boardpb.Kind_KIND_INVALIDATE || e.Kind == boardpb.Kind_KIND_ERASE
		return !enough && left > 0 && !mayHaveMarked
	})
	return refs, enough
}

// eachCiting visits the records that cite ref, directly or through others. Several calls share seen, and none of them follows the
// citations of a record that is already in it. So all calls together take linear time.
func (n news) eachCiting(ref string, seen map[string]bool, each func(*boardpb.Entry)) {
	for queue := []string{ref}; len(queue) > 0; queue = queue[1:] {
		n.b.CitedBy(queue[0], func(citing string) bool {
			if e := n.b.HeaderByRef(citing); e != nil {
				each(e)
			}
			if !seen[citing] {
				seen[citing] = true
				queue = append(queue, citing)
			}
			return true
		})
	}
}

// standsBy tells whether the caller wrote a record that rests on an invalidated one, and has not replaced or withdrawn it since.
func (n news) standsBy(e *boardpb.Entry) bool {
	if e.Triggered || !n.caller.wrote(e) || !n.b.Scope().Reaches(e.Key) {
		return false
	}
	// A record without a mark rests on nothing invalidated. One that is invalidated itself counts as withdrawn.
	if m := n.b.Mark(e); m == nil || m.Invalidation != nil {
		return false
	}
	if number, isMessage := state.MessageOf(e.Key); isMessage {
		return n.b.SupersededBy(number) == 0
	}
	all := records{b: n.b}
	return all.isCurrent(state.Ref{Key: e.Key, Number: e.Version}) || all.roleOf(e) == kindResult
}

// findInHeldItems adds to usedIn the inputs of the caller's held items, or their sources, that were invalidated after the item was
// claimed. The answer to the claim has already reported earlier invalidations.
func (n news) findInHeldItems(afterRev uint64, usedIn map[string]string) {
	var held []*boardpb.Lease
	// A caller with a session of its own (a loop) has that session's leases. Another caller may still work on one item, as a job does.
	if n.b.Loop(n.loop).GetPrincipal() == n.name {
		_, held, _, _ = board.LoopByID(n.b, n.loop, 0, "") // the loop exists
	} else if n.caller.item.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		held = append(held, n.caller.item)
	}
	for _, l := range held {
		if !l.Posted || !n.b.Scope().Reaches(l.Key) {
			continue
		}
		eachInputMark(n.b, l, func(m *boardpb.Mark) {
			whole := n.b.Mark(n.b.HeaderByRef(m.Ref)) // m names only a few sources
			for _, ref := range append([]string{m.Ref}, whole.GetRestsOn()...) {
				if v := n.b.Invalidation(ref); v.GetRev() > afterRev && isSinceGrant(l, v) && !n.caller.wrote(v) {
					usedIn[ref] = l.Key
				}
			}
		})
	}
}
