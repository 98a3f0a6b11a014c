package question

import (
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The cases of WhyUnawaited, in Result.Field.
const (
	fieldNoJob      = "no_job"
	fieldJobStopped = "job_stopped"
	fieldWaitOver   = "wait_over"
)

// WhyUnawaited says why no job is going to use the answer to an open question, or returns nil. The Result has only
// a case, a message and a hint.
func WhyUnawaited(b *state.Board, l *boardpb.Lease) *boardpb.Result {
	if l.GetAssignee() == "" || !l.Pending() {
		return nil
	}
	jobs, isAwaited := jobsOfQuestion(b, l.Key)
	if isAwaited {
		return nil
	}
	if job := b.OutdatedJobWith(l.Key); job != nil {
		jobs = append(jobs, askingJob{key: job.Key})
	}
	if len(jobs) == 0 {
		return whyWithoutJob(l)
	}
	var first *boardpb.Result
	for _, job := range jobs {
		why := job.whyUnawaited(b)
		if why == nil {
			return nil
		}
		if first == nil {
			first = why
		}
	}
	return first
}

func whyWithoutJob(l *boardpb.Lease) *boardpb.Result {
	if l.ChildOf == 0 || l.Dependents > 0 { // no job has asked it, or other items need the answer
		return nil
	}
	return &boardpb.Result{Field: fieldNoJob, Message: "no job waits for " + l.Key + " any more, because the one that asked has ended or started afresh"}
}

// askingJob is a job that has posted a question or has had a wait for it, and is not waiting for it now.
type askingJob struct {
	key         string
	hasWaited   bool // a wait for it is over
	hasAnswer   bool // that wait keeps an earlier answer
	mayWaitAnew bool // a retry of the job would repeat a wait for it
}

func jobsOfQuestion(b *state.Board, key string) (jobs []askingJob, isAwaited bool) {
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item != key {
			return false
		}
		if len(jobs) == 0 || jobs[len(jobs)-1].key != a.Key { // they come in the order of the jobs' keys
			jobs = append(jobs, askingJob{key: a.Key})
		}
		job, w := &jobs[len(jobs)-1], b.JobWait(a.Key, a.Name)
		// a.Name is the name of a wait. It is empty in a record that only marks the item as the job's child.
		if a.Name != "" && w != nil {
			job.hasWaited = job.hasWaited || w.State == boardpb.JobWait_STATE_OVER
			job.hasAnswer = job.hasAnswer || a.ResultRef != "" && leaseinfo.KeepsAnswer(w)
			job.mayWaitAnew = job.mayWaitAnew || !leaseinfo.KeepsAnswer(w) || leaseinfo.MayBeginAnew(w)
		}
		isAwaited = a.Name != "" && b.Lease(a.Key).GetWait() == a.Name
		return !isAwaited
	})
	return jobs, isAwaited
}

// whyUnawaited says why this job will not use the answer. It returns nil if the job has yet to reach its wait.
func (j askingJob) whyUnawaited(b *state.Board) *boardpb.Result {
	l, name := b.Lease(j.key), "the job that asked"
	isVisible := b.Scope().Reaches(j.key)
	if isVisible {
		name = j.key
	}
	r, advice := &boardpb.Result{}, hint.New("{why $key}", j.key)
	switch {
	case !outdatedJobsUseAnswers(b) && lineage.IsOutdated(l):
		r.Field, r.Message = fieldWaitOver, name+" is outdated, and uses a new answer only once somebody redoes it"
		advice = hint.New("{retry-outdated $key}", j.key)
	case !l.Pending() && (j.mayWaitAnew || !j.hasWaited):
		r.Field, r.Message = fieldJobStopped, name+" is "+l.Status().Word()+", so it uses an answer only if somebody retries it afterwards"
		advice = hint.New("{retry $key}", j.key)
		if l.GetCancelled() {
			advice = hint.New("{retry-cancelled $key}", j.key)
		}
	case j.hasAnswer:
		r.Field, r.Message = fieldWaitOver, name+" goes on with the earlier answer to this question, unless somebody cancels it or starts it afresh"
		advice = hint.New("{cancel $key}", j.key)
	case j.hasWaited:
		r.Field, r.Message = fieldWaitOver, name+" has stopped waiting for this question, so it uses an answer only if it waits again, as it may after a retry"
	default:
		return nil
	}
	if !isVisible {
		return r
	}
	return hint.Set(r, advice)
}
