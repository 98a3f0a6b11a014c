package lease

import (
	"context"
	"errors"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// Completed is the answer to a completion that also claims.
type Completed struct {
	Result *boardpb.Result // of the completion
	Claim  *boardpb.Result // of the claim: a grant, the outcome timeout or a refusal
	Grants []Grant         // the next item, if the caller holds it now
}

// CompleteAndClaimNext is Complete with op.Next, which claims another item in the same commit, for the loop (session)
// that holds h. That grant is confirmed and cleaned up as in Claim. If the board cannot take both in one command,
// it only completes, and Completed.Claim says why.
func (ls *Loops) CompleteAndClaimNext(ctx context.Context, who Caller, h Handle, op *boardpb.Complete) (Completed, error) {
	op.Key, op.Generation = h.Key, h.Generation
	// admitted means that the request has passed the rate limit already.
	c := &claim{loops: ls, who: who, board: who.boardOf(h), loop: h.Loop, admitted: true, completion: op}
	grants, claimed, err := c.run(ctx)
	switch {
	case err == nil:
		return Completed{Result: c.completed, Claim: claimed, Grants: grants}, nil
	// The board gave no final answer.
	case transient(err) || refusalOf(err) == nil:
		return Completed{}, err
	// The completion is done, but the claim is refused: this call is a retry, and the next lease has ended since the first try.
	case c.completed != nil:
		return Completed{Result: c.completed, Claim: refusalOf(err)}, nil
	// The board cannot take both in one command, so only complete. ErrRequestIDReused counts too, because an earlier try
	// that went this way has used the idempotency key for a plain completion.
	case errors.Is(err, client.ErrLimitKeys), errors.Is(err, client.ErrRequestIDReused):
		why := refusalOf(err)
		res, err := ls.Complete(ctx, who, h, &boardpb.Complete{Result: op.Result, ResultsKey: op.ResultsKey, Cites: op.Cites, Attachments: op.Attachments})
		return Completed{Result: res, Claim: why}, err
	}
	return Completed{}, err
}

// sendCompletion sends the completion that carries the claim, and returns the answer to the claim.
func (c *claim) sendCompletion(ctx context.Context) (*boardpb.Result, error) {
	who := c.who
	who.Key = c.key
	h := Handle{Incarnation: c.board.Incarnation(), Loop: c.loop}
	res, err := c.loops.Do(ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: c.completion}})
	if err != nil {
		return nil, err
	}
	if res.Outcome != boardpb.Outcome_OUTCOME_OK {
		return nil, &client.Error{Result: res}
	}
	claimed := res.Results[0]
	res.Results = nil // what remains is the answer to the completion
	c.completed = res
	return claimed, nil
}
