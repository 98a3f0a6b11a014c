package client

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// holdPieces is how long pieces wait for others. So the jobs of a Board take at most 40 commits a second for theirs,
// besides one for each step or ending that must follow its pieces.
const holdPieces = 25 * time.Millisecond

// pieceSender gathers the outboxes of a Board's leases into work batches.
type pieceSender struct {
	mu    sync.Mutex
	due   []*outbox   // they have waiting pieces, and none in flight
	timer *time.Timer // set while any is due
}

func (b *Board) sendPiecesSoon(o *outbox) {
	s := &b.sharing.pieces
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = append(s.due, o)
	if s.timer == nil {
		s.timer = time.AfterFunc(holdPieces, b.sendPiecesNow)
	}
}

// sendPiecesNow starts a batch for all outboxes that are due. It does not block.
func (b *Board) sendPiecesNow() {
	s := &b.sharing.pieces
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer == nil {
		return
	}
	s.timer.Stop()
	due := s.due
	s.due, s.timer = nil, nil
	b.c.start(func() { b.sendPieces(due) })
}

func (b *Board) sendPieces(due []*outbox) {
	parts := make([]*boardpb.WorkStep, len(due))
	for i, o := range due {
		parts[i] = o.take()
	}
	results := b.c.repeatUntilAnswered(b.c.ctx, func(ctx context.Context) []*boardpb.Result { return b.DoForLoops(ctx, parts) })
	for i, o := range due {
		o.settle(b.withoutKeyIfNoneIsLeft(b.c.ctx, commandOf(parts[i]), results[i]))
	}
}

// withoutKeyIfNoneIsLeft returns res, unless that says that the caller has used up its idempotency keys. Waiting for one could hold a
// step or a result up for an hour, so the command then goes without a key, and is not repeated if its answer is lost.
// Readers then get a gap, and the result is ErrUnknown.
func (b *Board) withoutKeyIfNoneIsLeft(ctx context.Context, cmd *boardpb.Command, res *boardpb.Result) *boardpb.Result {
	if res.Code != boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS {
		return res
	}
	var unknown *boardpb.Result
	for n := 0; ; n++ {
		ans, err := b.submit(ctx, cmd)
		if res = ans.result; err != nil {
			res = resultOf(err)
		}
		switch {
		case res.Outcome == boardpb.Outcome_OUTCOME_OK:
			return cmp.Or(unknown, res)
		case !isUndecided(res) || b.c.rest(ctx, backoff(n, 50*time.Millisecond, time.Second)) != nil:
			return res
		}
		if cmd = proto.CloneOf(cmd); res.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN && markLost(cmd.GetEmit()) {
			unknown = res
		}
	}
}

// markLost turns the values of an emit into gaps, after which it can be repeated without a key. It tells whether there were any.
func markLost(o *boardpb.Emit) (hadValues bool) {
	for _, p := range o.Pieces {
		if len(p.Value) > 0 {
			p.Value, p.Lost, hadValues = nil, true, true
		}
	}
	return hadValues
}

// repeatUntilAnswered calls send under one idempotency key, until the board has decided on each of its commands, or ctx ends.
// Giving up earlier would lose pieces, and another key could double them.
func (c *Client) repeatUntilAnswered(ctx context.Context, send func(context.Context) []*boardpb.Result) []*boardpb.Result {
	key, release := c.ReserveKey()
	defer release()
	for n := 0; ; n++ {
		results := send(WithIdempotencyKey(ctx, key))
		if !slices.ContainsFunc(results, isUndecided) || c.rest(ctx, backoff(n, 50*time.Millisecond, time.Second)) != nil {
			return results
		}
	}
}

// isUndecided tells a missing answer, and the refusal of a busy node, which the board does not remember under the command's key.
func isUndecided(res *boardpb.Result) bool {
	return res.Code == boardpb.Code_CODE_UNAVAILABLE || res.Code == boardpb.Code_CODE_LIMIT_REQUESTS
}
