package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// This file keeps three sorted indexes, or orders, that are derived from leases: the deadlines of the cluster, the deadlines of
// each board, and the leases that each loop (a client's session) holds. The end of a delay also goes into a fourth, State.delays.

// leaseDeadline is when the board must act on a lease record by itself: when a held lease runs out, or a delay ends.
func leaseDeadline(b *board, l *boardpb.Lease) (Deadline, bool) {
	switch {
	case l.State == boardpb.LeaseState_LEASE_STATE_HELD:
		return Deadline{min(l.ExpiresTMs, TimeLimitEnd(l)), b.name, DeadlineLease, l.Key}, true
	case l.State == boardpb.LeaseState_LEASE_STATE_FREE && l.FreeTMs > 0:
		return Deadline{l.FreeTMs, b.name, DeadlineDelay, l.Key}, true
	}
	return Deadline{}, false
}

func (s *State) rememberLease(b *board, l *boardpb.Lease) {
	s.meter.spend(leaseWork)
	if d, ok := leaseDeadline(b, l); ok {
		s.deadlines.Set(d)
		b.due.Set(d)
		if d.Kind == DeadlineDelay {
			s.delays.Set(d)
		}
	}
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		b.holdings.Set(holdingOf(l))
	}
}

func (s *State) forgetLease(b *board, l *boardpb.Lease) {
	if d, ok := leaseDeadline(b, l); ok {
		s.deadlines.Delete(d)
		b.due.Delete(d)
		if d.Kind == DeadlineDelay {
			s.delays.Delete(d)
		}
	}
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		b.holdings.Delete(holdingOf(l))
	}
}

// newGrants are the held leases that rememberLease has yet to enter into its three orders. On a busy board most leases
// end before anybody reads those orders, so the work is put off. Whoever reads the orders must call sortGrants first.
type newGrants struct {
	byRecord map[*packed]newGrant
	floor    int64 // no grant has a deadline before floor
	exact    bool  // some grant is known to have its deadline exactly at floor
}

type newGrant struct {
	b        *board
	deadline int64
}

// maxNewGrants limits the work that is put off, so that sortGrants takes about a millisecond at most.
const maxNewGrants = 1024

// earliest is the first deadline among the grants. There must be at least one grant.
func (g *newGrants) earliest() int64 {
	if !g.exact {
		g.floor, g.exact = math.MaxInt64, true
		for _, grant := range g.byRecord {
			g.floor = min(g.floor, grant.deadline)
		}
	}
	return g.floor
}

// rememberLater is rememberLease for a commit. For a held lease, it puts the work off until sortGrants.
func (s *State) rememberLater(b *board, l *boardpb.Lease, stored *packed) {
	if !isHeld(l) || s.isScratch {
		s.rememberLease(b, l)
		return
	}
	g := &s.grants
	d, _ := leaseDeadline(b, l)
	if len(g.byRecord) == 0 || d.T < g.floor {
		g.floor, g.exact = d.T, true
	}
	g.byRecord[stored] = (newGrant{b, d.T})
	if len(g.byRecord) == maxNewGrants {
		s.sortGrants()
	}
}

// forgetStored undoes rememberLater.
func (s *State) forgetStored(b *board, l *boardpb.Lease, stored *packed) {
	g := &s.grants
	// A lease that is still among the new grants is in none of the orders yet. For any other lease, grant.b is nil.
	if grant := g.byRecord[stored]; grant.b == b {
		delete(g.byRecord, stored)
		g.exact = g.exact && grant.deadline > g.floor
	} else {
		s.forgetLease(b, l)
	}
}

// sortGrants enters all new grants into the orders.
func (s *State) sortGrants() {
	var l boardpb.Lease
	for stored, grant := range s.grants.byRecord { // the map's random order does not affect the result
		stored.readLease(&l)
		l.Key = grant.b.keptKey(l.Key)
		s.rememberLease(grant.b, &l)
	}
	clear(s.grants.byRecord)
}

// sortDueGrants calls sortGrants only if a new grant may be due. That is enough for a caller that reads only deadlines that have
// passed.
func (s *State) sortDueGrants() {
	if len(s.grants.byRecord) > 0 && s.Passed(s.grants.floor) {
		s.sortGrants()
	}
}

// holdingsOf are the held leases of a board by loop.
func (s *State) holdingsOf(b *board) *holdingList {
	s.sortGrants()
	return &b.holdings
}
