package board

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A work batch carries many completions, failures, releases, claims, store_steps and emits of one worker in a single command. Each
// of them is a step (boardpb.WorkStep, not the saved step of a job), and runs as if it were a command of its own. A claim "joins" if
// its item is to be handed to one job together with the items claimed before it.

// constant: the operation work_batch. Its descriptor only checks what concerns the batch as a whole. Package fsm then runs the
// steps, because each takes a rev of its own.
var workBatchOp = newOp(operation[*boardpb.WorkBatch]{level: state.Level3, role: writers, surface: leaseSurface, flags: says | recallsAll,
	reach: noKeys[*boardpb.WorkBatch], recall: recallSteps,
	usesLevel7: func(o *boardpb.WorkBatch) bool {
		return slices.ContainsFunc(o.GetSteps(), func(s *boardpb.WorkStep) bool { return s.GetStoreSteps() != nil || s.GetEmit() != nil })
	},
	usesLevel6: func(o *boardpb.WorkBatch) bool {
		return slices.ContainsFunc(o.GetSteps(), func(s *boardpb.WorkStep) bool {
			return failUsesLevel6(s.GetFail()) || releaseUsesLevel6(s.GetRelease())
		})
	},
	usesLevel5: func(o *boardpb.WorkBatch) bool {
		return slices.ContainsFunc(o.GetSteps(), func(s *boardpb.WorkStep) bool {
			return releaseUsesLevel5(s.GetRelease()) || attachesProgram(s.GetComplete())
		})
	},
	usesLevel4: func(o *boardpb.WorkBatch) bool {
		return slices.ContainsFunc(o.GetSteps(), func(step *boardpb.WorkStep) bool { return attaches(step.GetComplete()) })
	},
	check: func(o *boardpb.WorkBatch) *boardpb.Result {
		switch n := len(o.Steps); {
		case n == 0:
			return bad("steps", "a work batch has at least one step")
		case n > boardpb.MaxWorkSteps:
			return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_TXN, Field: "steps", Got: uint64(n), Limit: boardpb.MaxWorkSteps,
				Message: fmt.Sprintf("a work batch has at most %d steps, not %d", boardpb.MaxWorkSteps, n), Hint: "send several batches"}
		}
		return nil
	},
	apply: func(*state.Txn, *boardpb.WorkBatch) *boardpb.Result {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	}})

// Steps is the progress of one work batch. Its memory is used again for each step and each batch.
type Steps struct {
	batch  *boardpb.Command // set from Begin until Remember
	scoped bool             // the caller's credential covers only some keys

	// one is the current step as a command. Its Op points to one of the six fields after it.
	one        boardpb.Command
	complete   boardpb.Command_Complete
	fail       boardpb.Command_Fail
	release    boardpb.Command_Release
	claimNext  boardpb.Command_ClaimNext
	storeSteps boardpb.Command_StoreSteps
	emit       boardpb.Command_Emit

	joins   bool         // the current step is a claim that joins
	summary boardpb.Kept // only a buffer, which Answered overwrites for each step

	stepsSoFar
	marked stepsSoFar // see Mark
}

// stepsSoFar is what the steps of a batch leave to the later ones.
type stepsSoFar struct {
	// metRetry says that a claim has found an item that has been attempted before. No later claim of the batch may then join.
	metRetry bool
	// newestKey is the last item that a claim_next of newestLoop was granted, in this batch or before it. Both are empty until a claim
	// of the batch has got or joined an item.
	newestKey, newestLoop string

	// granted is the bytes of the items in the answer. Full is asked before a claim, so the last grant may take it beyond the limit.
	granted int
	// told has the lost leases that the steps' answers have reported, none of which is the batch's own loop's. Those are reported in the
	// answer to the whole batch, and ownTold saves the ones that it would otherwise miss.
	told    map[toldEnding]struct{}
	ownTold []*boardpb.Ended
	// kept has one summary for each step that was answered, in their order. It is stored to answer a retry of the batch.
	kept []byte
}

