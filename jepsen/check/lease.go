package check

import (
	"time"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

const (
	defaultGrace  = 10_000 // ms, until a ClusterSet says otherwise
	graceExtends  = 60_000 // the most that elections together delay one expiry (SPEC F-4)
	causeExpired  = "expired"
	causeTakeover = "takeover"
	causeOverlap  = "overlapped" // another was granted the key: L3

	causeCancelled = "cancelled"
	causeTimeLimit = "time limit"
	causeRedone    = "redone"
)

// Window is one grant of a key: who held it, from when to when, in board time.
type Window struct {
	Board, Key  string
	Generation  uint64
	Owner, Loop string
	Op          uint64 // that was granted it; 0: none of the harness
	From        int64
	To          int64         // when it ended; meaningless while Cause is ""
	Graced      bool          // it was due at some time, and lived on because there had been an election
	Ended       time.Duration // when a node first wrote down what ended it; 0: nobody knows
	Cause       string        // how it ended: "expired", "completed", …; "" while it lasts
	Parked      bool          // its item was tried out with it
	Due         int64         // when it was to end at the latest, by what was known when it did (SPEC F-4)

	granted, ended place     // in A
	recordedBy     int64     // the latest board time that the event of its end may have
	spared         []spell   // in which it must live on because there had been an election
	renewals       []renewal // the grant first

	duration, own int64
	timeLimit     int64 // in ms from the grant on; 0: none
	grantSeq      uint64
	letGo         bool
	partial       []string // what was stored under it, as references

	mayBeCancelled bool // a cancel of its tree has begun, and has not returned
}

// unconfirmed tells that the grant went to a waiting claim, whose caller has not claimed the key again.
func (w *Window) unconfirmed() bool { return w.letGo && w.own-w.From < w.duration }

// spell is a stretch of board time.
type spell struct{ from, to int64 }

// renewal is a command that a lease lives so many ms from, at least.
type renewal struct {
	by *history.Applied
	ms int64
}

type slot struct{ board, key string }

type loopState struct {
	floor, renewedFloor uint64
	renewedT            int64
}

// account is the naive second opinion on leases: a walk over A that keeps who holds what.
type account struct {
	at         *history.Applied
	t          int64
	grace      int64
	graceUntil int64
	graceEnds  map[place]int64 // of each election
	live       map[slot]*Window
	top        map[slot]uint64 // the highest generation a key ever had
	loops      map[string]*loopState
	overdue    []overdue
	trials     trials
	items      map[slot]*postedItem
	posted     []*postedItem // the same, in order
	selected   map[place]selected
	windows    []*Window
	found      []Finding
}

// Leases replays A in the checker's own words and finds: L1, generations of a key that do not
// rise; L2, Q2, a write or a complete accepted from anyone but the live holder; L3, a grant
// while another's window lasts, an expiry before its time, an answer with another end of the
// window than its renewals give; L4, board time that falls; L7, a live holder refused; Q7, an
// item parked too early, too late, or granted while it is.
//
// What it finds is kept with A: asking again costs nothing.
func Leases(a *Order) ([]*Window, []Finding) {
	if a.leases != nil {
		return a.leases.windows, a.leases.found
	}
	acc := &account{grace: defaultGrace, live: map[slot]*Window{}, top: map[slot]uint64{}, loops: map[string]*loopState{},
		trials: newTrials(), graceEnds: map[place]int64{}, items: map[slot]*postedItem{}, selected: map[place]selected{}}
	for i := range a.Records {
		acc.apply(&a.Records[i], a.served[placeOf(&a.Records[i])])
	}
	for _, w := range acc.live {
		w.Due = acc.due(acc.until(w))
	}
	a.leases = acc
	return acc.windows, acc.found
}

func (acc *account) say(checker, format string, args ...any) {
	acc.found = append(acc.found, violation(checker, format, args...).causedBy(acc.at))
}

func (acc *account) apply(a *history.Applied, waits servedWaits) {
	acc.at = a
	if a.T < acc.t {
		acc.say("L4", "board time fell from %d to %d", acc.t, a.T)
	}
	acc.t = max(acc.t, a.T)
	c, r := a.Command, a.Result
	if lead := c.GetLead(); lead != nil {
		acc.graceUntil = acc.t + acc.grace // and nothing expires before it is known
		acc.graceEnds[placeOf(a)] = acc.graceUntil
		for _, w := range acc.live {
			w.spared = append(w.spared, spell{acc.t, acc.due(acc.until(w))})
		}
		return
	}
	if a.Position == 0 && a.Step == 0 {
		acc.countEntry()
	}
	acc.expire()
	acc.serve(waits.before)
	if a.OK() {
		acc.done(c, c.Op, r)
	} else if !r.Replayed {
		acc.refused(c, r)
	}
	if l := acc.loops[c.Loop]; l != nil && (r.Replayed || !neverRan(r)) {
		l.floor = max(l.floor, c.Floor)
	}
	acc.serve(waits.after)
}

// serve follows the grants to waiting claims. The feed does not say which attempt each one is, so
// that is checked when the holder confirms it.
func (acc *account) serve(grants []*history.Applied) {
	during := acc.at
	for _, g := range grants {
		acc.at, g.Result.Attempts = g, acc.trials.tries[slot{g.Command.Board, g.Result.Key}]+1
		acc.lease(g.Command, plainOp(g.Command), g.Result)
	}
	acc.at = during
}

// due is when a deadline passes (SPEC F-4).
func (acc *account) due(e int64) int64 { return withGrace(e, acc.graceUntil) }

// withGrace extends a deadline to the end of an election's grace.
func withGrace(deadline, graceUntil int64) int64 {
	return max(deadline, min(graceUntil, deadline+graceExtends))
}

// until is when a window ends: its own expiry, or as far as its loop's keepalives reach.
func (acc *account) until(w *Window) int64 {
	l := acc.loops[w.Loop]
	if l == nil || l.renewedT == 0 || w.letGo || w.grantSeq != 0 && w.grantSeq >= l.renewedFloor {
		return w.own
	}
	return max(w.own, l.renewedT+w.duration)
}

// expire ends what is due.
func (acc *account) expire() {
	deadlines := len(acc.loops) + len(acc.live)
	for s, w := range acc.live {
		if w.timeLimit > 0 && acc.t >= acc.due(w.From+w.timeLimit) && w.From+w.timeLimit <= acc.until(w) {
			acc.end(s, causeTimeLimit)
			acc.allowLateRecord(w, deadlines)
		} else if acc.t >= acc.due(acc.until(w)) {
			acc.end(s, causeExpired)
			acc.allowLateRecord(w, deadlines)
		} else if acc.t >= acc.until(w) {
			w.Graced = true
		}
	}
}

func (acc *account) end(s slot, cause string) {
	if w := acc.live[s]; w != nil {
		w.To, w.recordedBy, w.Ended, w.Cause = acc.t, acc.t, acc.at.At, cause
		w.Due, w.ended = acc.due(acc.until(w)), placeOf(acc.at)
		delete(acc.live, s)
		acc.gaveBack(s, w)
	}
}

// done follows a command that was accepted.
func (acc *account) done(c *boardpb.Command, op any, r *boardpb.Result) {
	switch o := op.(type) {
	case *boardpb.Command_ClusterSet:
		if o.ClusterSet.GraceMs != nil {
			acc.grace = *o.ClusterSet.GraceMs
		}
	case *boardpb.Command_BoardCreate:
		acc.trials.declared(o.BoardCreate.Name, o.BoardCreate.Settings)
	case *boardpb.Command_BoardSet:
		acc.trials.declared(o.BoardSet.Name, o.BoardSet.Settings)
	case *boardpb.Command_Unpark:
		acc.unparked(slot{c.Board, o.Unpark.Key})
	case *boardpb.Command_Enqueue:
		for _, item := range o.Enqueue.Items {
			acc.post(slot{c.Board, item.Key}, item.Needs)
			if o.Enqueue.Children {
				acc.items[slot{c.Board, item.Key}].parent = acc.items[slot{c.Board, o.Enqueue.Fence.GetKey()}]
			}
		}
	case *boardpb.Command_CancelItems:
		acc.cancel(c.Board, o.CancelItems)
	case *boardpb.Command_RetryItems:
		acc.retry(c.Board, o.RetryItems)
	case *boardpb.Command_StoreSteps:
		if w := acc.guarded(c, o.StoreSteps.Key, o.StoreSteps.Generation, "J2", "step"); w != nil {
			acc.renew(w, nil)
		}
	case *boardpb.Command_WaitFor:
		acc.waited(c, o.WaitFor, r)
	case *boardpb.Command_EditItems:
		acc.edit(c.Board, o.EditItems)
	case *boardpb.Command_BoardDelete:
		for s := range acc.live {
			if s.board == o.BoardDelete.Name {
				acc.end(s, "board deleted")
			}
		}
	case *boardpb.Command_LoopOpen:
		if acc.loops[r.Loop] == nil {
			acc.loops[r.Loop] = &loopState{floor: 1}
		}
	case *boardpb.Command_LoopKeepalive:
		acc.keepalive(c, o.LoopKeepalive, r)
	case *boardpb.Command_LoopClose:
		acc.loopClosed(c, o.LoopClose)
	case *boardpb.Command_Txn:
		for _, g := range o.Txn.Guards {
			acc.fenced(c, g.GetLease())
		}
		for i, one := range o.Txn.Ops[:min(len(o.Txn.Ops), len(r.Results))] {
			acc.lease(c, txnOp(one), r.Results[i])
		}
	default:
		acc.lease(c, plainOp(c), r)
	}
}

// waited: a wait that suspends its job ends the lease, and uses no attempt. One that is over renews the lease.
func (acc *account) waited(c *boardpb.Command, o *boardpb.WaitFor, r *boardpb.Result) {
	w := acc.guarded(c, o.Key, o.Generation, "X2", "wait")
	if r.Field == leaseinfo.FieldSuspended {
		acc.trials.refund(slot{c.Board, o.Key})
		acc.end(slot{c.Board, o.Key}, "released")
	} else if w != nil {
		acc.renew(w, nil)
		if it := acc.items[slot{c.Board, o.Key}]; it != nil {
			it.toldOf = append(it.toldOf, o.Items...)
		}
	}
}

func (acc *account) keepalive(c *boardpb.Command, o *boardpb.LoopKeepalive, r *boardpb.Result) {
	for _, ref := range o.LetGo {
		if w := acc.live[slot{c.Board, ref.Key}]; w != nil && w.Generation == ref.Generation && w.Owner == c.Actor.GetPrincipal() && !w.letGo {
			w.own, w.letGo = acc.until(w), true
		}
	}
	covered := map[string]uint64{} // loop → floor
	for i, renewal := range o.Loops {
		l := acc.loops[renewal.Loop]
		if l == nil || i >= len(r.Loops) || r.Loops[i].Code != boardpb.Code_CODE_UNSPECIFIED {
			continue
		}
		l.floor = max(l.floor, renewal.Floor)
		l.renewedT, l.renewedFloor = acc.t, l.floor
		covered[renewal.Loop] = l.floor
	}
	for _, w := range acc.live {
		if floor, renewed := covered[w.Loop]; renewed && !w.letGo && w.grantSeq < floor {
			w.renewals = append(w.renewals, renewal{acc.at, w.duration})
		}
	}
}

func (acc *account) loopClosed(c *boardpb.Command, o *boardpb.LoopClose) {
	id := o.Loop
	if id == "" {
		id = c.Loop
	}
	for s, w := range acc.live {
		if w.Loop == id {
			acc.end(s, "loop closed")
		}
	}
}

// lease follows one accepted operation on a key, alone or in a txn.
func (acc *account) lease(c *boardpb.Command, op any, r *boardpb.Result) {
	if keyed, is := op.(interface{ GetKey() string }); is {
		if _, isLock := pathOfKey(keyed.GetKey()); isLock {
			return // Locks keeps the account of paths
		}
	}
	switch o := op.(type) {
	case *boardpb.Claim:
		for i, key := range o.Keys {
			acc.granted(c, slot{c.Board, key}, o.DurationMs, o.Takeover, r.Results[i])
		}
		if len(o.Keys) > 0 {
			return
		}
		acc.granted(c, slot{c.Board, o.Key}, o.DurationMs, o.Takeover, r)
	case *boardpb.ClaimNext:
		acc.granted(c, slot{c.Board, r.Key}, o.DurationMs, false, r)
	case *boardpb.Heartbeat:
		if w := acc.guarded(c, o.Key, o.Generation, "L2", "heartbeat"); w != nil {
			acc.renew(w, o.ExtendMs)
			acc.sameEnd(w, r)
		}
	case *boardpb.Set:
		acc.post(slot{c.Board, o.Key}, nil)
		acc.fenced(c, o.Fence)
		acc.written(c, o.Key, o.Generation, o.ForClaim, r)
	case *boardpb.Append:
		acc.fenced(c, o.Fence)
		acc.written(c, o.Key, o.Generation, o.ForClaim, r)
	case *boardpb.Delete:
		acc.written(c, o.Key, o.Generation, nil, r)
	case *boardpb.Complete:
		acc.guarded(c, o.Key, o.Generation, "Q2", "complete")
		acc.end(slot{c.Board, o.Key}, "completed")
		if it := acc.items[slot{c.Board, o.Key}]; it != nil {
			it.done = true
		}
		if history.NextGrant(r) != "" {
			acc.lease(c, o.Next, r.Results[0])
		}
	case *boardpb.Fail:
		if w := acc.guarded(c, o.Key, o.Generation, "L2", "fail"); w != nil && o.Park {
			acc.trials.parked[slot{c.Board, o.Key}], w.Parked = true, true
		}
		acc.end(slot{c.Board, o.Key}, "failed")
	case *boardpb.Release:
		acc.guarded(c, o.Key, o.Generation, "L2", "release")
		if o.Refund || o.RetryAfterMs > 0 {
			acc.trials.refund(slot{c.Board, o.Key})
		}
		acc.end(slot{c.Board, o.Key}, "released")
	case *boardpb.ForceRelease:
		acc.end(slot{c.Board, o.Key}, "forced")
		acc.raise(slot{c.Board, o.Key}, r.Generation)
	}
}

func (acc *account) raise(s slot, generation uint64) {
	if was := acc.top[s]; generation <= was {
		acc.say("L1", "key %s got generation %d after %d", s.key, generation, was)
	}
	acc.top[s] = max(acc.top[s], generation)
}

func (acc *account) granted(c *boardpb.Command, s slot, duration *int64, takeover bool, r *boardpb.Result) {
	w, me := acc.live[s], c.Actor.GetPrincipal()
	if r.Renewed && w != nil && w.Generation == r.Generation && w.Owner == me && w.Loop == c.Loop {
		if w.unconfirmed() {
			acc.sameAttempt(s, r)
		}
		acc.renew(w, duration)
		w.letGo, w.grantSeq = false, c.Seq // it is worked on again
		acc.sameEnd(w, r)
		return
	}
	if w != nil && takeover && w.Owner == me {
		acc.end(s, causeTakeover)
	} else if w != nil {
		acc.say("L3", "generation %d of %s was granted to %s at %d, while %s holds generation %d until %d (grace until %d)",
			r.Generation, s.key, me, acc.t, w.Owner, w.Generation, acc.until(w), acc.graceUntil)
		acc.end(s, causeOverlap)
	}
	acc.raise(s, r.Generation)
	acc.tried(s, r)
	w = &Window{Board: s.board, Key: s.key, Generation: r.Generation, Owner: me, Loop: c.Loop,
		Op: history.OpOf(c.CallId), From: acc.t, duration: r.DurationMs, own: acc.t + r.DurationMs, grantSeq: c.Seq, granted: placeOf(acc.at),
		renewals: []renewal{{acc.at, r.DurationMs}}}
	if ms := confirmMs(c); ms > 0 && ms < w.duration {
		w.own, w.letGo = acc.t+ms, true
	}
	w.timeLimit = max(c.GetClaim().GetTimeLimitMs(), c.GetClaimNext().GetTimeLimitMs(), c.GetComplete().GetNext().GetTimeLimitMs())
	acc.live[s], acc.windows = w, append(acc.windows, w)
	acc.sameEnd(w, r)
}

func (acc *account) renew(w *Window, by *int64) {
	ms := w.duration
	if by != nil {
		ms = *by
	}
	w.own = max(acc.until(w), acc.t+ms)
	w.renewals = append(w.renewals, renewal{acc.at, ms})
}

// sameEnd: an answer that tells when the window ends is held to it.
func (acc *account) sameEnd(w *Window, r *boardpb.Result) {
	if want := acc.until(w); r.ExpiresTMs != 0 && r.ExpiresTMs != want {
		acc.say("L3", "generation %d of %s is said to end at %d; its renewals give %d", w.Generation, w.Key, r.ExpiresTMs, want)
	}
}

// plainOp is the operation of a command, without its arm.
func plainOp(c *boardpb.Command) any {
	switch o := c.Op.(type) {
	case *boardpb.Command_Set:
		return o.Set
	case *boardpb.Command_Append:
		return o.Append
	case *boardpb.Command_Delete:
		return o.Delete
	case *boardpb.Command_Claim:
		return o.Claim
	case *boardpb.Command_ClaimNext:
		return o.ClaimNext
	case *boardpb.Command_Heartbeat:
		return o.Heartbeat
	case *boardpb.Command_Release:
		return o.Release
	case *boardpb.Command_Complete:
		return o.Complete
	case *boardpb.Command_Fail:
		return o.Fail
	case *boardpb.Command_ForceRelease:
		return o.ForceRelease
	}
	return nil
}

func txnOp(o *boardpb.TxnOp) any {
	switch op := o.Op.(type) {
	case *boardpb.TxnOp_Set:
		return op.Set
	case *boardpb.TxnOp_Append:
		return op.Append
	case *boardpb.TxnOp_Delete:
		return op.Delete
	case *boardpb.TxnOp_Claim:
		return op.Claim
	case *boardpb.TxnOp_Release:
		return op.Release
	case *boardpb.TxnOp_Complete:
		return op.Complete
	case *boardpb.TxnOp_Fail:
		return op.Fail
	}
	return nil
}
