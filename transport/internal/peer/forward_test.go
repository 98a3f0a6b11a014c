package peer

import (
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
	"raftboard/internal/network/transfer"
	wirepb "raftboard/transport/pb"
)

// Release 0.2.0 sends this text without data. Shown to an HTTP caller as it is, it would purge the default board.
func TestTheHintOfAnOlderLeaderCanBeWordedWithRoutes(t *testing.T) {
	s := &forwardStream{pending: map[uint64]*ForwardCall{}}
	call := s.register(nil, &transfer.Meter{}, 0)
	s.deliver(nil, &wirepb.ForwardResponse{Id: call.id, Result: &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Message: "full",
		Hint: "save what you need, then remove finished items with raftboard purge '**' --state done; or delete keys, or raise max_board_bytes with raftboard board settings" +
			"; or summarize old messages with raftboard transcript digest, then free them with raftboard transcript archive FILE"}}, nil)
	r := (<-call.answer).Result
	const want = "save what you need, then remove finished items with POST /purge; or delete keys, or raise max_board_bytes with PUT /settings" +
		"; or summarize old messages with GET /transcript/digest, then free them with POST /transcript/archive"
	if got := hint.HTTPFor(r.Hint, r.HintWording); got != want || r.Message != "full" {
		t.Errorf("the hint is %q, and the message %q", got, r.Message)
	}
}
