package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// workBatch runs the steps of a batch that was admitted with the answer r, and remembers what they answered.
func (m *machine) workBatch(x *state.Txn, c *boardpb.Command, r *boardpb.Result, hash [16]byte) *boardpb.Result {
	steps := c.GetWorkBatch().Steps
	m.steps.Begin(x)
	x.Commit() // idempotency keys that lapsed
	var results []*boardpb.Result
	if m.heard() {
		results = make([]*boardpb.Result, 0, len(steps))
	}
	for _, step := range steps {
		if one := m.workStep(m.steps.Command(step)); m.heard() {
			results = append(results, one)
		} else {
			m.state.ReuseResults()
		}
	}
	x = m.state.BeginTxn(c.Board, c)
	r.Rev = x.Head()
	m.steps.Remember(x, r, hash)
	board.Touch(x, r)
	m.commit(x, nil)
	r.Results = results
	return r
}

// workStep takes a step through those stages of run, onBoard and once that its batch has not passed for it.
func (m *machine) workStep(c *boardpb.Command) *boardpb.Result {
	s := m.state
	if r := m.steps.Admit(s.Cluster()); r != nil {
		m.steps.Answered(nil, r, false)
		return r
	}
	m.expire(c)
	x := s.BeginTxn(c.Board, c)
	m.rest = nil
	r := board.LiveLoop(x)
	runs := r == nil
	if runs {
		r = m.tryStep(x, c)
		m.steps.Touch(x, r)
	}
	r.Rev = x.PendingRev()
	m.steps.Answered(x, r, runs)
	board.CountLateHolder(x, r)
	m.commit(x, m.rest)
	m.retain(c.Board)
	return r
}

// tryStep is try for a step.
func (m *machine) tryStep(x *state.Txn, c *boardpb.Command) (r *boardpb.Result) {
	defer recovered(x, &r)
	full := m.steps.Full()
	if o := c.GetClaimNext(); o != nil && (full || x.Unsettled()) { // clients of every release claim again after this answer
		if r = board.AnswerFull(o); !full {
			r.Message, r.Hint = "nothing was claimed, because the board is changing many items", "claim again in the next batch"
		}
		return r
	}
	return m.conclude(x, c, m.steps.Run(x), full)
}