// Mark notes the point to which Rewind goes back. The steps in between must not report lost leases, which Rewind cannot
// undo.
func (s *Steps) Mark()   { s.marked = s.stepsSoFar }
func (s *Steps) Rewind() { s.stepsSoFar = s.marked }

type toldEnding struct {
	loop, key  string
	generation uint64
}

// Begin starts with the work batch that is the Txn's command.
func (s *Steps) Begin(x *state.Txn) {
	c := x.Command()
	s.batch, s.stepsSoFar = c, stepsSoFar{kept: s.kept[:0]}
	s.scoped = c.Actor.GetJob() != nil || len(CredentialByID(x.Cluster(), c.Actor.GetCredential()).GetKeys()) > 0
}

// Command returns a step as the command that it would be alone. It is valid until the next call.
func (s *Steps) Command(step *boardpb.WorkStep) *boardpb.Command {
	c, one := s.batch, &s.one
	one.Board, one.Actor, one.IdempotencyKey, one.CallId = c.Board, c.Actor, c.IdempotencyKey, c.CallId
	one.Loop = cmp.Or(step.GetLoop(), c.Loop)
	// Seq and Floor number the requests of one loop (a client's session), so they mean nothing for a step of another loop.
	one.Seq, one.Floor = 0, 0
	if one.Loop == c.Loop {
		one.Seq, one.Floor = c.Seq, c.Floor
	}
	one.TakesAttachments = c.TakesAttachments
	s.joins = step.GetJoins()
	switch o := step.GetOp().(type) {
	case *boardpb.WorkStep_Complete:
		s.complete.Complete, one.Op = o.Complete, &s.complete
	case *boardpb.WorkStep_Fail:
		s.fail.Fail, one.Op = o.Fail, &s.fail
	case *boardpb.WorkStep_Release:
		s.release.Release, one.Op = o.Release, &s.release
	case *boardpb.WorkStep_ClaimNext:
		s.claimNext.ClaimNext, one.Op = o.ClaimNext, &s.claimNext
	case *boardpb.WorkStep_StoreSteps:
		s.storeSteps.StoreSteps, one.Op = o.StoreSteps, &s.storeSteps
	case *boardpb.WorkStep_Emit:
		s.emit.Emit, one.Op = o.Emit, &s.emit
	default:
		one.Op = nil
	}
	return one
}

// StepAlone returns a step of a work batch as the command that it would be alone.
func StepAlone(c *boardpb.Command, step *boardpb.WorkStep) *boardpb.Command {
	return (&Steps{batch: c}).Command(step)
}

// CheckStep is Check for a step that was turned into a command. It skips the fields that the step shares with its batch.
func CheckStep(c *boardpb.Command) *boardpb.Result {
	switch next := c.GetClaimNext(); {
	case c.Op == nil:
		return bad("op", "the step names no operation; give complete, fail, release or claim_next")
	case c.Loop == "":
		return bad("loop", "a claim belongs to a loop: open one first")
	case len(c.Loop) > state.MaxOpaque:
		return bad("loop", "longer than any id")
	case next.GetWaitMs() != 0:
		return bad("wait_ms", "a claim in a work batch does not wait; send it alone")
	case len(next.GetPattern()) > 2*state.MaxKeyBytes: // the usual refusal would quote it
		return bad("pattern", "pattern %+q: longer than any pattern", clip(next.Pattern))
	}
	op, o := operationOf(c.Op)
	return firstBad(op.check(o), op.checkWith(c, o))
}

// Admit refuses the current step for its form or for the scope of the credential, or returns nil.
func (s *Steps) Admit(cluster *boardpb.ClusterRecord) *boardpb.Result {
	if r := CheckStep(&s.one); r != nil || !s.scoped {
		return r
	}
	return Admit(cluster, s.one.Actor, reachOf(&s.one))
}

// LiveLoop refuses a step whose loop is unknown, is another principal's or has ended. Otherwise it returns nil.
func LiveLoop(x *state.Txn) *boardpb.Result {
	c := x.Command()
	if l := x.Loop(c.Loop); l.GetState() != ended && l.GetPrincipal() == state.Principal(c.Actor) {
		return nil
	}
	return cmp.Or(ownLoop(x, c), &boardpb.Result{Code: boardpb.Code_CODE_LOOP_ENDED, Loop: c.Loop})
}

