package board

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A lease can end without its holder's knowledge, as when it expires. The board then stores an "ending" in the holder's
// loop (its session), and reports it in the next answers to that loop. This file decides which answers do, counts the
// holders that turn out to be alive, and explains a lost lease in a refusal.

// toldWithoutIdentity stands in for the idempotency key of a command that has none.
const toldWithoutIdentity = "-"

// An ending's ToldKey is the idempotency key of the first command whose answer reported it. It is countedNotTold for an
// expiry that is in the statistics already, but that no answer has reported yet.
const countedNotTold = "(counted)"

// tellEndings returns the lost leases that the answer to this command reports. It notes that in loop, which must be a copy.
//
// The answer to a command with a sequence number (seq) reports all endings, and so does the answer to a keepalive that renews.
// Other commands cannot acknowledge an ending, so their answers would report it for ever. Among those commands, only the first
// one and its retries report it. The ending still stays in loop.Untold: the process that keeps the loop alive must hear of it,
// even if a command of its child process came first.
func tellEndings(x *state.Txn, loop *boardpb.Loop) (told []*boardpb.Ended) {
	c := x.Command()
	renews := c.GetLoopKeepalive() != nil && !c.GetLoopKeepalive().Acknowledge
	reportsAll := c.Seq > 0 || renews
	if len(loop.Untold) == 0 || reportsAll || endingsAreRepeated(x) {
		return loop.Untold
	}
	loop.Untold = slices.Clone(loop.Untold)
	for i, e := range loop.Untold {
		switch e.ToldKey {
		case "", countedNotTold: // no answer has reported it yet
			countHeard(x, e)
			loop.Untold[i] = state.CloneEnded(e)
			loop.Untold[i].ToldKey = cmp.Or(c.IdempotencyKey, toldWithoutIdentity)
			told = append(told, e)
		case c.IdempotencyKey: // this is a retry of the command that reported it
			told = append(told, e)
		}
	}
	return told
}

// notToldYet leaves out the endings that a command without a seq has reported.
func notToldYet(endings []*boardpb.Ended) []*boardpb.Ended {
	return slices.DeleteFunc(slices.Clone(endings), func(e *boardpb.Ended) bool { return e.ToldKey != "" && e.ToldKey != countedNotTold })
}

// countHeard updates the statistics when a holder hears for the first time that its lease has expired. That holder was
// alive, so its lease was too short.
func countHeard(x *state.Txn, e *boardpb.Ended) {
	if isUncountedExpiry(e) && !x.Command().GetLoopClose().GetAbandoned() {
		x.Counters().LateRenewals++
		x.Use(e.Key, func(u *boardpb.Usage) { u.Heard++ })
	}
}

func isUncountedExpiry(e *boardpb.Ended) bool {
	return e.Cause == boardpb.EndedBy_ENDED_BY_EXPIRED && e.ToldSeq == 0 && e.ToldKey == ""
}

// CountLateHolder counts the holder of an expired lease who turns out to be alive. It covers four signs of life: the holder
// closes its loop, uses a loop that has ended, sends a keepalive, or is refused for its old generation. An ordinary command in an
// open loop is counted when its answer reports the ending.
func CountLateHolder(x *state.Txn, r *boardpb.Result) {
	if countsNoLateHolders(x) || x.ClosedRev() > 0 {
		return
	}
	switch c := x.Command(); {
	case c.GetLoopClose() != nil:
		countAlive(x, cmp.Or(c.GetLoopClose().Loop, c.Loop))
	case r.Code == boardpb.Code_CODE_LOOP_ENDED:
		countAlive(x, c.Loop)
	case c.GetLoopKeepalive() != nil:
		for _, l := range r.Loops {
			countAlive(x, l.Loop)
		}
	case isFence(r.Code):
		for _, p := range x.Lease(r.Key).GetPrevious() {
			if p.Generation == r.YourGeneration {
				countAlive(x, p.Loop)
			}
		}
	}
}

// countAlive counts each expiry in one of the caller's loops once.
func countAlive(x *state.Txn, id string) {
	l := x.Loop(id)
	if !slices.ContainsFunc(l.GetUntold(), isUncountedExpiry) || l.Principal != Caller(x) {
		return
	}
	l = state.CloneLoop(l)
	l.Untold = slices.Clone(l.Untold)
	for i, e := range l.Untold {
		if isUncountedExpiry(e) {
			countHeard(x, e)
			l.Untold[i] = state.CloneEnded(e)
			l.Untold[i].ToldKey = countedNotTold
		}
	}
	x.PutLoop(l)
}

// describeLostLease is for a refusal of the caller's lease generation. It adds how and when that lease ended, and what
// became of the item.
func describeLostLease(x *state.Txn, r *boardpb.Result) {
	if !isFence(r.Code) || r.Code == boardpb.Code_CODE_NOT_HOLDER || refusalsOmitEnding(x) {
		return
	}
	describeEnding(x.Lease(r.Key), r)
	describeErasedLease(x, r)
}

func describeEnding(l *boardpb.Lease, r *boardpb.Result) {
	if r.YourGeneration == 0 && !l.Status().Unclaimable() {
		return // the caller lost nothing, and may claim it or wait for its holder
	}
	if l.GetGeneration() == r.Generation { // a repeated answer may speak of an earlier holder
		r.Status = l.Status()
	}
	for _, p := range l.GetPrevious() {
		if p.Generation == r.YourGeneration {
			r.YourLease = &boardpb.Ended{Key: r.Key, Generation: p.Generation, Cause: p.EndedBy, TMs: p.EndedTMs, WallMs: p.EndedWallMs}
		}
	}
}

// lostLeaseText words what describeLostLease added.
func lostLeaseText(r *boardpb.Result) (text string) {
	if e := r.YourLease; e != nil {
		text = fmt.Sprintf("; your lease ended %s ago (%s)", span(r.TMs-e.TMs), endName(e.Cause))
	}
	switch r.Status {
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		text += "; " + r.Holder + " holds it now"
	case boardpb.ItemStatus_ITEM_STATUS_DONE:
		text += "; " + r.Holder + " has completed it"
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		text += "; it is parked"
	}
	return text
}
