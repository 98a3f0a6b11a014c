package workerlimit

import (
	"math"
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

// Lift returns a command that removes the attempt limit from a lease. It claims the item again with a limit that no item reaches,
// because a limit of 0 would keep the old one. The guard keeps the claim from taking the item anew if the lease has ended.
func Lift(lease *boardpb.LeaseRef, durationMs int64) *boardpb.Command {
	claim := &boardpb.Claim{Key: lease.Key, DurationMs: &durationMs, MaxAttempts: math.MaxUint32}
	return &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{
		Guards: []*boardpb.Guard{{Test: &boardpb.Guard_Lease{Lease: lease}}},
		Ops:    []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Claim{Claim: claim}}},
	}}}
}
