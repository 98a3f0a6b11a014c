package board

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job sends its output to readers in pieces, each under the name of the step that is running. fsm/state/piece.go stores them.

// constant: the operation emit. It takes no rev, leaves no event, and does not renew the lease.
var emitOp = keyOp(operation[*boardpb.Emit]{level: state.Level7, role: writers, surface: leaseSurface, flags: says | needsLoop,
	check: checkEmit, apply: emit})

func checkEmit(o *boardpb.Emit) *boardpb.Result {
	if n := len(o.Pieces); n == 0 || n > boardpb.MaxPiecesAtOnce {
		return bad("pieces", "give 1 to %d pieces at a time, not %d", boardpb.MaxPiecesAtOnce, n)
	}
	size := 0
	for _, p := range o.Pieces {
		if r := checkPiece(p); r != nil {
			return r
		}
		size += len(p.Value)
	}
	if size > boardpb.MaxEmitBytes {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "pieces", Got: uint64(size), Limit: boardpb.MaxEmitBytes,
			Message: fmt.Sprintf("pieces: %d bytes together, at most %d", size, boardpb.MaxEmitBytes), Hint: "send fewer at a time"}
	}
	return nil
}

func checkPiece(p *boardpb.Piece) *boardpb.Result {
	switch size := len(p.GetValue()); {
	case (p.GetResets() || p.GetLost()) == (size > 0):
		return bad("pieces", `a piece has either a value, or else a reset or lost, as in {"step":"draft","value":"Hel"} or {"step":"draft","reset":true}`)
	case size > boardpb.MaxPieceBytes:
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "value", Got: uint64(size), Limit: boardpb.MaxPieceBytes,
			Message: fmt.Sprintf("value: a piece has %d bytes, at most %d", size, boardpb.MaxPieceBytes), Hint: "emit it in smaller pieces"}
	case size > 0:
		return firstBad(checkOptionalName("step", p.Step), checkValue("value", p.Value))
	}
	return checkOptionalName("step", p.Step)
}

func emit(x *state.Txn, o *boardpb.Emit) *boardpb.Result {
	if r := OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}); r != nil {
		return r
	}
	l := x.Lease(o.Key)
	if !l.Posted {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Key: o.Key,
			Message: o.Key + " is no posted item, so nobody can follow its output", Hint: "post the key before you claim it"}
	}
	runs := applyResets(x, l, o)
	for _, run := range runs {
		x.AddPieces(l, run[0].Step, run)
	}
	if free := x.RoomLeftByPieces(); len(runs) > 0 && !x.HasRoom(free) {
		r := Explain(fullBoard(x, o.Key, free))
		r.Message = "these pieces would leave too little room for posts and results, so readers get a gap: " + r.Message
		return r
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
}

// applyResets makes the resets of an emit, and returns its other pieces in runs of one step. It leaves out those that a later reset
// of the same emit takes back.
func applyResets(x *state.Txn, l *boardpb.Lease, o *boardpb.Emit) (runs [][]*boardpb.Piece) {
	x.BeginEmit(l)
	var lastReset map[string]int // by step: the index behind it
	for i, p := range o.Pieces {
		if p.Resets {
			if lastReset == nil {
				lastReset = map[string]int{}
			}
			lastReset[p.Step] = i + 1
			hasValue := func(other *boardpb.Piece) bool { return other.Step == p.Step && !other.Resets }
			if leavesGap := p.Lost && (x.HasEmitted(l, p.Step) || slices.ContainsFunc(o.Pieces[:i], hasValue)); leavesGap {
				lastReset[p.Step] = i
			}
			x.ResetPieces(l, p.Step)
		}
	}
	start := 0
	for i, p := range o.Pieces {
		endsRun := i+1 == len(o.Pieces) || o.Pieces[i+1].Step != p.Step
		if !endsRun {
			continue
		}
		if start = max(start, lastReset[p.Step]); start <= i {
			runs = append(runs, o.Pieces[start:i+1])
		}
		start = i + 1
	}
	return runs
}

// leaveGaps runs after a command was refused. If the board has no room for the pieces of an emit, or a hook rejects them, the job
// goes on, so its readers must learn that something is missing. The resets of that emit still apply.
func leaveGaps(x *state.Txn, r *boardpb.Result) {
	o, cause := x.Command().GetEmit(), boardpb.Gap_GAP_NO_ROOM
	isRejected := r.Code == boardpb.Code_CODE_FORBIDDEN && r.Field == FieldHook
	if o == nil || !isRejected && r.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES {
		return
	}
	if isRejected {
		cause = boardpb.Gap_GAP_HOOK
	}
	mayStoreNames := !isRejected || x.Command().Hooked.GetAllowsStepNames()
	l := x.Lease(o.Key) // both refusals come only after the checks of the lease
	for _, run := range applyResets(x, l, o) {
		step := run[0].Step
		// The gap goes outside the steps if the step cannot get a record. So an item takes only one record beyond all limits.
		if canName := x.HasEmitted(l, step) || mayStoreNames && inHalfTheReserve(x, uint64(len(step))); !canName {
			step = ""
		}
		x.AddGap(l, step, cause)
	}
}

// leaveGapsOfKept runs after steps were stored. A value that a machine has kept of an earlier attempt is stored without running its
// step, and the pieces of that attempt have been reset.
func leaveGapsOfKept(x *state.Txn, l *boardpb.Lease, steps []*boardpb.StepValue) {
	forgetsNote := func(s *boardpb.StepValue) bool {
		return len(s.Value) == 0 && strings.HasPrefix(s.Name, leaseinfo.KeptStepPrefix)
	}
	if !slices.ContainsFunc(steps, forgetsNote) {
		return
	}
	for _, step := range steps {
		if len(step.Value) > 0 && x.HasEmitted(l, step.Name) {
			x.AddGap(l, step.Name, boardpb.Gap_GAP_KEPT)
		}
	}
}
