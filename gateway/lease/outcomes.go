package lease

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	"raftboard/transport/inprocess"
)

// An Outcome is what became of one operation of a work batch.
type Outcome struct {
	Result *boardpb.Result // of the ending, the saved steps or the pieces; nil if the operation only claims
	Claim  *boardpb.Result // of the claim: a grant, the outcome timeout or a refusal; nil if nothing was to be claimed
	Grant  *Grant          // the item, if the caller holds it now
}

// RunAll runs operations of any of the caller's loops in their order, in one commit if they fit into one command. Each must name its
// loop. who.Key must be set, because after an error the caller repeats the call under that key, and so learns what it was granted.
func (ls *Loops) RunAll(ctx context.Context, who Caller, ops []*boardpb.WorkStep) ([]Outcome, error) {
	who.Bound = who.board()
	results := who.Bound.DoForLoops(client.WithIdempotencyKey(ctx, who.Key), ops)
	if i := slices.IndexFunc(results, concernsRequest); i >= 0 {
		if results[i].Code == boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS && anyMayHaveRun(results) {
			return nil, interruption("batch")
		}
		return nil, &client.Error{Result: results[i]}
	}
	outcomes, err := ls.acceptAll(ctx, who, "", ops, results)
	if err != nil && anyMayHaveRun(results) {
		return nil, interruption("batch")
	}
	return outcomes, err
}

// concernsRequest tells whether a refusal is about the request's credential, board or idempotency key. It then does not show what an
// earlier try has done, so it must not pass for the outcome of an operation.
func concernsRequest(res *boardpb.Result) bool {
	switch res.Code {
	case boardpb.Code_CODE_UNAUTHENTICATED, boardpb.Code_CODE_RESET, boardpb.Code_CODE_REQUEST_ID_REUSED, boardpb.Code_CODE_EXPIRED_REQUEST,
		boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS:
		return true
	}
	return false
}

// acceptAll turns the board's answers into outcomes. loop stands for the operations that name none.
func (ls *Loops) acceptAll(ctx context.Context, who Caller, loop string, ops []*boardpb.WorkStep, results []*boardpb.Result) ([]Outcome, error) {
	outcomes := make([]Outcome, len(ops))
	var unfinished []int // the outcomes that need another call to the board
	for i, res := range results {
		if res.Code != boardpb.Code_CODE_UNSPECIFIED {
			// A fault of the state machine has a rev, and is final. As a refusal of the whole, it would hold up every other part for ever.
			isFaultOfNode := res.Code == boardpb.Code_CODE_INTERNAL && res.Rev == 0
			if err := (&client.Error{Result: res}); transient(err) || isFaultOfNode {
				return nil, err
			}
		}
		outcomes[i] = split(ops[i], res)
		if outcomes[i].needsBoard() {
			unfinished = append(unfinished, i)
		} else if err := ls.finish(ctx, who, loop, ops[i], &outcomes[i]); err != nil {
			return nil, err
		}
	}
	return outcomes, sideBySide(len(unfinished), func(n int) error {
		i := unfinished[n]
		return ls.finish(ctx, who, loop, ops[i], &outcomes[i])
	})
}

// split parts the answer to an operation from the answer to its claim.
func split(op *boardpb.WorkStep, res *boardpb.Result) Outcome {
	switch {
	case op.GetClaimNext() != nil:
		return Outcome{Claim: res}
	case op.GetComplete().GetNext() != nil && len(res.Results) == 1:
		claimed := res.Results[0]
		res.Results = nil
		return Outcome{Result: res, Claim: claimed}
	}
	return Outcome{Result: res}
}

func (o *Outcome) isGranted() bool { return o.Claim.GetOutcome() == boardpb.Outcome_OUTCOME_OK }

func (o *Outcome) metEndedLoop() bool {
	return o.Result.GetCode() != boardpb.Code_CODE_UNSPECIFIED && loopGone(&client.Error{Result: o.Result})
}

// needsBoard tells whether finish will call the board. Most outcomes need no call, and so no goroutine.
func (o *Outcome) needsBoard() bool {
	if !o.isGranted() {
		return o.metEndedLoop()
	}
	lacksInput := o.Claim.PostedVersion != 0 || o.Claim.ValueGone
	return o.Claim.Replayed || lacksInput
}

// finish accepts the outcome's grant, or explains its refusal.
func (ls *Loops) finish(ctx context.Context, who Caller, loop string, op *boardpb.WorkStep, o *Outcome) error {
	c := claim{loops: ls, who: who, board: who.Bound, loop: cmp.Or(op.Loop, loop), admitted: true}
	switch {
	// The caller may know only its lease and not the loop, so "the loop has ended" would not help it.
	// The refusal of a heartbeat says what became of the lease, and we answer with that.
	case o.metEndedLoop():
		ref := leaseOf(op)
		h := Handle{Incarnation: c.board.Incarnation(), Loop: c.loop, Key: ref.GetKey(), Generation: ref.GetGeneration()}
		_, err := ls.Heartbeat(inprocess.Patient(ctx), who, h, nil)
		if !final(err) {
			return err
		}
		o.Result = refusalOf(err)
	case o.isGranted():
		grants, err := c.accept(ctx, o.Claim)
		switch {
		case err == nil && o.Claim.Replayed && planted.Bug("M82"): // the bug: a repeat is not told of its grants
		case err == nil:
			o.Grant = &grants[0]
		case leaseLost(err), errors.Is(err, client.ErrStopping): // a retry, and the lease or the board has ended since the first try
			o.Claim = refusalOf(err)
		default:
			return err
		}
	}
	return nil
}

// onLease is an operation that names a lease.
type onLease interface {
	GetKey() string
	GetGeneration() uint64
}

func leaseOf(op *boardpb.WorkStep) onLease {
	switch o := op.Op.(type) {
	case *boardpb.WorkStep_Complete:
		return o.Complete
	case *boardpb.WorkStep_Fail:
		return o.Fail
	case *boardpb.WorkStep_Release:
		return o.Release
	case *boardpb.WorkStep_Emit:
		return o.Emit
	}
	return op.GetStoreSteps()
}
