package leaseinfo

import boardpb "raftboard/fsm/pb"

// LacksResults tells whether a wait that is over has failed.
func LacksResults(w *boardpb.JobWait) bool { return w.Pending+w.Failed > 0 || len(w.Circle) > 0 }

// KeepsAnswer tells whether a wait has an answer that outlasts a retry of its job.
func KeepsAnswer(w *boardpb.JobWait) bool {
	hasGoneOn := w.Partial || w.GoneOnAt > 0
	return w.State == boardpb.JobWait_STATE_OVER && (hasGoneOn || !LacksResults(w))
}
