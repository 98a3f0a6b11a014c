package client

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
)

// PurgeOptions are the options of Purge. The zero value removes all done items with their results.
type PurgeOptions struct {
	Parked      bool          // remove parked items instead of done ones
	Cancelled   bool          // remove cancelled items instead of done ones
	OlderThan   time.Duration // since the item ended, or since the result was written
	KeepResults bool          // leave results and partial work that have keys of their own
	DryRun      bool          // only count
	Progress    func(Purged)  // gets the totals after each command
}

// Purged counts what Purge removed, or would remove.
type Purged struct {
	Items   uint64
	Results uint64 // keys that held results or partial work
	Bytes   uint64
	Needed  uint64 // items and results that stay because unfinished items need them
}

// Purge removes the finished items of a pattern for good. If the pattern meets no namespace of items but one of the mode owned,
// Purge removes the matching owned keys instead, even those that were written for no item. Only an operator may do that.
//
// Purge works in several bounded commands, so other writes go on meanwhile. After an error, Purged counts the
// commands that were acknowledged, and a second call removes the rest.
//
// The caller must be an orchestrator or an operator.
func (b *Board) Purge(ctx context.Context, pattern string, opts PurgeOptions) (Purged, error) {
	state := boardpb.LeaseState_LEASE_STATE_DONE
	if opts.Parked && opts.Cancelled {
		return Purged{}, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "state",
			Message: "one purge removes either parked or cancelled items", Hint: "call Purge once for each"}}
	}
	if opts.Parked || opts.Cancelled {
		state = boardpb.LeaseState_LEASE_STATE_PARKED // the board stores a cancelled item in this state too
	}
	var total Purged
	err := b.withLoop(ctx, "purge", func(ctx context.Context, loop *Loop) error {
		for after := ""; ; {
			op := &boardpb.Purge{Pattern: pattern, State: state, OlderThanMs: opts.OlderThan.Milliseconds(), After: after,
				DryRun: opts.DryRun, KeepResults: opts.KeepResults, Cancelled: opts.Cancelled}
			res, err := loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Purge{Purge: op}})
			if err != nil {
				return err
			}
			tally := res.GetTally()
			total.Items += tally.GetPurged()
			total.Results += tally.GetPurgedResults()
			total.Bytes += tally.GetPurgedBytes()
			total.Needed += tally.GetNeeded()
			if opts.Progress != nil {
				opts.Progress(total)
			}
			if after = res.GetKey(); after == "" {
				return nil
			}
		}
	})
	return total, err
}
