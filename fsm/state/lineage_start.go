package state

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// An item must not start from a result that is not good. This file is the gate that every item passes on its way into the queue,
// however it is connected with others. The gate blocks the item by its field HeldUpBy. An outdated input keeps it blocked until
// somebody redoes or accepts that input. All other verdicts need events or several commits, so a follow-up carries them out.

// verdict is what must happen to a free item.
type verdict uint8

const (
	mayStart    verdict = iota
	isHeldUp            // it waits for somebody to redo or accept an outdated result
	lacksInput          // it is parked
	isMoot              // it is cancelled
	isRefused           // it is cancelled, because it needs a question whose answer is no
	mustGoBack          // its job forgets what it has made from an outdated answer
	mustRestart         // its job starts afresh, because an input that it has posted children from was replaced
)

const (
	causeWithdrawn  = boardpb.Lineage_WITHDRAWN_CAUSE
	inputWithdrawn  = boardpb.Lineage_WITHDRAWN_INPUT
	resultWithdrawn = boardpb.Lineage_WITHDRAWN_RESULT
)

// ruling is a verdict, with the key or pattern that has led to it.
type ruling struct {
	verdict verdict
	by      string // it is "" exactly with mayStart, and becomes the item's Lineage.HeldUpBy
	isGone  bool   // with lacksInput: the input was removed, and not invalidated
}

// checkStart passes an item that is about to be staged through the gate. It runs when Unmet and Awaiting are up to date.
func (x *Txn) checkStart(old, l *boardpb.Lease) {
	if !hasLineage(l) && isEmpty(x, jobWaitTable) || handsOnAnyResult(x) {
		return
	}
	if !isQueued(l) {
		x.apply(l, ruling{})
		if isParkedInVain(l) {
			x.putFollowUp(&boardpb.FollowUp{Kind: startLeft, Key: l.Key})
		}
		return
	}
	x.followCause(l)
	if own := x.judgeOwnWork(l); own.verdict != mayStart {
		x.apply(l, own)
	} else if !hasPassedWithSameSources(old, l) { // a later change of a source reaches the item through recheckUsers
		x.apply(l, x.judgeSources(l))
	}
}

func isQueued(l *boardpb.Lease) bool {
	return l.GetPosted() && l.State == boardpb.LeaseState_LEASE_STATE_FREE
}

// isParkedInVain tells whether a parked item, which may be nil, is moot. It would otherwise count as a missing input of the next stage.
func isParkedInVain(l *boardpb.Lease) bool {
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED && l.Lineage.GetWithdrawn() == causeWithdrawn
}

// waitsForSources tells whether a queued item is blocked apart from the gate, and so will pass the gate later.
func waitsForSources(l *boardpb.Lease) bool { return l.Unmet > 0 || l.Awaiting || l.Wait != "" }

func hasPassedWithSameSources(old, l *boardpb.Lease) bool {
	if !isQueued(old) || waitsForSources(old) || waitsForSources(l) {
		return false
	}
	sameLists := sameNeeds(old, l, activeNeeds) && slices.Equal(old.After, l.After)
	return sameLists && old.Lineage.GetHeldUpBy() == "" && takesGaps(old) == takesGaps(l)
}

func takesGaps(l *boardpb.Lease) bool {
	return l.Lineage.GetAcceptsGaps() || l.Lineage.GetAcceptedRev() > 0
}

// apply records a ruling in l, which must be a copy.
func (x *Txn) apply(l *boardpb.Lease, r ruling) {
	if l.Lineage.GetHeldUpBy() != r.by {
		lineage.Change(l, func(v *boardpb.Lineage) { v.HeldUpBy = r.by })
	}
	if r.verdict > isHeldUp {
		x.putFollowUp(&boardpb.FollowUp{Kind: startLeft, Key: l.Key})
	}
}

// AwaitsVerdict tells whether a follow-up is about to park or cancel an item, or to take its job back.
func (x *Txn) AwaitsVerdict(key string) bool { return x.followUp(startLeft, key) != nil }

func (x *Txn) judge(l *boardpb.Lease) ruling {
	if own := x.judgeOwnWork(l); own.verdict != mayStart {
		return own
	}
	return x.judgeSources(l)
}

