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
//   - board compact, if more than 512 versions or 16,384 events are removed.
//   - board settings, if the board exceeds 128 KiB, and namespaces are added, removed or reordered, or change their mode,
//     or turn retention on or off.
//
// A board is paused while such a job changes its settings, so nobody can renew a lease there. If it has active loops
// (sessions) or held leases, all boards afterwards get 3 s of grace for renewals.

// runAsJob starts a command as the cluster's job, unless a job is running already. It answers that the command is still
// running, or that another job must end first.
func runAsJob(s *state.State, c *boardpb.Command) *boardpb.Result {
	if j := s.Job(); j == nil {
		c = proto.CloneOf(c)
		c.IdempotencyKey = cmp.Or(c.IdempotencyKey, fmt.Sprintf("job:%016x", c.Entropy)) // the job's answer is remembered under this key
		s.PutJob(&boardpb.Job{Id: s.Applied(), Command: c, Cluster: jobCluster(s)})
		// Use up this entry's work budget, so that no cancel of many items begins in it. A fork copies its source as this
		// entry leaves it, and must not copy a cancel that is half done.
		s.Budget().Spend(s.Budget().Whole())
	} else if isAnotherJob := j.Command != c; isAnotherJob {
		return behindJob(j.Command)
	}
	return stillRunning(c)
}

// buildAsJob starts a job that builds a board in a scratch state. The command runs a second time when the job finishes, so
// its checks hold then too. That second call moves the finished board into the real state.
func buildAsJob(s *state.State, c *boardpb.Command, name string) *boardpb.Result {
	// Only the second call gets the very command that the job has stored.
	if isFirstCall := s.Job().GetCommand() != c; isFirstCall {
		return runAsJob(s, c)
	}
	// Do all the steps of the build that are left. The leader finishes the job once its own build is complete, so another node has
	// steps left only if it counts the work differently.
	scratch, r := s.Prepare(math.MaxUint64, builder(c))
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return r
	}
	if refused := cmp.Or(eventsFit(s, name, scratch.BeginTxn(name, c).Settings()), builtFits(s, scratch, c, name)); refused != nil {
		return refused
	}
	s.Adopt(name)
	return r
}

// PrepareJob works on the job's board until this node has done as many steps as the log has given the job.
func PrepareJob(s *state.State) {
	if j := s.Job(); j.GetSteps() > 0 {
		s.Prepare(j.Steps, builder(j.Command))
	}
}

func builder(c *boardpb.Command) func(*state.State) *boardpb.Result {
	op, o := operationOf(c.Op)
	return func(scratch *state.State) *boardpb.Result { return op.build(scratch, c, o) }
}

// RepeatsJob answers a command that has the request id of the running job's command, or returns nil.
// hash is the hash of c's body.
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
	// An import or a restore is uploaded in parts. While one runs, no other may add parts or use them.
	needsParts := c.GetRestorePart() != nil || c.GetBoardRestore() != nil
	sameBoard := slices.ContainsFunc(managedBoards(c), func(name string) bool { return name != "" && slices.Contains(managedBoards(job), name) })
	sharesParts := needsParts && job.GetBoardRestore() != nil
	mayChangePaused := s.Paused(cmp.Or(c.Board, c.GetForgetLanes().GetBoard())) || upgradesBoards(s, c.GetLevel())
	if sameBoard || sharesParts || mayChangePaused {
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
