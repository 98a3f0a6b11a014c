package board

import (
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// An item "has finished work" if its job has run, and only storing or merging the result has failed. Finishing such an item
// costs nothing, so it may be granted even though the queue's budget is spent. But the board cannot know whether that work is
// still whole and current. So it grants the item only to a worker that has promised to run no job for it. If that worker cannot
// use the work, the item waits like any other.

// finishedOn is called when the lease l ends for the given cause. It returns the host that then keeps finished work of the
// item, leaseinfo.AnyHost if any host can finish that work, or "" if there is none.
func finishedOn(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) string {
	if cause == boardpb.EndedBy_ENDED_BY_COMPLETED || forgetsFinishedWork(x) {
		return ""
	}
	// This attempt was only meant to finish the work, but it has reported a cost, for example that of a check. Another such
	// attempt would spend more beyond the budget, so the item loses its exemption.
	if l.FinishOnly && hasReportedCost(x, l) {
		return ""
	}
	keepsOutput := false
	switch c := x.Command(); cause {
	case boardpb.EndedBy_ENDED_BY_FAILED:
		keepsOutput = c.GetFail().GetKeepsOutput()
		if !keepsOutput {
			return ""
		}
	case boardpb.EndedBy_ENDED_BY_RELEASED:
		keepsOutput = c.GetRelease().GetKeepsOutput()
		if c.GetRelease().GetNeedsJob() {
			return ""
		}
	case boardpb.EndedBy_ENDED_BY_CANCELLED:
		return ""
	}
	if keepsOutput {
		return x.Loop(l.Loop).GetProcess().GetHost()
	}
	// This attempt has offered a result for review. The board stores that offer, so any host can go on with it.
	if v := x.ItemReview(l.Key); v.GetOffer() != nil && v.Generation == l.Generation {
		return leaseinfo.AnyHost
	}
	return l.FinishedOn // whatever an earlier attempt has left
}

// whyFinished takes the place of the row about a budget for an item with finished work.
func whyFinished(l *boardpb.Lease) WhyRow {
	worker := "a worker on " + l.FinishedOn + ", which has its output"
	if l.FinishedOn == leaseinfo.AnyHost {
		worker = "a worker that lands its changes"
	}
	return WhyRow{What: "finished", About: "its job has run, so no budget holds it back; it needs only " + worker,
		Wording: hint.New("{work $key -- CMD}", l.Key)}
}

func hasReportedCost(x *state.Txn, l *boardpb.Lease) bool {
	return slices.ContainsFunc(x.ItemCounts(l.Key).GetAttempts(), func(a *boardpb.AttemptCounts) bool {
		return a.Generation == l.Generation && slices.ContainsFunc(a.Values, func(n float64) bool { return n > 0 })
	})
}

// grantToFinish grants an item with finished work although its budgets are spent. No job will run, so the worker's recent
// failures do not matter here, as they do for other grants.
func grantToFinish(x *state.Txn, o *boardpb.ClaimNext, key string) *boardpb.Result {
	r := grant(x, x.Space(key), key, x.Lease(key), o.DurationMs)
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		l := x.CloneLease(x.Lease(key))
		l.FinishOnly, r.FinishOnly = true, true
		x.PutLease(l)
	}
	return r
}

// waitToFinish returns the oldest waiting claim that may get the item l in order to finish it despite spent budgets, or nil.
// Only claims for any item of a pattern (w.Next) qualify.
func waitToFinish(x *state.Txn, l *boardpb.Lease) *boardpb.Wait {
	if l.GetFinishedOn() == "" || l.QueuePos == 0 {
		return nil
	}
	for w := x.NextWait(0); w != nil; w = x.NextWait(w.Number) {
		stillWaits := w.Next != nil && x.Wait(w.Number) != nil
		if stillWaits && passesBudget(x, w, l) {
			if p, _ := state.ParsePattern(w.Next.Pattern); p.Match(l.Key) { // checked when it was claimed
				return w
			}
		}
	}
	return nil
}

// passesBudget tells whether the claimant of w may get the item l, which has finished work, despite spent budgets.
func passesBudget(x *state.Txn, w *boardpb.Wait, l *boardpb.Lease) bool {
	return l.GetFinishedOn() != "" && x.PassesBudget(l, x.Loop(w.Loop).GetProcess(), waitingClaimant(x, w))
}
