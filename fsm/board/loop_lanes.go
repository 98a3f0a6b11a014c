package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A lane is a series of idempotency keys that a client uses one after the other. A key of a lane is
// "lane:", 24 hex digits that name the lane, ":", and a counter of 12 hex digits. By sending a key the
// client says that it will never ask for the answers to lower ones. The board therefore keeps one
// answer for each lane, and that answer also stops delayed copies of the earlier commands.
//
// A board without lanes (hasNoLanes) takes these for ordinary keys, so a client need not know the level.
const (
	lanePrefix   = state.LanePrefix
	laneBytes    = len(lanePrefix) + 24 + len(":")
	laneKeyBytes = laneBytes + 12

	// A board limits how many idempotency keys it remembers. For a new lane, those limits are multiplied by laneHeadroom. So
	// keys that callers have chosen themselves cannot lock out the other writes, for which the client uses a lane.
	laneHeadroom = 2
	// A board asks clients to send forget_lanes once a tenth of such a limit is used. Below that, a short-lived client saves
	// the extra commit.
	crowdedDivisor = 10
	// dropsPerLane is the most answers of a lane that one command drops, which bounds its work. A lane has several answers
	// only if it was used at feature level 1.
	dropsPerLane      = 4
	maxForgottenLanes = 256
)

// constant: the operation forget_lanes.
var forgetLanesOp = newOp(operation[*boardpb.ForgetLanes]{level: state.Level2, role: everyone, check: checkForgetLanes, manage: forgetLanes})

func isLane(s string) bool {
	if len(s) != laneBytes {
		return false
	}
	return strings.HasPrefix(s, lanePrefix) && s[laneBytes-1] == ':' && onlyHexDigits(s[len(lanePrefix):laneBytes-1])
}

func onlyHexDigits(s string) bool { return strings.TrimLeft(s, "0123456789abcdef") == "" }

// laneOf is the prefix that the ids of all answers in the command's lane share, or "" if it has no lane.
func laneOf(x *state.Txn, c *boardpb.Command) string {
	key := c.IdempotencyKey
	isLaneKey := len(key) == laneKeyBytes && isLane(key[:laneBytes]) && onlyHexDigits(key[laneBytes:])
	if !isLaneKey || hasNoLanes(x) {
		return ""
	}
	return idempotencyID(state.Requester(c.Actor), key[:laneBytes])
}

// superseded refuses a command if the board remembers a later key of its lane. The search for one starts just after the
// command's own id, which is that id with "\x00" appended.
func superseded(x *state.Txn, c *boardpb.Command, lane string) *boardpb.Result {
	if lane == "" || len(x.KeptIDs(lane, identityOf(c)+"\x00", 1)) == 0 {
		return nil
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_EXPIRED_REQUEST, Field: "idempotency_key",
		Message: "a later key of this lane was used, so this command does not run and its first answer is gone",
		Hint:    "to repeat a command later, send it under an idempotency key of your own"}
}

// advanceLane drops the earlier answers of the command's lane. id is that of the new answer, which replaces them.
func advanceLane(x *state.Txn, id string, r *boardpb.Result) {
	c := x.Command()
	lane := laneOf(x, c)
	if lane == "" {
		return
	}
	for _, earlier := range x.KeptIDs(lane, lane, dropsPerLane) {
		if earlier < id {
			x.DropKept(earlier)
		}
	}
	onBoard, ofCaller := x.IdemCount(state.Requester(c.Actor))
	// On a crowded board, the answer asks the client to send forget_lanes when it is done with the lane.
	r.ForgetLane = ofCaller >= state.IdemPerPrincipal/crowdedDivisor || onBoard >= state.IdemPerBoard/crowdedDivisor
}

// forgetLanes drops the last answers of lanes of the caller. It uses up no revision, and it answers the same
// whether or not the board and the lanes exist, so it needs no access to the board.
func forgetLanes(s *state.State, c *boardpb.Command, o *boardpb.ForgetLanes) *boardpb.Result {
	if o.Board == state.ClusterBoard || s.BoardExists(o.Board) {
		x := s.BeginTxn(o.Board, c)
		for _, name := range o.Lanes {
			lane := idempotencyID(state.Requester(c.Actor), name)
			for _, id := range x.KeptIDs(lane, lane, dropsPerLane) {
				x.DropKept(id)
			}
		}
		x.Commit()
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

func checkForgetLanes(o *boardpb.ForgetLanes) *boardpb.Result {
	if len(o.Lanes) > maxForgottenLanes {
		return bad("lanes", "%d lanes, at most %d in one command", len(o.Lanes), maxForgottenLanes)
	}
	for _, name := range o.Lanes {
		if !isLane(name) {
			return bad("lanes", "%+q is not a lane: give its key without the counter", clip(name))
		}
	}
	return nil
}