// judgeOwnWork looks at an item's input, which may be a trigger's copy, and at the answers that its job has got.
func (x *Txn) judgeOwnWork(l *boardpb.Lease) ruling {
	switch job := x.JobWait(l.Key, ""); {
	case l.Lineage.GetWithdrawn() == causeWithdrawn:
		return ruling{verdict: isMoot, by: l.Key}
	case l.Lineage.GetWithdrawn() == inputWithdrawn:
		return ruling{verdict: lacksInput, by: l.Key}
	case lineage.CauseIsOutdated(l.Lineage):
		return ruling{verdict: isHeldUp, by: l.Lineage.CauseItem}
	case l.Lineage.GetOutdatedJob() != "":
		return ruling{verdict: isHeldUp, by: l.Lineage.OutdatedJob}
	case job.GetInputWithdrawnRev() > 0:
		if job.Redo || x.inputsChangedAfter(l, job.InputsRev) {
			return ruling{verdict: mustRestart, by: l.Key}
		}
		return ruling{verdict: isHeldUp, by: l.Key}
	case job.GetRedo(), job.GetOutdatedBy() != "" && !x.wouldLoseWork(job):
		return ruling{verdict: mustGoBack, by: l.Key}
	case job.GetOutdatedBy() != "":
		return ruling{verdict: isHeldUp, by: l.Key}
	}
	return ruling{}
}

// judgeSources looks at the items that l needs or comes after. An outdated one goes first, because a parked item would let the
// next stage run without it.
func (x *Txn) judgeSources(l *boardpb.Lease) (r ruling) {
	if waitsForSources(l) {
		return r
	}
	for source := range lineage.Sources(l) {
		x.s.budget.Spend(limits.ReadWork)
		var outdated, invalidated, gone bool
		switch {
		case source.Link == lineage.Trigger:
		case source.IsPattern():
			counts := x.afterGroup(source.Name).now()
			outdated, invalidated, gone = counts.outdated > 0, counts.invalidated > 0, x.lostSincePosted(l, source.Name)
		default:
			item := x.itemOf(l, source)
			standing := lineage.StandingOf(item)
			if source.Link == lineage.Needs && standing == lineage.Good && x.isAnsweredNo(item) {
				r = ruling{verdict: isRefused, by: source.Name}
			}
			// A moot item counts as cancelled, which blocks only the items that need it. But a job may post a forgotten child again.
			blocksAsMoot := standing == lineage.Moot && source.Link == lineage.Needs || lineage.IsForgotten(item)
			outdated = standing == lineage.Outdated || blocksAsMoot
			invalidated, gone = standing == lineage.Invalidated, item == nil || x.lostResult(item)
		}
		if outdated {
			return ruling{verdict: isHeldUp, by: source.Name}
		}
		if isGap := invalidated || gone; isGap && r.verdict == mayStart && !takesGaps(l) {
			r = ruling{verdict: lacksInput, by: source.Name, isGone: gone}
		}
	}
	return r
}

// isAnsweredNo tells whether an item, which may be nil, is a question with the answer false.
func (x *Txn) isAnsweredNo(l *boardpb.Lease) bool {
	if !l.GetQuestion() || !isDone(l) {
		return false
	}
	return string(x.EntryAt(splitRef(l.ResultRef)).GetValue()) == "false"
}

// followCause updates the mark of l, which must be a copy, if a trigger has posted it for a result that is not good. A result that
// was sent back never returns, so the item is then moot. If the result was accepted, so is the item, unless it was made from others too.
func (x *Txn) followCause(l *boardpb.Lease) {
	v := l.Lineage
	if !lineage.CauseIsOutdated(v) || v.Withdrawn == causeWithdrawn || handsOnAnyResult(x) {
		return
	}
	switch cause := x.Lease(v.CauseItem); {
	case cause == nil, lineage.RootPos(cause) != v.RootPos: // the cause was removed
	case !isDone(cause), cause.Generation != v.CauseGeneration, lineage.StandingOf(cause) == lineage.Moot:
		lineage.Change(l, func(v *boardpb.Lineage) { v.Withdrawn = causeWithdrawn })
	case lineage.StandingOf(cause) != lineage.Good, cause.Lineage.GetAcceptedRev() <= v.OutdatedRev:
	case isQueued(l):
		lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.OutdatedBy, v.OutdatedRev = "", 0 })
	case lineage.StandingOf(l) == lineage.Outdated && x.hasOnlyCause(l):
		l.Rev = x.changeRev() // a fork of an earlier rev must still have the mark
		lineage.Change(l, func(v *boardpb.Lineage) {
			v.Gaps.OutdatedBy, v.OutdatedRev, v.AcceptedRev = "", 0, cause.Lineage.AcceptedRev
		})
	}
}

func (x *Txn) hasOnlyCause(l *boardpb.Lease) bool {
	return len(l.Needs)+len(l.After) == 0 && l.Lineage.Withdrawn == 0 && x.JobWait(l.Key, "") == nil
}

