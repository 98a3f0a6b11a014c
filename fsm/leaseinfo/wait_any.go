package leaseinfo

import boardpb "raftboard/fsm/pb"

// HasFirstResult tells whether a wait for any of its items has a result, and so needs none of the others.
func HasFirstResult(w *boardpb.JobWait) bool { return w.Any && w.Done > 0 }
