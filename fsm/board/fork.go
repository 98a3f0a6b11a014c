package board

import (
	"cmp"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operation board_fork. It touches two boards, so a credential must reach the cluster.
var boardForkOp = newOp(operation[*boardpb.BoardFork]{role: operators, flags: recallsAll, recall: recallNewBoard, manage: BoardFork, build: buildFork,
	jobName: func(o *boardpb.BoardFork) string { return "the fork of board " + o.From + " as " + o.Name },
	check: func(o *boardpb.BoardFork) *boardpb.Result {
		return firstBad(checkNamed("from", o.From), checkNamed("name", o.Name))
	}})

// BoardFork makes a board of what another held at a rev (SPEC F-34). The fork is one commit
// of the new board, the one above that rev: in it the leases that were held are free.
func BoardFork(s *state.State, c *boardpb.Command, o *boardpb.BoardFork) *boardpb.Result {
	switch n := s.BoardCount(); {
	case !s.BoardExists(o.From):
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.From}
	case s.BoardExists(o.Name):
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "board " + o.Name}
	case n >= state.MaxBoards:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARDS, Got: uint64(n), Limit: state.MaxBoards}
	}
	rev, head := o.AtRev, s.BeginTxn(o.From, c).Head()
	if rev > head {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "at_rev", Got: rev, Limit: head,
			Message: fmt.Sprintf("at_rev: %d is above the head of board %s, %d", rev, o.From, head),
			Hint:    "name a rev up to the head, or leave at_rev out to fork what is there now"}
	}
	if r := eventsFit(s, o.Name, s.BeginTxn(o.From, c).Settings()); r != nil {
		return r
	}
	if s.Job().GetCommand() != c { // a job that ends is judged by what it has built
		if r := overBudget(s.Cluster(), "", s.ShortageForCopy(s, o.From)); r != nil {
			return r
		}
	}
	if s.IsLarge(o.From) {
		return buildAsJob(s, c, o.Name)
	}
	return buildFork(s, c, o)
}

func buildFork(s *state.State, c *boardpb.Command, o *boardpb.BoardFork) *boardpb.Result {
	rev := cmp.Or(o.AtRev, s.ForkSource(o.From).Rev())
	if lack := s.Fork(o.From, o.Name, incarnationOf(c.Entropy), rev); lack > 0 {
		return forkRefusal(s, o.From, rev, lack)
	}
	x := s.BeginTxn(o.Name, c)
	x.RecountNeeds()
	x.RecountAfter()
	x.WakeInterrupted()
	held, _, _ := x.Unfinished()
	for _, key := range held {
		endLease(x, x.Lease(key), free, boardpb.EndedBy_ENDED_BY_FORKED, "")
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_FORK, Surface: boardpb.Surface_SURFACE_BOARD,
		Reason: fmt.Sprintf("%s at rev %d", o.From, rev)})
	incarnation := x.Incarnation()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Incarnation: incarnation, Rev: x.Commit()}
}

// forkRefusal refuses a fork at rev, and names the first rev that works.
func forkRefusal(s *state.State, source string, rev, works uint64) *boardpb.Result {
	r := compactedAt(rev, works)
	if r.Key, _ = s.LostWait(s.ForkSource(source), rev); r.Key != "" {
		r.Message = fmt.Sprintf("the board no longer has the steps and waits that the job of %s had at rev %d, so a fork would repeat them", r.Key, rev)
		r.Hint = fmt.Sprintf("fork at rev %d, which is the next one that lacks nothing, or before that job first waited", works)
	}
	return r
}
