package leaseinfo

import boardpb "raftboard/fsm/pb"

// KeepsAnswer tells whether a wait has an answer that outlasts a retry of its job. latest is as in JobWait.
func KeepsAnswer(w *boardpb.JobWait, latest string) bool {
	hasFailed := w.Pending+w.Failed > 0 || len(w.Circle) > 0
	beginsAnew := hasFailed && !w.Partial && w.Name == latest
	return w.State == boardpb.JobWait_STATE_OVER && !beginsAnew
}