// Run applies the current step. An item that has been attempted before must run alone, in a job of its own. So once a claim has
// found such an item, no claim may join. If a claim that joins finds one itself, Run takes that grant back.
func (s *Steps) Run(x *state.Txn) *boardpb.Result {
	o := s.one.GetClaimNext()
	if o == nil {
		return Run(x, &s.one)
	}
	if s.joins && s.metRetry {
		return boardpb.RunsAlone(o.Pattern)
	}
	r := s.claim(x)
	s.metRetry = s.metRetry || grantsRetry(r)
	if s.joins && s.metRetry { // this claim has found such an item itself
		x.Discard()
		return boardpb.RunsAlone(o.Pattern)
	}
	return r
}

// claim runs a step that claims. If the step joins earlier items, it gets only an item under the same budgets as those.
func (s *Steps) claim(x *state.Txn) (r *boardpb.Result) {
	with := "" // the key of the item whose budgets the claim must share, if any
	if s.joins && x.RuleCount() > 0 && !batchesMixBudgets(x) {
		with = s.newestKey
		if s.newestLoop != s.one.Loop {
			// The batch's last grant, if any, went to another loop. The job's first item may come from a separate claim that waited.
			with = newestItem(x, s.one.Loop)
		}
	}
	x.InBatchWith(with, func() { r = Run(x, &s.one) })
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		s.newestKey, s.newestLoop = r.Key, s.one.Loop
	} else if with != "" {
		s.newestKey, s.newestLoop = with, s.one.Loop
	}
	return r
}

func newestItem(x *state.Txn, loop string) (newest string) {
	var rev uint64
	for _, key := range x.HeldItems(loop, state.MaxLeases) {
		if l := x.Lease(key); l.Rev > rev {
			newest, rev = key, l.Rev
		}
	}
	return newest
}

// grantsRetry tells whether r grants an item that has been attempted before. It counts attempts as the clients do, so that both
// agree on which items run alone.
func grantsRetry(r *boardpb.Result) bool {
	return r.Outcome == boardpb.Outcome_OUTCOME_OK && cmp.Or(r.Attempt, boardpb.AttemptByHistory(r.Previous, r.Attempts)) > 1
}

// Full tells that the answer has no room for another item.
func (s *Steps) Full() bool { return s.granted >= state.MaxBatchValues }

// AnswerFull is the answer to a claim for which the batch's answer has no room.
func AnswerFull(o *boardpb.ClaimNext) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: o.Pattern, Field: boardpb.FieldAnswerFull}
}

// DeclineAfterComplete stands in for ClaimAfterComplete when the batch's answer is full.
func DeclineAfterComplete(x *state.Txn, o *boardpb.Complete, r *boardpb.Result) {
	_, next := admitNext(x, o.Next)
	if next == nil {
		next = AnswerFull(o.Next)
	}
	next.Rev = x.PendingRev()
	r.Results = []*boardpb.Result{Explain(next)}
}

func explainAnswerFull() (message, hint string) {
	return "nothing was claimed, because the answer to this batch has no room for another item", "claim again in the next batch"
}

// Touch does for the loop of the current step what the function Touch does for a command: it notes that the loop is
// alive, and adds its lost leases to r. The batch's own loop hears of those only once, in the answer to the whole batch.
func (s *Steps) Touch(x *state.Txn, r *boardpb.Result) {
	c := &s.one
	l, own := x.Loop(c.Loop), c.Loop == s.batch.Loop
	// As a shortcut, return early if the loop was already touched at this board time and has nothing new to record or report.
	wasJustTouched := l.GetState() == active && l.LastTMs == x.T() && l.CheckTMs != 0
	if wasJustTouched && l.Floor >= c.Floor {
		if hasEndingsToTell := !own && len(l.Untold) > 0; !hasEndingsToTell {
			return // Touch would change nothing
		}
	}
	Touch(x, r)
	if own {
		// If the batch has neither a sequence number nor an idempotency key, Touch reports each lost lease only once. The later
		// Touch for the whole batch would then miss these, so save them for its answer.
		if c.Seq == 0 && c.IdempotencyKey == "" {
			s.ownTold = append(s.ownTold, r.Ended...)
		}
		r.Ended = nil
	}
	// Leave out the lost leases that an earlier step has reported.
	r.Ended = slices.DeleteFunc(r.Ended, func(e *boardpb.Ended) bool {
		id := toldEnding{c.Loop, e.Key, e.Generation}
		_, repeated := s.told[id]
		if s.told == nil {
			s.told = map[toldEnding]struct{}{}
		}
		s.told[id] = struct{}{}
		return repeated
	})
}

