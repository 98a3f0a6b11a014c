package check

import (
	"cmp"
	"maps"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// A claim or a lock request may wait on the board. The board serves it later, while it applies some other command, so
// the grant has no record of its own in the nodes' traces. This file rebuilds those grants from the feed.

// servedWaits are the grants that waiting claims got while one command was applied. Some came before the command ran,
// because time had passed, and some after it. Each record has the claim as its command, and the place of the
// applied command in the agreed order.
type servedWaits struct{ before, after []*history.Applied }

// findServed adds the grants to waiting claims to the agreed order. Only a claim that began to wait in that order can
// get a grant, and only one; rule F7 reports any other grant in the feed. The checkers of leases and of the queue then
// judge the grant like any other, and rule R2 compares it with what the client was told.
func (o *Order) findServed(h *history.History) {
	o.served, o.servedTo = map[place]servedWaits{}, map[string][]*history.Applied{}
	waiting := map[identity]*history.Applied{} // the claims that wait, and have no grant yet
	byRev := map[uint64][]*history.Applied{}   // the accepted commands of each rev
	firstAt := map[int64]*history.Applied{}    // the first command at each board time
	gaveUpAt := map[uint64]*history.Applied{}  // the last command at each rev that ended a wait, which leaves no event
	for i := range o.Records {
		r := &o.Records[i]
		switch {
		case r.Command.GetBoard() != h.Run.Board:
		case beginsToWait(r):
			waiting[identityOf(r)] = r
		case r.Command.GetWaitCancel() != nil && r.Result.GetOutcome() == boardpb.Outcome_OUTCOME_CANCELLED:
			gaveUpAt[r.Result.Rev] = r
		case r.OK():
			byRev[r.Result.Rev] = append(byRev[r.Result.Rev], r)
		}
		if firstAt[r.T] == nil && r.Command.GetLead() == nil {
			firstAt[r.T] = r
		}
	}
	if len(waiting) == 0 {
		return
	}
	// Find the command during which each event happened. An event that no command caused comes after the last command
	// that did cause one. But if board time has moved on since, it comes before the first command at the new time.
	var during *history.Applied
	cameAfter := false // the event came after the command in during had run
	for _, e := range eventsOf(h) {
		isCause := func(r *history.Applied) bool { return caused(r, e) && r.Command.IdempotencyKey == e.IdempotencyKey }
		if i := slices.IndexFunc(byRev[e.Rev], isCause); i >= 0 {
			during, cameAfter = byRev[e.Rev][i], true
		} else if r := gaveUpAt[e.Rev-1]; r != nil && r.T == e.TMs && e.Kind == boardpb.Kind_KIND_LOCK { // those behind it go on
			during, cameAfter = r, true
		} else if during == nil || during.T != e.TMs {
			during, cameAfter = firstAt[e.TMs], false
		}
		id := identity{board: h.Run.Board, who: e.Author, key: e.IdempotencyKey}
		if e.Seq > 0 {
			id = identity{board: h.Run.Board, loop: e.Loop, seq: e.Seq}
		}
		claim := waiting[id]
		wasWaiting := claim != nil && during != nil && placeOf(during).compare(placeOf(claim)) >= 0
		isGrant := e.Kind == boardpb.Kind_KIND_CLAIM || e.Kind == boardpb.Kind_KIND_RECLAIM || e.Kind == boardpb.Kind_KIND_LOCK
		if !wasWaiting || !isGrant {
			continue
		}
		delete(waiting, id)
		grant := grantOf(claim, during, e)
		served := o.served[placeOf(during)]
		if cameAfter {
			served.after = append(served.after, grant)
		} else {
			served.before = append(served.before, grant)
		}
		o.served[placeOf(during)] = served
		o.servedTo[e.CallId] = append(o.servedTo[e.CallId], grant)
	}
}

func beginsToWait(r *history.Applied) bool {
	return r.Result.GetOutcome() == boardpb.Outcome_OUTCOME_PENDING && !r.Result.Replayed && r.Command.GetFileWait() == nil
}

// eventsOf lists each event that any watcher was told, in the order of the feed.
func eventsOf(h *history.History) []*boardpb.Event {
	told := map[spot]*boardpb.Event{}
	for _, t := range h.Feed {
		if t.Event != nil && t.Board == h.Run.Board {
			told[spotOf(t.Event)] = t.Event
		}
	}
	return slices.SortedFunc(maps.Values(told), func(a, b *boardpb.Event) int {
		return cmp.Or(cmp.Compare(a.Rev, b.Rev), cmp.Compare(a.Sub, b.Sub))
	})
}

// grantOf is the record of a waiting claim that was served while another command was applied.
func grantOf(claim, during *history.Applied, e *boardpb.Event) *history.Applied {
	grant := *during
	grant.Command = claim.Command
	grant.Result = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: e.Key, Generation: e.Generation, Rev: e.Rev,
		DurationMs: max(claim.Command.GetClaim().GetDurationMs(), claim.Command.GetClaimNext().GetDurationMs())}
	if e.Kind == boardpb.Kind_KIND_LOCK {
		grant.Result.Key = "" // the answer lists its paths instead
	}
	if e.Kind == boardpb.Kind_KIND_RECLAIM {
		grant.Result.Previous = []*boardpb.Previous{{Generation: e.PriorGeneration, EndedBy: boardpb.EndedBy_ENDED_BY_EXPIRED}}
	}
	return &grant
}

