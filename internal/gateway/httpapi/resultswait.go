package httpapi

import (
	"context"
	"fmt"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/format/jsonform"
)

// awaitResults waits until nothing more can happen to the items of a pattern, and returns the members that say how they have ended.
func (q *request) awaitResults(pattern string, ms *millis) (jsonform.Object, error) {
	wait, err := waitTime(ms, 0)
	if err != nil || ms == nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(q.ctx, wait)
	defer cancel()
	queue, err := q.board.WaitForQueue(ctx, pattern)
	if err != nil && ctx.Err() != nil { // the last count is old, or a short wait had no time for one
		queue, _, err = q.board.Queue(q.ctx, pattern, client.ReadOptions{})
	}
	unfinished, statuses := jsonform.Unfinished(queue.GetCounts())
	switch {
	case err != nil:
		return nil, err
	case client.MoreToCome(queue):
		message := fmt.Sprintf("%s still has unfinished items: %s", pattern, statuses)
		if queue.Open {
			message = pattern + " is open, so more items may come"
		}
		return nil, refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: pattern, Counts: queue.Counts, Open: queue.Open,
			Message: message, Hint: "ask again to wait longer, or leave out wait_ms for the results so far"})
	case unfinished+queue.Counts.GetDone() == 0:
		return nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "pattern", Message: "no item on the board matches " + pattern,
			Hint: "check the pattern; without wait_ms, the answer counts the items that were removed"})
	}
	return jsonform.Obj("all_done", unfinished == 0, "counts", jsonform.Counts(queue.Counts)), nil
}
