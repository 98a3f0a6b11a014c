package refusal

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/internal/nextstep"
	"raftboard/internal/units"
)

// A refusal points to the largest board only if that board takes at least 1/notableShare of the budget.
const notableShare = 20

// ByBudget tells whether the memory or the disk budget has refused a command, or a part of it.
func ByBudget(r *boardpb.Result) bool {
	return isByBudget(r) || slices.ContainsFunc(r.GetResults(), ByBudget)
}

func isByBudget(r *boardpb.Result) bool {
	if r.GetCode() != boardpb.Code_CODE_LIMIT_BOARD_BYTES {
		return false
	}
	return r.Field == boardpb.FieldMemoryBudget || r.Field == boardpb.FieldDiskBudget
}

// WithLargestBoard takes a result that a budget has refused, and returns a copy that says where to make room. asked is the board
// of the command. The answering node adds this advice, and not the state machine, so that old logs and remembered answers keep
// their results.
func WithLargestBoard(r *boardpb.Result, view *state.View, actor *boardpb.Actor, asked string) *boardpb.Result {
	r = proto.CloneOf(r) // several waiting calls may share this result
	advice := roomAdvice{view: view, actor: actor, asked: asked}
	advice.addTo(r)
	return r
}

type roomAdvice struct {
	view  *state.View
	actor *boardpb.Actor
	asked string

	// The largest board under the budget that field names. The parts of a batch share one search for it.
	field, largest string
	bytes          uint64
}

func (a *roomAdvice) addTo(r *boardpb.Result) {
	for _, part := range r.Results {
		a.addTo(part)
	}
	if !isByBudget(r) {
		return
	}
	if a.field != r.Field {
		a.field = r.Field
		a.largest, a.bytes = a.view.LargestBoard(r.Field)
	}
	raise := howToRaise(r.Field)
	isHidden := board.Admit(a.view.Cluster(), a.actor, board.Reach{Board: a.largest}) != nil // the caller has no access to it
	if isHidden || a.bytes < r.Limit/notableShare {
		hint.Set(r, hint.New("{status} shows an operator which boards use it, and where to make room; "+raise))
		return
	}
	r.LargestBoard, r.LargestBoardBytes = a.largest, a.bytes
	r.Message += fmt.Sprintf("; the largest board is %s, with %s", a.largest, units.Size(a.bytes))
	onBoard := "" // the caller's own board needs no name
	if a.largest != a.asked {
		onBoard = a.largest
	}
	// In a hint's template, braces name a command. The arguments fill $on and $board.
	hint.Set(r, hint.New("{status} shows which boards use it; {stats-room $on} shows what takes the room; "+
		"save what you need of board $board, then "+howToShrink(a.view.Board(a.largest))+"; "+raise, onBoard, a.largest))
}

// howToRaise returns a piece of a hint template for the budget that a refusal's field names.
func howToRaise(field string) string {
	if field == boardpb.FieldDiskBudget {
		return "an operator can give the nodes larger volumes, or raise the budget with {disk-budget} if they have the space"
	}
	return "if the nodes have the memory, an operator can raise the budget with {memory-budget}"
}

// howToShrink returns a piece of a hint template that uses $on and $board.
func howToShrink(b *state.Board) string {
	if b.Head().ClosedRev > 0 {
		return "delete it with {board-delete $board}, because it is closed"
	}
	return cmp.Or(nextstep.RemoveItems(b.Counts(), "'**' $on"), "delete keys") + ", or drop earlier versions with {board-compact REV $on}"
}
