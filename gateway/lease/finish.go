package lease

import (
	"context"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// Heartbeat renews a lease by extendMs, or by its own duration if that is nil. It ignores the
// caller's idempotency key, because a replayed answer would vouch for a lease that may have ended
// since.
func (ls *Loops) Heartbeat(ctx context.Context, who Caller, h Handle, extendMs *int64) (*boardpb.Result, error) {
	who.Key = ""
	return ls.Do(ctx, who, h, heartbeat(h.Key, h.Generation, extendMs))
}

// Complete marks the item as done. It fills in the key and generation of op.
func (ls *Loops) Complete(ctx context.Context, who Caller, h Handle, op *boardpb.Complete) (*boardpb.Result, error) {
	op.Key, op.Generation = h.Key, h.Generation
	return ls.Do(ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: op}})
}

// Fail gives the item back with a reason, or parks it. It fills in the key and generation of op.
func (ls *Loops) Fail(ctx context.Context, who Caller, h Handle, op *boardpb.Fail) (*boardpb.Result, error) {
	op.Key, op.Generation = h.Key, h.Generation
	return ls.Do(ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
}

// Release gives the item back. With refund the attempt does not count.
func (ls *Loops) Release(ctx context.Context, who Caller, h Handle, refund bool) (*boardpb.Result, error) {
	return ls.ReleaseWith(ctx, who, h, &boardpb.Release{Refund: refund})
}

// ReleaseWith is Release with a delay, a pause or a reason. It fills in the key and generation of op.
func (ls *Loops) ReleaseWith(ctx context.Context, who Caller, h Handle, op *boardpb.Release) (*boardpb.Result, error) {
	op.Key, op.Generation = h.Key, h.Generation
	return ls.Do(ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
}

// Do sends a write that names the lease, in the loop (the session on the board) that holds the lease. If that loop is
// gone, Do sends the write again in a temporary loop. If the write is a retry, the board then replays its first answer.
// Otherwise it says what became of the lease, which helps the caller more than news of a loop that it never opened.
func (ls *Loops) Do(ctx context.Context, who Caller, h Handle, cmd *boardpb.Command) (*boardpb.Result, error) {
	b := who.boardOf(h)
	res, err := send(ctx, b, h.Loop, who.Key, cmd)
	if !loopGone(err) {
		return res, err
	}
	ctx = inprocess.Patient(ctx)
	err = ls.withPrivate(ctx, who, func(loop string, _ bool) (bool, error) {
		res, err = send(ctx, b, loop, who.Key, cmd)
		holdsNothing := cmd.GetTxn() == nil // only a transaction can have claimed something in the temporary loop
		return holdsNothing, err
	})
	return res, err
}

func heartbeat(key string, generation uint64, extendMs *int64) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: &boardpb.Heartbeat{Key: key, Generation: generation, ExtendMs: extendMs}}}
}
