package fsm

import (
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A work batch is one command that carries the completions, failures, releases and claims of a worker's parallel jobs. Each
// of these is a step (boardpb.WorkStep), with its own answer and rev. To save time, consecutive steps share a commit
// where that changes no result.

// workBatch runs the steps of a batch, and remembers their answers in case the batch is repeated. The batch as a whole has
// already been admitted, and r is its answer so far.
func (m *machine) workBatch(x *state.Txn, c *boardpb.Command, r *boardpb.Result, hash [16]byte) *boardpb.Result {
	steps := c.GetWorkBatch().Steps
	m.steps.Begin(x)
	x.Commit() // commit the removal of the idempotency keys that have lapsed
	var results []*boardpb.Result
	// The steps run in parts. Retention, which removes old done items, waits until the end of each part. A part is so small that
	// one commit can then remove all the items that have become due.
	for part := range slices.Chunk(steps, state.ExpiredPerStep) {
		answers := make([]*boardpb.Result, len(part), state.ExpiredPerStep)
		for i, step := range part {
			m.steps.Command(step) // makes it the current step, which Admit checks
			answers[i] = m.steps.Admit(m.state.Cluster())
		}
		m.state.Prefetch(c.Board, part)
		m.state.PutOffRetention(c.Board, part, func() {
			for i := 0; i < len(part); {
				i += m.commitSteps(c.Loop, part[i:], answers[i:])
			}
		})
		if !batchesSkipFinalRetention(m.state) {
			m.retain(c.Board)
		}
		if m.heard() { // somebody reads the answers of this entry
			results = append(results, answers...)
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

// commitSteps runs steps[0], and as many of the following steps as can share its commit. It fills in their answers, and
// returns how many ran. A step that already has an answer was refused at its admission, and does not run.
func (m *machine) commitSteps(loop string, steps []*boardpb.WorkStep, answers []*boardpb.Result) (ran int) {
	s := m.state
	c := m.steps.Command(steps[0])
	if answers[0] != nil {
		const stepRan = false
		m.steps.Answered(nil, answers[0], stepRan)
		return 1
	}
	m.expire(c)
	m.steps.Mark()
	x := s.BeginTxn(c.Board, c)
	budgetAtStart := *s.Budget()
	shares := len(steps) > 1 && !m.commitsEachStep && x.MayShare(steps[0], loop)
	for {
		answers[ran] = m.workStep(x, c)
		succeeded := answers[ran].Outcome == boardpb.Outcome_OUTCOME_OK
		if !m.heard() { // nobody reads the answers, so their memory can be used again
			s.ReuseResults()
		}
		if !succeeded && ran > 0 { // a refusal discards the earlier steps too, so they run again without it
			x.Discard()
			m.steps.Rewind()
			*s.Budget() = budgetAtStart
			clear(answers[:ran+1])
			return m.commitSteps(loop, steps[:ran], answers)
		}
		ran++
		// m.rest lists the freed leases that waiting claims have yet to get. They are served after the commit, so no step
		// may come between.
		mayGoOn := shares && succeeded && len(m.rest) == 0
		nextIsAdmitted := ran < len(steps) && answers[ran] == nil
		if !mayGoOn || !nextIsAdmitted {
			break
		}
		if !x.MayShare(steps[ran], loop) || !x.NextStep() {
			break
		}
		c = m.steps.Command(steps[ran])
	}
	m.commit(x, m.rest)
	m.retain(c.Board)
	return ran
}

// workStep runs one step. It does what machine.once does for a single command, apart from what the batch has done for all
// its steps.
func (m *machine) workStep(x *state.Txn, c *boardpb.Command) *boardpb.Result {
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
	return r
}

// tryStep applies one step, and turns a panic into a refusal, as machine.try does for a single command.
func (m *machine) tryStep(x *state.Txn, c *boardpb.Command) (r *boardpb.Result) {
	defer recovered(x, &r)
	full := m.steps.Full()
	// A claim gets nothing if the batch's answer has no room for another item, or if the board is still changing many items.
	// Both cases use AnswerFull, because clients of every release claim again after that answer.
	if o := c.GetClaimNext(); o != nil && (full || x.Unsettled()) {
		r = board.AnswerFull(o)
		if !full {
			r.Message, r.Hint = "nothing was claimed, because the board is changing many items", "claim again in the next batch"
		}
		return r
	}
	return m.conclude(x, c, m.steps.Run(x), full)
}
