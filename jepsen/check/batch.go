package check

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// A work batch is one command that holds several claims, completions and the like, which the protocol calls its
// steps (WorkStep). They are not the saved steps of a job. This file lets the checkers judge each of them as a command.
// Codes such as G3 name the rules in Rules.

// The states of work batches.
const (
	BatchedStep State = "step of a batch"
	SharedStep  State = "step for another loop"
)

// unfoldBatches replaces each work batch that ran by its steps, so that every model judges them as it judges
// commands. A batch that was refused as a whole stays as it is.
func (o *Order) unfoldBatches() {
	commands := o.Records
	o.Records, o.calls = make([]history.Applied, 0, len(commands)), map[string][]int{}
	for i := range commands {
		if steps := commands[i].Steps(); len(steps) > 0 {
			o.Records = append(o.Records, steps...)
		} else {
			o.Records = append(o.Records, commands[i])
		}
	}
	for i := range o.Records {
		if id := o.Records[i].Command.GetCallId(); id != "" {
			o.calls[id] = append(o.calls[id], i)
		}
	}
}

// commands undoes unfoldBatches: it lists the commands as the nodes traced them, with each batch as one record.
func (o *Order) commands() []history.Applied {
	all := make([]history.Applied, 0, len(o.Records))
	for _, r := range o.Records {
		switch {
		case r.Batch == nil:
			all = append(all, r)
		case r.Step == 0:
			all = append(all, *r.Batch)
		}
	}
	return all
}

// batchAnswer checks G3 and S1 for a call that claims or finishes several items. Each grant or completion that the
// client was told of must have been applied exactly once. Below feature level 3, each is a command of its own.
func batchAnswer(op *history.Op, records []*history.Applied) (found []Finding) {
	applied := map[string]int{}
	for _, r := range records {
		claims := op.Kind == history.ClaimBatch && r.Command.GetClaimNext() != nil
		completes := op.Kind == history.FinishBatch && r.Command.GetComplete() != nil
		if r.OK() && (claims || completes) {
			applied[history.LeaseName(r.Result.Key, r.Result.Generation)]++
		}
	}
	for _, lease := range op.Result.Leases {
		switch n := applied[lease]; {
		case n == 0:
			found = append(found, violation("G3", "a %s acknowledged %s, which was never applied", op.Kind, lease).of(op.ID))
		case n > 1:
			found = append(found, violation("S1", "a %s took effect %d times for %s", op.Kind, n, lease).of(op.ID))
		}
	}
	return found
}

// joins tells whether r is a step of a batch that asks to keep retried items apart: such an item must run alone.
func joins(r *history.Applied) bool {
	return r.Batch != nil && r.Batch.Command.GetWorkBatch().Steps[r.Step].Joins
}

// checkJoined judges a grant to a step that asked to keep retried items apart.
func (q *queueModel) checkJoined(r *history.Applied) {
	for _, step := range r.Batch.Steps()[:r.Step+1] {
		res := step.Result
		if step.Command.GetClaimNext() != nil && step.OK() && cmp.Or(res.Attempt, boardpb.AttemptByHistory(res.Previous, res.Attempts)) > 1 {
			q.report(r, violation("Q10", "%s is retried, and shares a batch that asked to keep such items apart", res.Key))
			return
		}
	}
}

// endsBatchForRetry tells whether a step was right to claim nothing. That is so if it asked to keep retried items
// apart, and its batch already has a retried item or could get one next. The model does not know which attempts
// were refunded, so any item that was granted before may count as retried.
func (q *queueModel) endsBatchForRetry(r *history.Applied) bool {
	if r.Result.Field != boardpb.FieldRunsAlone || !joins(r) {
		return false
	}
	grantedRetry := func(step history.Applied) bool {
		it := q.byKey[step.Result.Key]
		return step.Command.GetClaimNext() != nil && it != nil && it.grants > 1
	}
	awaitsRetry := func(it *queuedItem) bool {
		// Delays do not count here, because an election may or may not have extended them.
		return it.grants > 0 && q.inQueue(it) && matchesAny(it.key, r.Command.GetClaimNext().GetPattern())
	}
	return slices.ContainsFunc(r.Batch.Steps()[:r.Step], grantedRetry) || slices.ContainsFunc(q.items, awaitsRetry)
}

// leftToExpire lists the leases that a finish_batch call was given, but did not report as completed.
func leftToExpire(op *history.Op) (leases []leaseName) {
	for _, part := range op.Args.Parts {
		if !slices.Contains(op.Result.Leases, history.LeaseName(part.Key, part.Version)) {
			leases = append(leases, leaseName{part.Key, part.Version})
		}
	}
	return leases
}

// countStep adds r to the counts of the batch states, if it is a step of a batch that was not refused.
func countStep(n map[State]int, r *history.Applied) {
	if r.Batch == nil || r.Result.Code != boardpb.Code_CODE_UNSPECIFIED {
		return
	}
	n[BatchedStep]++
	if r.Command.Loop != r.Batch.Command.Loop {
		n[SharedStep]++
	}
}
