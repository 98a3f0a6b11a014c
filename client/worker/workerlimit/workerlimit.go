package workerlimit

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// Counted lists the releases of a command that count as attempts.
func Counted(cmd *boardpb.Command) []*boardpb.Release {
	return slices.DeleteFunc(Releases(cmd), func(r *boardpb.Release) bool {
		isRefunded := r.Refund || r.RetryAfterMs != 0 || r.PauseWorkerMs != 0
		// The releases in a work batch are left out too, because whoever builds a batch decides for each of them.
		return isRefunded || cmd.GetWorkBatch() != nil
	})
}

// Releases lists all releases of a command.
func Releases(cmd *boardpb.Command) (releases []*boardpb.Release) {
	add := func(r *boardpb.Release) {
		if r != nil {
			releases = append(releases, r)
		}
	}
	add(cmd.GetRelease())
	for _, op := range cmd.GetTxn().GetOps() {
		add(op.GetRelease())
	}
	for _, step := range cmd.GetWorkBatch().GetSteps() {
		add(step.GetRelease())
	}
	return releases
}
