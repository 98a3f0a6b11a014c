package board

import (
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// constant: the operations of a restore.
var (
	restorePartOp = newOp(operation[*boardpb.RestorePart]{role: operators, check: checkPart, manage: RestorePart,
		usesLevel4: func(o *boardpb.RestorePart) bool {
			return len(o.GetDataSha256()) > 0 || o.GetStoredBytes() > 0 || o.GetBookkeepingBytes() > 0
		}})
	boardRestoreOp = newOp(operation[*boardpb.BoardRestore]{role: operators, flags: recallsAll, recall: recallNewBoard, manage: BoardRestore, build: buildRestored,
		jobName: func(o *boardpb.BoardRestore) string { return "the restore of board " + o.Name },
		check: func(o *boardpb.BoardRestore) *boardpb.Result {
			return firstBad(checkNamed("name", o.Name), checkRestore(o))
		}})
)

// RestorePart keeps a part of a restore. There is one restore at a time: the first part of
// another one drops what was there. A part that came already, the same bytes, is answered alike.
func RestorePart(s *state.State, c *boardpb.Command, o *boardpb.RestorePart) *boardpb.Result {
	x := s.BeginTxn(state.ClusterBoard, c)
	last := x.Part()
	switch {
	case x.RepeatsPart(o):
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	case o.Part == 1:
		if last != nil {
			x.DropParts()
			x.Commit()
		}
		last = nil
	case last == nil || o.Restore != last.Restore || o.Part != last.Part+1:
		return notThatFar(o.Restore, last)
	}
	total := last.GetTotal() + uint64(len(o.Data))
	if restoresHaveFixedLimit(s) && total > state.MaxRestoreBytes {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "restore", Got: total, Limit: state.MaxRestoreBytes,
			Message: fmt.Sprintf("a board of %d bytes or more, the limit of one restore is %d", total, state.MaxRestoreBytes),
			Hint:    "compact the board before it is saved"}
	}
	if err := x.AddPart(o); err != nil {
		dropParts(s, c)
		if over, is := errors.AsType[*state.BudgetError](err); is {
			return overBudget(s.Cluster(), "", over)
		}
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "data",
			Message: fmt.Sprintf("restore %s is not a saved board: %v", o.Restore, err), Hint: "begin the restore again, from a file that is whole"}
	}
	x.Commit()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// notThatFar refuses to go on with a restore of which something else was brought.
func notThatFar(restore string, last *boardpb.RestorePart) *boardpb.Result {
	there := "nothing of it is here: it lay still for 15 minutes, or ended"
	switch {
	case last != nil && last.Restore == restore:
		there = fmt.Sprintf("part %d is the last that came", last.Part)
	case last != nil:
		there = fmt.Sprintf("another one, %s, began since", last.Restore)
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: "restore " + restore, Field: "parts", Got: last.GetPart(),
		Message: fmt.Sprintf("restore %s can't go on: %s", restore, there), Hint: "begin the restore again, one at a time"}
}

// BoardRestore makes a board of the parts that were brought (SPEC F-35): what it held when it
// was saved, under a new incarnation, with nobody at work in it. That is one commit of the
// board, the one above the rev it was saved at.
func BoardRestore(s *state.State, c *boardpb.Command, o *boardpb.BoardRestore) *boardpb.Result {
	last, now := s.BeginTxn(state.ClusterBoard, c).Part(), ""
	if s.BoardExists(o.Name) {
		now = s.BeginTxn(o.Name, c).Incarnation()
	}
	switch n := s.BoardCount(); {
	case last == nil || last.Restore != o.Restore || last.Part != o.Parts:
		return notThatFar(o.Restore, last)
	case now != "" && o.Replaces == "":
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "board " + o.Name}
	case now == "" && o.Replaces != "":
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.Name}
	case now != o.Replaces:
		return &boardpb.Result{Code: boardpb.Code_CODE_RESET, Incarnation: now, Rev: s.BeginTxn(o.Name, c).Head()}
	case now == "" && n >= state.MaxBoards:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARDS, Got: uint64(n), Limit: state.MaxBoards}
	}
	var r *boardpb.Result
	if !restoresAtOnce(s) && last.Total > state.SmallBoardBytes {
		r = buildAsJob(s, c, o.Name)
	} else {
		r = buildRestored(s, c, o)
	}
	if r.Outcome == boardpb.Outcome_OUTCOME_OK || namesBudget(r) {
		dropParts(s, c)
	}
	return r
}

