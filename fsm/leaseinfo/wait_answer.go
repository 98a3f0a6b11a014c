package leaseinfo

import boardpb "raftboard/fsm/pb"

// A job can wait for other items. When the wait is over, the board stores its answer, so that every later run of the job
// sees the same results. These functions tell what a retry does to that answer.

// WhyKeeps is the kind of those rows in the answer of `raftboard why` that say which failed waits a retried job keeps.
const WhyKeeps = "keeps"

// LacksResults tells whether a wait that is over has failed: some of its items failed or did not end in time, or they would have waited
// for each other in a circle.
func LacksResults(w *boardpb.JobWait) bool {
	return w.Pending+w.Failed > 0 && !HasFirstResult(w) || len(w.Circle) > 0
}

// KeepsAnswer tells whether a wait keeps its answer if only its job is retried, and not the items that it waited for.
func KeepsAnswer(w *boardpb.JobWait) bool {
	// The job has accepted partial results, or has carried on after this wait's failure.
	hasGoneOn := w.Partial || w.GoneOnAt > 0
	return w.State == boardpb.JobWait_STATE_OVER && (hasGoneOn || !LacksResults(w))
}

// MayBeginAnew tells whether retries can make a wait that is over begin again. They cannot once the job has gone on with
// partial results, because its saved steps may depend on those.
func MayBeginAnew(w *boardpb.JobWait) bool {
	isFinal := w.Partial && w.GoneOnAt > 0
	return LacksResults(w) && !isFinal
}
