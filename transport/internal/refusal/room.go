package refusal

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// ForRoom tells whether a command was refused for lack of room: by its board's size limit, or by the memory or disk budget.
func ForRoom(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_LIMIT_BOARD_BYTES || ByBudget(r)
}

// WithRoomAdvice returns a copy of such a result that says what the refusal means for this command, and how to go on.
func WithRoomAdvice(r *boardpb.Result, view *state.View, actor *boardpb.Actor, c *boardpb.Command) *boardpb.Result {
	r = WithLargestBoard(r, view, actor, c.GetBoard())
	switch op := c.GetOp().(type) {
	case *boardpb.Command_LoopOpen:
		// A worker wanted to open its session. A key in the refusal is an item whose output was refused earlier.
		if r.Key != "" {
			r.Message = "the worker takes no item, because the output of " + r.Key + " was refused and still does not fit: " + r.Message +
				"; only workers with the option until_empty are refused"
		}
	case *boardpb.Command_BoardFork:
		// The usual hint is to shrink the largest board. Here that is the board which the caller wants to copy, so the hint is
		// replaced.
		if isByBudget(r) && r.LargestBoard == op.BoardFork.GetFrom() {
			r.Message += ", and its fork would count as much again"
			hint.Set(r, hint.New("{status} shows whether other boards can make room; "+howToRaise(r.Field)))
		}
	}
	return r
}
