package workerlimit

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// Released lists the leases that a command releases without a refund.
func Released(cmd *boardpb.Command) (leases []*boardpb.LeaseRef) {
	add := func(r *boardpb.Release) {
		if r != nil && !r.Refund && r.RetryAfterMs == 0 {
			leases = append(leases, &boardpb.LeaseRef{Key: r.Key, Generation: r.Generation})
		}
	}
	add(cmd.GetRelease())
	for _, op := range cmd.GetTxn().GetOps() {
		add(op.GetRelease())
	}
	return leases
}

// Lift renews a lease with a limit that no item reaches; 0 would keep the old one. The guard keeps the claim from
// taking the item anew if the lease has ended.
func Lift(lease *boardpb.LeaseRef, durationMs int64) *boardpb.Command {
	claim := &boardpb.Claim{Key: lease.Key, DurationMs: &durationMs, MaxAttempts: math.MaxUint32}
	return &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{
		Guards: []*boardpb.Guard{{Test: &boardpb.Guard_Lease{Lease: lease}}},
		Ops:    []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Claim{Claim: claim}}},
	}}}
}
