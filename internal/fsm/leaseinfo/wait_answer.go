package leaseinfo

import boardpb "raftboard/fsm/pb"

// LacksResults tells whether a wait that is over has failed.
func LacksResults(w *boardpb.JobWait) bool { return w.Pending+w.Failed > 0 || len(w.Circle) > 0 }

// KeepsAnswer tells whether a wait has an answer that outlasts a retry of its job alone.
func KeepsAnswer(w *boardpb.JobWait) bool {
	hasGoneOn := w.Partial || w.GoneOnAt > 0
	return w.State == boardpb.JobWait_STATE_OVER && (hasGoneOn || !LacksResults(w))
}

// MayBeginAnew tells whether retries can make a wait that is over begin anew.
func MayBeginAnew(w *boardpb.JobWait) bool { return LacksResults(w) && !w.Partial }

// NeedsRetry tells an item of a wait, which may be nil, that gets a result only if somebody retries it.
func NeedsRetry(a *boardpb.Awaited) bool {
	switch a.GetStatus() {
	case boardpb.Awaited_STATUS_PARKED, boardpb.Awaited_STATUS_CANCELLED, boardpb.Awaited_STATUS_WRONG_PERSON:
		return true
	}
	return false
}
