package board

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The actor of a job's credential has the worker's name and credential, and also Actor.Job, which confines it. Admit holds it to
// its keys. The rules here hold it to its own lease and to the operations that a job needs.

// jobMaySend is the list of the operations that a job's credential may use. Any other is refused, also one that is added later.
// The operation must name no lease but the job's own. Its keys are checked by its reach.
func jobMaySend(job *boardpb.JobRights, operation any) (isListed, isOwn bool) {
	own := func(key string, generation uint64) bool { return key == job.Key && generation == job.Generation }
	ownIfAny := func(refs ...*boardpb.LeaseRef) bool {
		return !slices.ContainsFunc(refs, func(r *boardpb.LeaseRef) bool { return r != nil && !own(r.Key, r.Generation) })
	}
	switch o := operation.(type) {
	case *boardpb.Set:
		return true, ownIfAny(o.Fence, o.ForClaim) && (o.Generation == 0 || own(o.Key, o.Generation))
	case *boardpb.Append:
		return true, ownIfAny(o.Fence, o.ForClaim) && (o.Generation == 0 || own(o.Key, o.Generation))
	case *boardpb.Delete:
		return true, o.Generation == 0 || own(o.Key, o.Generation)
	case *boardpb.Enqueue:
		return true, ownIfAny(o.Fence)
	case *boardpb.Txn: // its members are asked about one by one
		return true, ownIfAny(mapped(o.Guards, (*boardpb.Guard).GetLease)...)
	case *boardpb.WorkBatch: // and so are its steps
		return true, !slices.ContainsFunc(o.Steps, func(s *boardpb.WorkStep) bool { return s.GetLoop() != "" && s.Loop != job.Loop })
	case *boardpb.Invalidate, *boardpb.CancelItems, *boardpb.RetryItems, *boardpb.EditItems, *boardpb.ForgetLanes:
		return true, true
	case *boardpb.Complete:
		return o.Next == nil, own(o.Key, o.Generation)
	case *boardpb.Release, *boardpb.Fail, *boardpb.Heartbeat, *boardpb.StoreSteps, *boardpb.WaitFor, *boardpb.RepeatChildren, *boardpb.AddCounts,
		*boardpb.Emit:
		held := o.(interface {
			GetKey() string
			GetGeneration() uint64
		})
		return true, own(held.GetKey(), held.GetGeneration())
	case *boardpb.WaitCancel: // a job has no waiting claims, so this only looks up the answer to one of its idempotency keys
		return true, o.Seq == 0
	case *boardpb.MarkRead: // of the news only
		return o.ThroughMessage == 0 && len(o.Messages)+len(o.Held) == 0, o.Loop == "" || o.Loop == job.Loop
	case *boardpb.LendBudget:
		return true, o.Key == job.Key
	case *boardpb.Report:
		return true, !slices.ContainsFunc(o.Attempts, func(a *boardpb.AttemptReport) bool {
			return !own(a.GetKey(), a.GetGeneration()) || a.SharesKey != ""
		})
	}
	return false, false
}

func mapped[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i, a := range list {
		out[i] = f(a)
	}
	return out
}

// confineJob refuses a command that a job's credential may not send whatever its keys are, or returns nil.
func confineJob(c *boardpb.Command) *boardpb.Result {
	job := c.Actor.GetJob()
	switch {
	case job == nil:
		return nil
	case c.Loop != "" && c.Loop != job.Loop, c.UnderItem != "" && c.UnderItem != job.Key:
		return NotOfJob(job)
	// The loop is the worker's, and so are its numbers. A job that used them could take or drop the worker's answers.
	case c.Seq > 0 || c.Floor > 0:
		return forbiddenForJob(job, "cannot number its requests in the worker's loop", "send an idempotency key in place of a seq")
	}
	arms := []any{c.Op}
	for _, member := range c.GetTxn().GetOps() {
		arms = append(arms, member.GetOp())
	}
	for _, step := range c.GetWorkBatch().GetSteps() {
		arms = append(arms, StepAlone(c, step).Op)
	}
	for _, arm := range arms {
		op, o := operationOf(arm)
		switch isListed, isOwn := jobMaySend(job, o); {
		case arm == nil: // Check refuses it
		case !isListed:
			return NotForJob(job, string(op.arm.Name()))
		case !isOwn:
			return NotOfJob(job)
		}
	}
	return nil
}

// delaysOf returns how long a release holds up its item, and its worker. A job's pause delays only its own item, because the worker
// also serves other groups.
func delaysOf(x *state.Txn, o *boardpb.Release) (itemMs, workerMs int64) {
	if x.Command().GetActor().GetJob() != nil {
		return max(o.GetRetryAfterMs(), o.GetPauseWorkerMs()), 0
	}
	return o.GetRetryAfterMs(), o.GetPauseWorkerMs()
}

// NotForJob is the refusal of an operation or a query that a job's credential cannot use.
func NotForJob(job *boardpb.JobRights, what string) *boardpb.Result {
	return forbiddenForJob(job, "may not make this call of "+what,
		"keep to the job's own lease, and to "+strings.Join(job.Keys, ", ")+"; a scoped job has no claims, messages, shared files or locks")
}

// NotOfJob is the refusal of a call that names another lease or loop than the job's.
func NotOfJob(job *boardpb.JobRights) *boardpb.Result {
	return forbiddenForJob(job, "reaches no other lease or loop", "name only the lease of "+job.Key)
}

func forbiddenForJob(job *boardpb.JobRights, what, hint string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: fieldScope,
		Message: fmt.Sprintf("the credential of the job %s %s", job.Key, what), Hint: hint}
}

// admitJob is the part of Admit for the credential of a job.
func admitJob(job *boardpb.JobRights, want Reach) *boardpb.Result {
	beyond := func(what string) *boardpb.Result { // a model is shown the message, and not the hint
		return forbiddenForJob(job, fmt.Sprintf("does not reach %s, only %s", what, strings.Join(job.Keys, ", ")),
			"keep to those keys on "+job.Board+"; the worker's scope can name more")
	}
	switch {
	case want.Board == state.ClusterBoard:
		return beyond("the cluster")
	case want.Board != job.Board:
		return beyond("board " + clip(want.Board))
	case want.Whole:
		return beyond("more than its keys")
	}
	if key, found := firstBeyond(job.Keys, want.Keys); found {
		return beyond(fmt.Sprintf("%+q", clip(key)))
	}
	return nil
}

// runningJobs is a State or a View.
type runningJobs interface {
	JobRuns(*boardpb.JobRights) bool
}

// JobEnded refuses the credential of a job whose lease has ended. It is nil for any other actor. Admit and Holds cannot tell, because
// they see no board.
func JobEnded(in runningJobs, a *boardpb.Actor) *boardpb.Result {
	if job := a.GetJob(); job == nil || in.JobRuns(job) {
		return nil
	}
	return NoSuchJob()
}

// NoSuchJob is the refusal of a job's token that does not hold.
func NoSuchJob() *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_UNAUTHENTICATED, Field: boardpb.FieldLease,
		Message: "the credential of this job has ended with its lease, or with its worker's credential",
		Hint:    "stop this work; the item's next attempt gets a credential of its own"}
}
