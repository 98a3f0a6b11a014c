package leaseinfo

import boardpb "raftboard/fsm/pb"

// WhyKeeps is the kind of the rows of why that say what a retried job keeps of its failed waits.
const WhyKeeps = "keeps"

// LacksResults tells whether a wait that is over has failed.
func LacksResults(w *boardpb.JobWait) bool { return w.Pending+w.Failed > 0 || len(w.Circle) > 0 }

// KeepsAnswer tells whether a wait has an answer that outlasts a retry of its job alone.
func KeepsAnswer(w *boardpb.JobWait) bool {
	hasGoneOn := w.Partial || w.GoneOnAt > 0
	return w.State == boardpb.JobWait_STATE_OVER && (hasGoneOn || !LacksResults(w))
}

// MayBeginAnew tells whether retries can make a wait that is over begin anew. None can once steps may rest on partial results.
func MayBeginAnew(w *boardpb.JobWait) bool {
	isFinal := w.Partial && w.GoneOnAt > 0
	return LacksResults(w) && !isFinal
}
