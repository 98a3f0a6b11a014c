package httpapi

import (
	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// knowsNoCancel recognises the Python client of version 0.2.0, which does not know that items can
// be cancelled. It would take a queue of cancelled items for a finished one, and wait for a
// cancelled item for ever. It sends a content type with every request. Unlike later versions,
// browsers and curl, it sends neither User-Agent nor Accept.
func (q *request) knowsNoCancel() bool {
	h := q.r.Header
	return h.Get("User-Agent") == "" && h.Get("Accept") == "" && h.Get("Content-Type") == mediaJSON
}

// cancelledAsParked makes the cancelled items of a queue look parked, so that the client's worker raises Stuck.
func (q *request) cancelledAsParked(pattern string, queue *wirepb.QueueAnswer, opts client.ReadOptions) error {
	counts := queue.GetCounts()
	if counts.GetCancelled() == 0 {
		return nil
	}
	counts.Parked, counts.Cancelled = counts.Parked+counts.Cancelled, 0
	if len(queue.Parked) > 0 || counts.Ready+counts.Held+counts.Delayed > 0 {
		return nil // the client needs examples of parked items only when it raises Stuck, and one is enough
	}
	found, _, err := q.board.Search(q.ctx, &wirepb.SearchQuery{Pattern: pattern, Status: "cancelled", Limit: 10}, opts)
	for _, row := range found.GetRows() {
		queue.Parked = append(queue.Parked, row.Lease.Lease)
	}
	return err
}

// endWaitForCancelled turns the outcome "not ready" of a cancelled item into an error code. Otherwise the
// old client would go on waiting, as it does after every outcome except "done".
func endWaitForCancelled(res *boardpb.Result) {
	if res.Outcome == boardpb.Outcome_OUTCOME_NOT_READY && res.Field == "cancelled" {
		res.Outcome, res.Code = boardpb.Outcome_OUTCOME_UNSPECIFIED, boardpb.Code_CODE_WRONG_STATE
	}
}