// dropParts frees the memory of a restore that has ended, or that the budget has no room for.
func dropParts(s *state.State, c *boardpb.Command) {
	x := s.BeginTxn(state.ClusterBoard, c)
	x.DropParts()
	x.Commit()
}

func buildRestored(s *state.State, c *boardpb.Command, o *boardpb.BoardRestore) *boardpb.Result {
	if err := s.Restore(o.Name, incarnationOf(c.Entropy), o.Rev, o.Digest); err != nil {
		if over := new(state.BudgetError); errors.As(err, &over) {
			return overBudget(s.Cluster(), "", over)
		}
		if errors.Is(err, state.ErrLevel) {
			return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "digest", Message: fmt.Sprintf("board %s cannot be restored: %v", o.Name, err)},
				hint.RaiseLevel())
		}
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "digest",
			Message: fmt.Sprintf("the parts are not board %s at rev %d: %v", o.Name, o.Rev, err), Hint: "begin the restore again, from a file that is whole"}
	}
	x := s.BeginTxn(o.Name, c)
	endAll(x)
	x.RecheckFeeders() // a backup for an older client names none
	x.UpgradeBoard()
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_RESTORE, Surface: boardpb.Surface_SURFACE_BOARD,
		Reason: fmt.Sprintf("as it was at rev %d", o.Rev)})
	incarnation := x.Incarnation()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Incarnation: incarnation, Rev: x.Commit()}
}

// endAll ends every lease, wait and loop of a restored board. The restore's event stands for
// all of them.
func endAll(x *state.Txn) {
	endWaits(x, "", &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED})
	held, waiting, loops := x.Unfinished()
	for _, key := range held {
		if l := x.Lease(key); l != nil { // a lock may have ended with its item
			endLease(x, l, free, boardpb.EndedBy_ENDED_BY_RESTORED, "")
		}
	}
	for _, key := range waiting {
		next := state.CloneLease(x.Lease(key))
		switch {
		case restoresDelaysByWallTime(x):
			next.FreeTMs, next.Rev = restoredDelay(x, next), x.Rev()
		case next.FreeTMs > x.T(): // it is in this cluster's board time already
			continue
		default:
			next.FreeTMs = 0 // like any end of a delay, this makes no new state
		}
		x.PutLease(next)
	}
	for _, id := range loops {
		x.PutLoop(endedLoop(x, x.Loop(id), "restored"))
	}
	x.FailureStreaks(func(s *boardpb.FailureStreak) { x.PutFailureStreak(&boardpb.FailureStreak{Worker: s.Worker}) })
	markAllGone(x)
	CountIdle(x)
}

func checkPart(o *boardpb.RestorePart) *boardpb.Result {
	switch {
	case o.Restore == "" || len(o.Restore) > state.MaxOpaque:
		return bad("restore", "a name of 1 to %d bytes", state.MaxOpaque)
	case o.Part == 0:
		return bad("part", "they count from 1")
	case len(o.Data) == 0 || len(o.Data) > state.MaxPartBytes:
		return bad("data", "%d bytes; 1 to %d", len(o.Data), state.MaxPartBytes)
	}
	return nil
}

func checkRestore(o *boardpb.BoardRestore) *boardpb.Result {
	switch {
	case o.Restore == "" || len(o.Restore) > state.MaxOpaque:
		return bad("restore", "a name of 1 to %d bytes", state.MaxOpaque)
	case o.Parts == 0:
		return bad("parts", "there is none")
	case len(o.Digest) != 16:
		return bad("digest", "%d bytes; it has 16", len(o.Digest))
	case len(o.Replaces) > state.MaxOpaque:
		return bad("replaces", "%d bytes, at most %d", len(o.Replaces), state.MaxOpaque)
	}
	return nil
}
