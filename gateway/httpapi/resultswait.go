package httpapi

import (
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// awaitResults waits until nothing more can happen to the items of a pattern, and returns their counts.
// If ms is nil, the caller does not want to wait, and it returns nil.
func (q *request) awaitResults(pattern string, ms *millis) (*wirepb.QueueAnswer, error) {
	wait, err := waitTime(ms, 0)
	if err != nil || ms == nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.ctx, wait)
	defer cancel()
	queue, err := q.board.WaitForQueue(ctx, pattern)
	// If the time ran out, count the items again. The wait's last count is old, and a short wait may have made none.
	if err != nil && ctx.Err() != nil {
		queue, _, err = q.board.QueueWithFeeders(q.ctx, pattern, queue.GetFeeders().GetPostedBefore(), client.ReadOptions{})
	}
	unfinished, statuses := queue.Lacking()
	switch {
	case err != nil:
		return nil, err
	case client.MoreToCome(queue):
		message := fmt.Sprintf("%s still has unfinished items: %s", pattern, statuses)
		if queue.Open {
			message = pattern + " is open, so more items may come"
		} else if unfinished == 0 {
			message = pattern + " will get more items"
		}
		hint := "ask again to wait longer, or leave out wait_ms for the results so far"
		if queue.Owed > 0 { // triggers have items to post, but the board has no room for them
			hint = "make room with POST /purge, or raise max_board_bytes; then " + hint
		}
		// Feeders are other items whose completion will make a trigger post into this pattern. The field tells the code that
		// chooses advice that the queue is not at a standstill.
		field := ""
		if queue.Feeders.GetAwaited() > 0 {
			field = "feeders"
		}
		return nil, refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: pattern, Field: field, Counts: queue.Counts, Open: queue.Open,
			Message: queuetext.Join(message, advice.Owed(queue), advice.Feeders(queue)), Hint: hint})
	case unfinished+queue.Counts.GetDone() == 0:
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "pattern",
			Message: queuetext.Join("no item on the board matches "+pattern, advice.Feeders(queue)),
			Hint:    "check the pattern; without wait_ms, the answer counts the items that were removed"})
	}
	return queue, nil
}
