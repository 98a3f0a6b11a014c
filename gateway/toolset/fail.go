package toolset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

func (a *Agent) attemptLimit(ctx context.Context, pattern string) (uint32, error) {
	settings, err := a.settings(ctx)
	if errors.Is(err, client.ErrNotFound) { // the first write may create the board
		err = nil
	}
	return advice.AttemptLimit(pattern, settings), err
}

// item reads the record of one item, which is nil if there is none.
func (a *Agent) item(ctx context.Context, key string) (*wirepb.LeaseRow, error) {
	page, _, err := a.board().Leases(ctx, &wirepb.LeasesQuery{Pattern: key, Limit: 1, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_HELD,
		boardpb.LeaseState_LEASE_STATE_FREE, boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE}}, client.ReadOptions{})
	if len(page.GetLeases()) == 0 {
		return nil, err
	}
	return page.Leases[0], nil
}

// fail ends an attempt as a worker does: the item returns after a growing delay, and its last attempt parks it.
func fail(ctx context.Context, a *Agent, h lease.Handle, in finishInput) (res *boardpb.Result, text string, err error) {
	op := &boardpb.Fail{Reason: in.Content, RetryAfterMs: in.RetryAfter.millis(), Park: in.Action == "park"}
	row, err := a.item(ctx, h.Key)
	// Stop only for an outage. After any other error, the refusal of the Fail command below explains more.
	if errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrReadTimeout) {
		return nil, "", err
	}
	l := row.GetLease()
	switch {
	case l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == h.Generation:
		if err := a.applyAttemptLimit(ctx, l, op); err != nil {
			return nil, "", err
		}
	// The call has an idempotency key, and this attempt has already failed, so the call is a retry. We cannot
	// rebuild the first try's command, which depended on the held item, so we answer without sending one.
	case a.Key != "" && slices.ContainsFunc(l.GetPrevious(), func(p *boardpb.Previous) bool {
		return p.Generation == h.Generation && p.Loop == h.Loop && p.EndedBy == boardpb.EndedBy_ENDED_BY_FAILED
	}):
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}, describeFailure(h.Key, row), nil
	}
	res, err = a.Loops.Fail(ctx, a.Caller, h, op)
	if err != nil {
		return nil, "", err
	}
	row, _ = a.item(ctx, h.Key) // if this read fails, the answer only says less
	return res, describeFailure(h.Key, row), nil
}

// applyAttemptLimit gives the failure of a held item its delay, and makes it park after the last attempt. If the item's
// worker retries for a time, the board decides both.
func (a *Agent) applyAttemptLimit(ctx context.Context, l *boardpb.Lease, op *boardpb.Fail) error {
	byBoard, err := a.retriesForATime(ctx, l)
	if err != nil || byBoard {
		return err
	}
	limit := l.MaxAttempts
	if limit == 0 && a.Item == nil { // a worker sets its own limit, or none
		if limit, err = a.attemptLimit(ctx, l.Key); err != nil {
			return err
		}
	}
	op.Park = op.Park || limit > 0 && attemptOf(l) >= limit
	op.RetryAfterMs = cmp.Or(op.RetryAfterMs, client.RetryAfterAttempts(l.Attempts).Milliseconds())
	return nil
}

// retriesForATime reports whether the item's holder retries for a set time, rather than for a
// number of attempts. An agent without a worker skips the read at an item's first failure, where
// both rules do the same.
func (a *Agent) retriesForATime(ctx context.Context, l *boardpb.Lease) (bool, error) {
	if a.Item == nil && l.Retries == nil {
		return false, nil
	}
	holder, _, err := a.board().LoopStatus(ctx, l.Loop, client.ReadOptions{})
	if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrLoopEnded) {
		return false, nil // go on, because the refusal of the Fail command will explain these errors better
	}
	return holder.GetLoop().GetProcess().GetPolicy().GetRetryForMs() > 0, err
}

// attemptOf returns the number of an item's current attempt, counted from when it was posted or
// last retried.
func attemptOf(l *boardpb.Lease) uint32 {
	if l.EarlierAttempts > 0 && l.EarlierAttempts < l.Attempts {
		return l.Attempts - l.EarlierAttempts
	}
	return boardpb.AttemptByHistory(l.Previous, l.Attempts)
}

func describeFailure(key string, now *wirepb.LeaseRow) string {
	text := "gave " + key + " back as failed"
	switch now.GetStatus() {
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		text += "; it is parked, so nobody can claim it until somebody retries it"
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		text += fmt.Sprintf("; nobody can claim it for %s", span(max(now.FreeInMs, 1000)))
	}
	return text
}