// Answered notes what the current step answered. ran is false if Admit or LiveLoop refused it.
func (s *Steps) Answered(x *state.Txn, r *boardpb.Result, ran bool) {
	s.granted += itemBytes(r)
	for _, next := range r.Results {
		s.granted += itemBytes(next)
	}
	k := &s.summary
	*k = boardpb.Kept{Numbers: k.Numbers[:0]}
	if ran {
		summarize(x, r, k)
	} else {
		k.Code, k.Rev, k.Field, k.Flags = r.Code, r.Rev, r.Field, keptNotRun
	}
	s.kept = appendStep(s.kept, k)
}

// itemBytes is about what a grant adds to an answer. Every node must count the same, so it asks no encoder.
func itemBytes(r *boardpb.Result) int {
	const perPart = 64
	n := len(r.Value) + len(r.Retried.GetNote())
	for _, p := range r.Previous {
		n += perPart + len(p.Reason)
		n += len(p.InputRef)
		for _, ref := range slices.Concat(p.PartialRefs, p.OutdatedRefs) {
			n += len(ref)
		}
	}
	for _, need := range r.Needs {
		n += perPart + len(need.Key) + len(need.ResultRef)
	}
	return n
}

// Remember stores the answers of all steps, so that a retry of the batch gets them again, and ends the batch. r is the answer
// to the batch as a whole.
func (s *Steps) Remember(x *state.Txn, r *boardpb.Result, hash [16]byte) {
	if !planted.Bug("M60") {
		remember(x, r, hash, s.kept)
	}
	r.Ended = append(r.Ended, s.ownTold...)
	// Keep only the buffers, so that s no longer holds on to the memory of the log entry.
	*s = Steps{stepsSoFar: stepsSoFar{kept: s.kept}, summary: boardpb.Kept{Numbers: s.summary.Numbers}}
}

// recallSteps rebuilds the answer to each step.
func recallSteps(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	if k.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	if len(k.Steps) == 0 {
		*r = boardpb.Result{Code: boardpb.Code_CODE_EXPIRED_REQUEST, Field: "steps", Rev: k.Rev, Replayed: true,
			Message: "this batch was applied, but the board was restored from a backup without the answers to its steps",
			Hint:    "read the items to see what became of them"}
		return
	}
	s, kept := new(Steps), stepReader(k.Steps)
	s.Begin(x)
	for _, step := range s.batch.GetWorkBatch().Steps {
		summary := kept.step()
		x.As(s.Command(step), func() { r.Results = append(r.Results, s.recall(x, summary)) })
	}
	if len(kept) > 0 {
		panic("board: a remembered answer has more results than its batch has steps")
	}
}

func (s *Steps) recall(x *state.Txn, k *boardpb.Kept) *boardpb.Result {
	if r := s.Admit(x.Cluster()); r != nil { // a retry with a narrower credential must not see the item
		r.Replayed = true
		return r
	}
	r := &boardpb.Result{Code: k.Code, Field: k.Field, Rev: k.Rev, Replayed: true}
	switch {
	case k.Flags&keptNotRun == 0:
		r = recall(x, k)
		s.Touch(x, r)
	// The step did not run. Unless the credential's scope was the reason, its loop was, so the refusal names that loop.
	case k.Field != fieldScope:
		r.Loop = s.one.Loop
	}
	return r
}
