package service

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

// hookQueueTime is the longest that a write waits for its turn at a hook, before its hookTime begins.
const hookQueueTime = 10 * time.Second

// hookTurns has an element for each write or report that BeforeWrite is judging. Without turns, a good write would spend its
// hookTime in the hook's own queue, and be rejected. A capacity of 0 is no limit.
type hookTurns chan struct{}

// take waits for a turn, which release must end. It refuses a call whose turn would come too late to be of use. Otherwise a
// hook with a long queue would judge only tries that their callers have given up, and no write would get through.
func (t hookTurns) take(ctx context.Context) (busy *boardpb.Result) {
	if cap(t) == 0 {
		return nil
	}
	select {
	case t <- struct{}{}:
		return nil
	default:
	}
	patience := hookQueueTime
	if deadline, has := ctx.Deadline(); has {
		left := time.Until(deadline)
		patience = min(patience, max(left-hookTime, left/2))
	}
	select {
	case t <- struct{}{}:
		return nil
	case <-time.After(patience):
	case <-ctx.Done():
	}
	busy = refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS, "the hook of this node is busy with other writes, so nothing was written",
		"wait and repeat, or ask another node")
	busy.Proposed, busy.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, refusal.RetryAfterMs
	return busy
}

func (t hookTurns) release() {
	if cap(t) > 0 {
		<-t
	}
}
