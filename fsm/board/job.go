package board

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A job in this file is a long command on a whole board, which runs over many log entries so that other writes need not
// wait. The cluster runs one at a time. (It is not the job that a worker runs for an item.) These commands run as jobs:
//   - board import, snapshot restore, if the records exceed 128 KiB.
//   - board fork, if the source exceeds 128 KiB.
//   - board compact, if more than 512 versions or 16,384 events go.
//   - board settings, if the board exceeds 128 KiB, and namespaces come, go, change their order or mode, or turn retention on or
//     off.
//
// If a board that was paused for its settings has active loops or held leases, all boards then get 3 s of grace for renewals.

// runAsJob makes a command the job, unless it is that already or another one is running.
func runAsJob(s *state.State, c *boardpb.Command) *boardpb.Result {
	if j := s.Job(); j == nil {
		c = proto.CloneOf(c)
		c.IdempotencyKey = cmp.Or(c.IdempotencyKey, fmt.Sprintf("job:%016x", c.Entropy)) // the answer needs a place
		s.PutJob(&boardpb.Job{Id: s.Applied(), Command: c, Cluster: jobCluster(s)})
		s.Budget().Spend(s.Budget().Whole()) // a fork copies its source as this entry leaves it, so no cancel may begin there
	} else if j.Command != c {
		return behindJob(j.Command)
	}
	return stillRunning(c)
}

// buildAsJob starts a job that builds a board. The command runs a second time when the job finishes, so
// its checks hold then too, and that time it adopts the board.
func buildAsJob(s *state.State, c *boardpb.Command, name string) *boardpb.Result {
	if s.Job().GetCommand() != c {
		return runAsJob(s, c)
	}
	scratch, r := s.Prepare(math.MaxUint64, builder(c)) // a node that saw the ticks has nothing left to do
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return r
	}
	if refused := cmp.Or(eventsFit(s, name, scratch.BeginTxn(name, c).Settings()), builtFits(s, scratch, c, name)); refused != nil {
		return refused
	}
	s.Adopt(name)
	return r
}

// PrepareJob brings this node as far with the job as the log has come.
func PrepareJob(s *state.State) {
	if j := s.Job(); j.GetSteps() > 0 {
		s.Prepare(j.Steps, builder(j.Command))
	}
}

func builder(c *boardpb.Command) func(*state.State) *boardpb.Result {
	op, o := operationOf(c.Op)
	return func(scratch *state.State) *boardpb.Result { return op.build(scratch, c, o) }
}

// RepeatsJob answers a command that has the identity of the running job, or returns nil.
func RepeatsJob(s *state.State, c *boardpb.Command, hash [16]byte) *boardpb.Result {
	switch job := s.Job().GetCommand(); {
	case job == nil || identityOf(job) != identityOf(c):
		return nil
	case s.BodyHash(job) != hash:
		return &boardpb.Result{Code: boardpb.Code_CODE_REQUEST_ID_REUSED}
	}
	return stillRunning(c)
}

// DisturbsJob puts off a command that would change what the running job reads or makes, or returns nil.
func DisturbsJob(s *state.State, c *boardpb.Command) *boardpb.Result {
	job := s.Job().GetCommand()
	if job == nil {
		return nil
	}
	needsParts := c.GetRestorePart() != nil || c.GetBoardRestore() != nil
	sameBoard := slices.ContainsFunc(managedBoards(c), func(name string) bool { return name != "" && slices.Contains(managedBoards(job), name) })
	sharesParts := needsParts && job.GetBoardRestore() != nil
	if sameBoard || sharesParts || s.Paused(cmp.Or(c.Board, c.GetForgetLanes().GetBoard())) {
		return behindJob(job)
	}
	return nil
}

func managedBoards(c *boardpb.Command) []string {
	op, o := operationOf(c.Op)
	return []string{op.board(o), c.GetBoardFork().GetFrom(), c.GetBoardFork().GetName(), c.GetBoardRestore().GetName()}
}

func describeJob(c *boardpb.Command) string {
	op, o := operationOf(c.Op)
	return op.jobName(o)
}

// stillRunning and behindJob use the code unavailable, because clients of every version then ask again.
func stillRunning(c *boardpb.Command) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_UNKNOWN, Field: boardpb.FieldJob,
		Key: c.IdempotencyKey, Message: describeJob(c) + " has begun, and goes on without its caller",
		Hint: "repeat the call with the same idempotency key to get its result"}
}

func behindJob(job *boardpb.Command) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_NO, Field: boardpb.FieldJob,
		Message: describeJob(job) + " must end first", Hint: "nothing was done; repeat the call"}
}
