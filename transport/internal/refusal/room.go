package refusal

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
)

// ForRoom tells whether a board's cap or a budget has refused a command.
func ForRoom(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_LIMIT_BOARD_BYTES || ByBudget(r)
}

// WithRoomAdvice returns a copy of such a result that says what the refusal means for this command, and how to go on.
func WithRoomAdvice(r *boardpb.Result, view *state.View, actor *boardpb.Actor, c *boardpb.Command) *boardpb.Result {
	r = WithLargestBoard(r, view, actor, c.GetBoard())
	switch op := c.GetOp().(type) {
	case *boardpb.Command_LoopOpen:
		if r.Key != "" {
			r.Message = "the worker takes no item, because the output of " + r.Key + " was refused and still does not fit: " + r.Message +
				"; only workers with the option until_empty are refused"
		}
	case *boardpb.Command_BoardFork:
		if isByBudget(r) && r.LargestBoard == op.BoardFork.GetFrom() { // to purge that would remove what the caller wants a copy of
			r.Message += ", and its fork would count as much again"
			hint.Set(r, hint.New("{status} shows whether other boards can make room; "+howToRaise(r.Field)))
		}
	}
	return r
}