// allServed lists the grants to waiting claims in the agreed order.
func (o *Order) allServed() (all []*history.Applied) {
	for _, at := range slices.SortedFunc(maps.Keys(o.served), place.compare) {
		all = append(append(all, o.served[at].before...), o.served[at].after...)
	}
	return all
}

// concludes tells whether the repeat of a waiting claim got the right final answer. That is the grant that the claim
// was served, or no new grant if it was not served.
func (o *Order) concludes(claim, repeat *history.Applied) bool {
	if !beginsToWait(claim) || repeat.Result.Outcome == boardpb.Outcome_OUTCOME_PENDING {
		return false
	}
	grants, got := o.servedTo[claim.Command.CallId], repeat.Result
	i := slices.IndexFunc(grants, func(g *history.Applied) bool { return g.Command == claim.Command })
	if i < 0 {
		// A lock request that was not served may still succeed as the renewal of locks that its loop holds.
		return got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Renewed && claim.Command.GetLockPaths() != nil
	}
	grant := grants[i].Result
	sameLease := got.Key == grant.Key && got.Generation == grant.Generation
	return got.Outcome == grant.Outcome && sameLease && got.Rev == grant.Rev
}

// confirmMs is how long a grant lasts unless its holder confirms it by claiming the key again. Such a grant is an offer.
// 0 means that the grant needs no confirmation.
func confirmMs(c *boardpb.Command) int64 {
	return max(c.GetClaim().GetConfirmMs(), c.GetClaimNext().GetConfirmMs())
}

// confirmed returns the grants that the client really took in the claim call op. done has the call's accepted commands, and
// offers has the grants that the call got while it waited.
//
// The client confirms an offer by claiming the key again, and then reports the offer's rev. If the offer has lapsed,
// that second claim gets a new generation. The client gives that back and claims anew, so it does not count.
func confirmed(op *history.Op, offers, done []*history.Applied) (taken []*history.Applied) {
	for _, r := range done {
		if r.Command.GetClaim() == nil && r.Command.GetClaimNext() == nil {
			continue
		}
		if confirmMs(r.Command) > 0 {
			offers = append(offers, r)
			continue
		}
		ofKey := func(o *history.Applied) bool { return o.Result.Key == r.Result.Key }
		i := slices.IndexFunc(offers, func(o *history.Applied) bool { return ofKey(o) && o.Result.Generation == r.Result.Generation })
		lapsed := slices.ContainsFunc(offers, func(o *history.Applied) bool { return ofKey(o) && o.Result.Generation < r.Result.Generation })
		switch {
		// r confirms offer i.
		case i >= 0:
			grant := *r
			grant.Result = &boardpb.Result{Key: r.Result.Key, Generation: r.Result.Generation, Version: r.Result.Version, Rev: offers[i].Result.Rev}
			taken = append(taken, &grant)
		// r came too late to confirm its offer, and the client did not report r's generation. So the client gave this grant back.
		case lapsed && r.Command.GetClaim() != nil && r.Result.Generation != op.Result.Generation:
		default:
			taken = append(taken, r)
		}
	}
	return taken
}
