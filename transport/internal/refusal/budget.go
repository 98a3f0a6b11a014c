package refusal

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/format/units"
)

// A board that takes less than this fraction of a budget is not why the budget refuses.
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

// WithLargestBoard returns a copy of such a result that says where to make room. asked is the board of the command.
// The state machine leaves this to the answering node, so that logs and remembered answers stay as they were.
func WithLargestBoard(r *boardpb.Result, view *state.View, actor *boardpb.Actor, asked string) *boardpb.Result {
	r = proto.CloneOf(r) // several calls may have waited for it
	advice := roomAdvice{view: view, actor: actor, asked: asked}
	advice.addTo(r)
	return r
}

type roomAdvice struct {
	view  *state.View
	actor *boardpb.Actor
	asked string

	// The steps of a batch share one walk over the boards.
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
	raise := "an operator can raise it with {memory-budget}"
	if r.Field == boardpb.FieldDiskBudget {
		raise = "an operator can raise it with {disk-budget}"
	}
	isHidden := board.Admit(a.view.Cluster(), a.actor, board.Reach{Board: a.largest}) != nil
	if isHidden || a.bytes < r.Limit/notableShare {
		hint.Set(r, hint.New("{status} shows an operator which boards use it, and where to make room; "+raise))
		return
	}
	r.LargestBoard, r.LargestBoardBytes = a.largest, a.bytes
	r.Message += fmt.Sprintf("; the largest board is %s, with %s", a.largest, units.Size(a.bytes)) + unfinishedNote(a.view.Board(a.largest))
	const save = "{status} shows which boards use it; save what you need of board $board, then "
	switch {
	case a.view.Board(a.largest).Head().ClosedRev > 0:
		hint.Set(r, hint.New(save+"delete it with {board-delete $board}, because it is closed; "+raise, a.largest))
	case a.largest != a.asked:
		hint.Set(r, hint.New(save+"remove its finished items with {purge-done '**' $board}, "+
			"drop its earlier versions with {board-compact REV $board}, or delete it; "+raise, a.largest))
	}
}

// unfinishedNote says why a purge alone would free little of a board, or is "".
func unfinishedNote(b *state.Board) string {
	var unfinished, done uint64
	for _, c := range b.Counts() {
		unfinished += c.Ready + c.Held + c.Delayed + c.Blocked
		done += c.Done
	}
	if unfinished <= done {
		return ""
	}
	return "; most of its items are unfinished, so run or cancel them before you purge"
}
