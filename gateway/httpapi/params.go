package httpapi

import (
	"errors"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// millis is a duration in a request. The decoder refuses one that time.Duration cannot hold.
type millis uint64

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// reading is embedded in the input of most reads. It lets the caller accept an answer from this node's own copy.
type reading struct {
	Stale   bool   `query:"stale" doc:"Answer from this node's copy, even without a majority. The answer has the header Raftboard-Stale."`
	AtLeast uint64 `query:"at_least" doc:"Answer from this node's copy once it has reached this revision."`
}

// readOptions turns the parameters into options, and marks an answer that may be behind.
func (q *request) readOptions(in reading) client.ReadOptions {
	if !in.Stale && in.AtLeast == 0 {
		return client.ReadOptions{}
	}
	q.w.Header().Set(headerStale, "true")
	if in.AtLeast > 0 {
		return client.ReadOptions{Consistency: client.AtLeast, AtLeast: in.AtLeast}
	}
	return client.ReadOptions{Consistency: client.Stale}
}

// readingPast is embedded instead of reading where the board can answer for an earlier revision.
type readingPast struct {
	reading
	AtRev     uint64 `query:"at_rev" doc:"Read the board as it was right after this revision. 0 means now."`
	Execution string `query:"execution" doc:"Read only what was written in this execution."`
}

func (q *request) pastOptions(in readingPast) client.ReadOptions {
	opts := q.readOptions(in.reading)
	opts.AtRev, opts.Execution = in.AtRev, in.Execution
	return opts
}

// inLoop is embedded in the input of a route that can act within a loop. A loop is an agent's
// session on the board, which holds its leases.
type inLoop struct {
	Loop string `query:"loop" doc:"The loop to act in. Without it, the header Raftboard-Agent names the loop."`
}

// who describes the caller to package lease.
func (q *request) who(in inLoop) lease.Caller {
	who := lease.Caller{Client: q.caller.Client, Board: q.board.Name(), Bound: q.board, Loop: in.Loop, Key: q.idempotencyKey}
	if in.Loop == "" {
		who.Agent = q.caller.Agent
	}
	return who
}

func (q *request) hasLoop(in inLoop) bool { return in.Loop != "" || q.caller.Agent != "" }

func needsLoop() error {
	return badRequest("loop", "send the header Raftboard-Agent with your name, or ?loop= with an id from POST /loops",
		"this route needs to know which agent is calling")
}

// withLoop calls the function use with the loop that a request names by id or by Raftboard-Agent. If the agent's
// loop has ended, it calls use once more with a new loop. It refuses a request that names no loop.
func (q *request) withLoop(in inLoop, use func(*client.Loop) error) error {
	if !q.hasLoop(in) {
		return needsLoop()
	}
	return q.loops.With(q.r.Context(), q.who(in), use)
}

// readersLoop returns the id of the caller's loop, for a read. It returns "" if the caller names no loop,
// or is not allowed to open one.
func (q *request) readersLoop(in inLoop) (id string, err error) {
	if in.Loop != "" || !q.hasLoop(in) {
		return in.Loop, nil
	}
	err = q.withLoop(in, func(l *client.Loop) error {
		id = l.ID()
		status, _, err := q.board.LoopStatus(q.ctx, id, client.ReadOptions{})
		// The board refuses only writes in an ended loop. So we make that refusal here, and withLoop opens a new loop.
		if status.GetLoop().GetState() == boardpb.LoopState_LOOP_STATE_ENDED {
			return refuse(&boardpb.Result{Code: boardpb.Code_CODE_LOOP_ENDED, Loop: id})
		}
		return err
	})
	if errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrStopping) { // observers and closed boards have no loops
		return "", nil
	}
	return id, err
}

// do sends one command, within the request's loop if it names one.
func (q *request) do(in inLoop, cmd *boardpb.Command) (*boardpb.Result, error) {
	if !q.hasLoop(in) {
		return client.SplitOutcome(q.board.Do(q.ctx, cmd))
	}
	return q.doInLoop(in, cmd)
}

// doInLoop sends one command that needs a loop.
func (q *request) doInLoop(in inLoop, cmd *boardpb.Command) (res *boardpb.Result, err error) {
	err = q.withLoop(in, func(l *client.Loop) (err error) {
		res, err = client.SplitOutcome(l.Do(q.ctx, cmd))
		return err
	})
	return res, err
}