// advanceStart carries out the verdict on an item. It judges the item anew, because other follow-ups have run since.
func (x *Txn) advanceStart(f *boardpb.FollowUp) {
	x.s.budget.Spend(3 * limits.ChangeWork)
	x.endFollowUp(f)
	l := x.Lease(f.Key)
	if !isQueued(l) && !isParkedInVain(l) {
		return
	}
	switch r := x.judge(l); r.verdict {
	case lacksInput:
		x.parkForInput(l, r)
	case isMoot:
		reason := "a trigger posted it for a record that was sent back or invalidated"
		if lineage.IsForgotten(l) {
			reason = ForgottenReason
		}
		x.cancelUnheld(l, "cancelled by the board: "+reason)
	case isRefused:
		reason := fmt.Sprintf("cancelled by the board: the answer to %s is no", r.by)
		x.cancelUnheld(l, reason[:min(len(reason), MaxText)])
	case mustGoBack:
		l = CloneLease(l)
		OutdateWork(l)
		x.goBack(l)
	case mustRestart:
		l = CloneLease(l)
		OutdateWork(l)
		x.StartAfresh(l)
		x.PutLease(l)
	default:
		x.PutLease(CloneLease(l))
	}
}

func (x *Txn) parkForInput(l *boardpb.Lease, r ruling) {
	reason := fmt.Sprintf("it has not run, because a result of %s was invalidated", r.by)
	if r.isGone {
		reason = fmt.Sprintf("it has not run, because an input from %s was removed", r.by)
	} else if r.by == l.Key {
		reason = "it has not run, because its input was invalidated, or cites a record that was"
	}
	x.settling = false // the event needs a rev
	next := x.CloneLease(l)
	next.State, next.Reason = boardpb.LeaseState_LEASE_STATE_PARKED, reason[:min(len(reason), MaxText)]
	next.FreeTMs, next.EndedTMs, next.EndedWallMs, next.Rev = 0, x.T(), x.Wall(), x.Rev()
	lineage.Change(next, func(v *boardpb.Lineage) { v.LacksInput = true })
	x.PutLease(next)
	x.Counters().Parks++
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_PARK, Surface: boardpb.Surface_SURFACE_LEASE, Key: strings.Clone(l.Key),
		Generation: l.Generation, Reason: next.Reason, To: "role:orchestrator"})
}

// WouldEndAgain tells whether the board has parked or cancelled an item for its input, and would do so again after a retry.
func (x *Txn) WouldEndAgain(l *boardpb.Lease) bool {
	if l.Lineage.GetWithdrawn() == causeWithdrawn {
		return true
	}
	return l.Lineage.GetLacksInput() && x.judge(l).verdict == lacksInput
}

// recheckUsers leaves follow-ups that take the users of an item through the gate again. The item's standing has changed.
func (x *Txn) recheckUsers(key string) {
	if hasHead(x.b.activeDependents(), key) || x.b.lineage.triggered.has(key) {
		x.putFollowUp(&boardpb.FollowUp{Kind: usersLeft, Key: key})
	}
	x.recheckFollowers(key)
}

// recheckFollowers is recheckUsers for the items that come after a key. Those of a busy group will pass the gate anyway.
func (x *Txn) recheckFollowers(key string) {
	if x.b.after.followed == 0 || handsOnAnyResult(x) {
		return
	}
	for _, g := range x.groupsMatching(key) {
		if g.followers > 0 && !x.afterGroup(g.pattern.text).busy() {
			x.putFollowUp(&boardpb.FollowUp{Kind: usersLeft, Key: g.pattern.text})
		}
	}
}

func (x *Txn) advanceUsers(f *boardpb.FollowUp) {
	recheck := func(key string) { x.recheck(x.Lease(key)) }
	x.advancePasses(f, f.Key, []userPass{{x.b.activeDependents(), recheck}, {&x.b.followers.pairs, recheck}, {&x.b.lineage.triggered.pairs, recheck},
		{&x.b.lineage.feeders.pairs, x.seekFeeder}})
}

func (x *Txn) recheck(l *boardpb.Lease) {
	if isQueued(l) && len(l.After) > 0 {
		x.updateFollower(l, l.Unmatched|x.onlyForgotten(l.After))
		l = x.Lease(l.Key)
	}
	next := CloneLease(l)
	x.followCause(next)
	if isQueued(l) {
		x.apply(next, x.judge(next))
	}
	if next.Lineage != l.Lineage { // lineage.Change makes a new message
		x.s.budget.Spend(changePrice(l))
		x.PutLease(next)
	}
}

// OutdatedKeys is ItemKeys for the items that wait to be redone or accepted, and may visit others too.
func (x *Txn) OutdatedKeys(from string, each func(key string, status boardpb.ItemStatus) bool) {
	x.b.lineage.outdated.pairs.Ascend(from, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "\x00")
		return each(key, x.b.packedLease(key).status())
	})
}
