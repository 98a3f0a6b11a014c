package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// Expire ends what a deadline is about, if it is due, or corrects the deadline: it is a
// lower bound, and a keepalive may have moved the true one (SPEC F-4).
func Expire(x *state.Txn, kind state.DeadlineKind, id string) {
	switch kind {
	case state.DeadlineLease:
		expireLease(x, id)
	case state.DeadlineDelay:
		endDelay(x, id)
	case state.DeadlineLoop:
		expireLoop(x, id)
	case state.DeadlineParts:
		expireParts(x)
	case state.DeadlineWait:
		expireWait(x, id)
	case state.DeadlineRetention:
		RemoveExpired(x)
	case state.DeadlineRate:
		x.SlideWindow(id)
	}
}

// expireParts gives up what a restore brought that nobody goes on with.
func expireParts(x *state.Txn) {
	if p := x.Part(); p != nil && x.Passed(p.TMs+state.RestoreIdleMs) {
		x.DropParts()
	}
}

func expireLease(x *state.Txn, key string) {
	l := x.Lease(key)
	if l == nil || l.State != held || endIfOverdue(x, l) || !x.Passed(l.ExpiresTMs) || endIfOver(x, l) {
		return
	}
	next := state.CloneLease(l)
	next.ExpiresTMs = EffectiveExpiry(l, x.Loop(l.Loop))
	x.PutLease(next)
}

// endIfDue ends a lease that a command names, if it is over. One that keepalives carried past its
// deadline is left as it is: a keepalive may name thousands of them, and the deadline is corrected in
// its turn.
func endIfDue(x *state.Txn, key string) {
	if l := x.Lease(key); l != nil && l.State == held && !endIfOverdue(x, l) && x.Passed(l.ExpiresTMs) {
		endIfOver(x, l)
	}
}

// endIfOver ends a held lease that nothing carries on, and tells whether it did.
func endIfOver(x *state.Txn, l *boardpb.Lease) bool {
	if !x.Passed(EffectiveExpiry(l, x.Loop(l.Loop))) {
		return false
	}
	key := l.Key
	if planted.Bug("M33") { // the bug: what the worker stored goes with its lease
		l = state.CloneLease(l)
		for _, ref := range l.PartialRefs {
			x.PutEntry(&boardpb.Entry{Key: ref[:strings.IndexByte(ref, '@')], Deleted: true}, false)
		}
		l.PartialRefs = nil
	}
	if isUnconfirmed(l) && !expiryCountsUnconfirmedGrants(x) {
		l = refunded(x, l) // nobody has tried the item
	}
	next := endLease(x, l, free, boardpb.EndedBy_ENDED_BY_EXPIRED, "")
	x.Counters().Expiries++
	x.Use(key, func(u *boardpb.Usage) { u.Expiries++ })
	emitEnd(x, boardpb.Kind_KIND_LEASE_EXPIRED, next, next.Previous[0])
	return true
}

// endDelay puts a failed item back into the queue, behind those that wait already.
func endDelay(x *state.Txn, key string) {
	l := x.Lease(key)
	if l == nil || l.State != free || l.FreeTMs == 0 || x.T() < state.DelayEnd(x.Cluster(), l) {
		return
	}
	next := state.CloneLease(l)
	next.FreeTMs = 0
	x.PutLease(next)
}

func expireLoop(x *state.Txn, id string) {
	l := x.Loop(id)
	if l == nil || l.CheckTMs == 0 || !x.Passed(l.CheckTMs) {
		return
	}
	if l.State == ended {
		x.DropLoop(id)
		return
	}
	if silent := max(l.LastTMs, l.RenewedTMs) + l.TtlMs; !x.Passed(silent) {
		next := state.CloneLoop(l)
		next.CheckTMs = silent
		x.PutLoop(next)
		return
	}
	if l.Holds == 0 {
		endLoop(x, l, "silent")
		return
	}
	endWaits(x, l.Id, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED, Loop: l.Id})
	next := state.CloneLoop(l)
	next.State, next.CheckTMs = inactive, 0 // it ends with its last lease
	x.PutLoop(next)
}

// ExpireCandidates expires what is due among the items that a claim_next may be offered,
// before anything else of the board: at most as many as it scans.
func ExpireCandidates(x *state.Txn, pattern string, due []state.Deadline) {
	p, why := state.ParsePattern(pattern)
	if why != "" {
		return
	}
	for _, d := range due {
		if p.Match(d.ID) {
			Expire(x, d.Kind, d.ID)
		}
	}
}

// ExpireNamed expires what a command names, if due, before the command runs: its loop
// and that loop's leases, and each key it touches.
func ExpireNamed(x *state.Txn, c *boardpb.Command) {
	if !x.AnyDue() {
		return
	}
	if x.RuleCount() > 0 {
		x.SlideWindows()
	}
	op, o := operationOf(c.Op)
	keys := op.keys(o)
	if key := op.storedKey(x, o); key != "" {
		keys = append(keys, key)
	}
	for _, key := range keys {
		endIfDue(x, key)
		endDelay(x, key)
	}
	for _, loop := range append([]string{c.Loop}, op.loops(o)...) {
		if loop == "" {
			continue
		}
		for _, key := range x.Holdings(loop, state.MaxLeases, true) {
			endIfDue(x, key)
		}
		expireLoop(x, loop)
	}
}

func refKeys(key string, refs ...*boardpb.LeaseRef) []string {
	keys := []string{key}
	for _, r := range refs {
		if r != nil {
			keys = append(keys, r.Key)
		}
	}
	return keys
}

func namesOf[T any](list []T, name func(T) string) []string {
	names := make([]string, len(list))
	for i, one := range list {
		names[i] = name(one)
	}
	return names
}
