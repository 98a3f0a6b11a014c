package state

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// When a wait is to answer anew, its job must forget what it has made from the old answer, and keep what came before. The board
// cannot see which steps have used the answer, so it goes by their order: each step, child and answer takes a place in the board's
// order of posting, and a rewind forgets all from one place on. That happens before the next grant, because a job may resume
// from a checkpoint without coming to the wait again.

// maxForgottenNames is how many forgotten steps the record of a job names.
const maxForgottenNames = 8

// cut is the place from which a rewind forgets. Records of feature level 6 have no place, so a cut among those goes by rev, and
// also takes all that have a place. The zero value is no cut.
type cut struct {
	pos uint64 // it takes the records with this place in the order of posting, or a later one
	rev uint64 // if not 0, it also takes those without a place from this rev on; pos is then 0 or 1
}

func cutAt(pos, rev uint64) cut {
	if pos == 0 {
		return cut{rev: rev}
	}
	return cut{pos: pos}
}

func cutAtAnswer(w *boardpb.JobWait) cut { return cutAt(w.AnsweredPos, w.OverRev) }

func (c cut) takes(pos, rev uint64) bool {
	if pos == 0 {
		return c.rev > 0 && rev >= c.rev
	}
	return pos >= c.pos
}

// takesWait tells whether a wait began after the cut.
func (c cut) takesWait(w *boardpb.JobWait) bool {
	if c.rev > 0 {
		return w.Name != "" && w.Rev >= c.rev
	}
	return w.Name != "" && w.BeganPos > c.pos
}

// orEarlier returns the earlier of two cuts. The zero value is no cut.
func (c cut) orEarlier(other cut) cut {
	if c == (cut{}) || other != (cut{}) && !c.takes(other.pos, other.rev) {
		return other
	}
	return c
}

// takePlace gives a step or a child of a job its place, and notes that the job has made something since its newest answer.
func (x *Txn) takePlace(key string) uint64 {
	if handsOnAnyResult(x) {
		return 0
	}
	if job := x.JobWait(key, ""); job.GetWorkPos() < job.GetAnsweredPos() {
		x.editJob(key, func(job *boardpb.JobWait) { job.WorkPos = job.AnsweredPos })
	}
	return x.takeQueuePos()
}

// hasWorkFrom tells whether a job may have stored a step or posted a child from the cut at one of its answers on.
func hasWorkFrom(job *boardpb.JobWait, c cut) bool { return c.rev > 0 || job.WorkPos >= c.pos }

// firstOutdatedAnswer is the cut at the job's first outdated wait, or the zero value.
func (x *Txn) firstOutdatedAnswer(key string) (first cut) {
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if w.Outdated {
			first = first.orEarlier(cutAtAnswer(w))
		}
	})
	return first
}

// wouldLoseWork tells whether going back to its first outdated wait would make a job pay for something again.
func (x *Txn) wouldLoseWork(job *boardpb.JobWait) bool {
	first := x.firstOutdatedAnswer(job.Key)
	return first != cut{} && hasWorkFrom(job, first)
}

// goesBackByItself tells whether the job of a finished wait would lose nothing if a result in that wait were withdrawn.
func (x *Txn) goesBackByItself(w *boardpb.JobWait) bool {
	if handsOnAnyResult(x) {
		return false
	}
	return w.AnsweredGeneration == 0 || isQueued(x.Lease(w.Key)) && !hasWorkFrom(x.JobWait(w.Key, ""), cutAtAnswer(w))
}

// AskRedo lets a job go back to its first outdated wait as soon as its item is in the queue. It does nothing if no wait is
// outdated, or if the job cannot go on from its steps. A done job then starts afresh.
func (x *Txn) AskRedo(key string) {
	job := x.JobWait(key, "")
	isOutdated := job.GetOutdatedBy() != "" || job.GetInputWithdrawnRev() > 0
	cannotGoOn := job.GetRetired() && (job.Spoiled || job.Lost)
	if isOutdated && !cannotGoOn {
		x.editJob(key, func(job *boardpb.JobWait) { job.Redo = true })
	}
}

// GoesBack tells whether a job keeps the steps before its first outdated wait when its item returns to the queue.
func (x *Txn) GoesBack(key string) bool {
	job := x.JobWait(key, "")
	return job.GetRedo() && job.InputWithdrawnRev == 0
}

// goBack lets the outdated waits of a queued item begin anew, and brings back the records of a job that was done.
func (x *Txn) goBack(l *boardpb.Lease) {
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) {
		if w.Outdated {
			x.reopenWait(proto.CloneOf(w))
		}
	})
	if x.JobWait(l.Key, "").Retired {
		x.putFollowUp(&boardpb.FollowUp{Kind: retireLeft, Key: l.Key})
	}
	x.editJob(l.Key, func(job *boardpb.JobWait) { job.OutdatedBy, job.Redo, job.Retired = "", false, false })
	x.PutLease(CloneLease(l))
}

// reopenWait stores w, which must be a copy, as a wait that begins anew, and forgets what its job has made since the old answer.
func (x *Txn) reopenWait(w *boardpb.JobWait) {
	if w.AnsweredGeneration > 0 && !handsOnAnyResult(x) {
		x.rewind(w.Key, cutAtAnswer(w))
	}
	x.forgetDoubtsOf(w)
	w.State = waitInterrupted
	w.UntilTMs, w.OverRev, w.AnsweredGeneration, w.GoneOnAt, w.AnsweredPos = 0, 0, 0, 0, 0
	w.Partial, w.Mended, w.JobRetried, w.Outdated = false, false, false, false
	x.putJobWait(w)
}

// HasStepOrAnswer tells whether a job has stored a step, or has got the answer of a wait, under a name.
func (x *Txn) HasStepOrAnswer(key, name string) bool {
	_, isStep := lookup(x, jobStepTable, jobStepID(key, name))
	return isStep && x.followUp(stepsLeft, key) == nil || isAnswered(x.JobWait(key, name)) && !x.HasLostSteps(key)
}

// RewindTo makes a job that is not running forget a step or the answer of a wait, and all that came after it. The caller must then
// put the item into the queue.
func (x *Txn) RewindTo(key, name string) {
	if step, isStep := lookup(x, jobStepTable, jobStepID(key, name)); isStep {
		if x.JobWait(key, "") == nil { // the names of the forgotten steps need that record
			x.putJobWait(&boardpb.JobWait{Key: strings.Clone(key), Generation: step.Generation, Rev: step.Rev, InputsRev: step.InputsRev})
		}
		at := cutAt(step.Pos, step.Rev)
		// A step is stored after the children that it has posted.
		x.eachAwaited(key, "", "", "", func(mark *boardpb.Awaited) bool {
			x.s.budget.Spend(limits.KeyWork)
			if mark.Step == name {
				at = at.orEarlier(cutAt(mark.Pos, mark.Rev))
			}
			return true
		})
		x.rewind(key, at)
	} else {
		w := proto.CloneOf(x.JobWait(key, name))
		w.Outdated = true
		x.putJobWait(w)
	}
	x.editJob(key, func(job *boardpb.JobWait) { job.Redo = true })
}

func (x *Txn) rewind(key string, at cut) {
	begun := x.followUp(rewindLeft, key)
	at = at.orEarlier(cut{begun.GetCutPos(), begun.GetCutRev()})
	if begun == nil {
		x.editJob(key, func(job *boardpb.JobWait) { job.Forgotten, job.ForgottenCount = nil, 0 })
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: rewindLeft, Key: key, CutPos: at.pos, CutRev: at.rev, CauseRev: x.revOfForgetting(key)})
}

// advanceRewind forgets the steps, then the children and awaited items, and then the waits that a cut takes.
func (x *Txn) advanceRewind(f *boardpb.FollowUp) {
	at, room := cut{f.CutPos, f.CutRev}, x.newAllowance()
	x.interruptWaitOf(f.Key)
	passes := [...]func(key, from string, at cut, room *allowance) string{x.forgetStepsFrom, x.forgetRecordsFrom, x.forgetWaitsFrom}
	for pass, from := f.Pass, f.From; pass < uint32(len(passes)); pass++ {
		if from = passes[pass](f.Key, from, at, room); from != "" {
			x.putFollowUp(&boardpb.FollowUp{Kind: rewindLeft, Key: f.Key, CutPos: f.CutPos, CutRev: f.CutRev, CauseRev: f.CauseRev, Pass: pass, From: from})
			return
		}
	}
	x.endFollowUp(f)
}

// interruptWaitOf wakes an item whose job waits, so that the job runs from the top.
func (x *Txn) interruptWaitOf(key string) {
	if name := x.Lease(key).GetWait(); name != "" {
		w := proto.CloneOf(x.JobWait(key, name))
		w.State = waitInterrupted
		x.putJobWait(w)
		x.wake(key)
	}
}

func (x *Txn) forgetStepsFrom(key, from string, at cut, room *allowance) (next string) {
	if planted.Bug("M74") { // the bug: the steps that were made from the old answer stay
		return ""
	}
	var names []string
	x.eachStep(key, from, func(id string, v storedStep) bool {
		x.s.budget.Spend(limits.KeyWork)
		if !room.take() {
			next = v.Name
		} else if at.takes(v.Pos, v.Rev) || planted.Bug("M75") { // the bug: the earlier steps go too
			x.dropStep(id)
			x.piecesLoseStep(key, v.Name, x.Lease(key).GetGeneration())
			if !strings.HasPrefix(v.Name, leaseinfo.PostStepPrefix) {
				names = append(names, strings.Clone(v.Name))
			}
		}
		return next == ""
	})
	if len(names) > 0 {
		x.editJob(key, func(job *boardpb.JobWait) {
			job.ForgottenCount += uint64(len(names))
			job.Forgotten = append(job.Forgotten, names[:min(len(names), maxForgottenNames-len(job.Forgotten))]...)
		})
	}
	return next
}

func (x *Txn) forgetRecordsFrom(key, from string, at cut, room *allowance) (next string) {
	return x.walkRecordsOf(key, from, func(a *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.ReadWork)
		if !room.take() {
			return false
		}
		isForgottenChild := a.Name == "" && at.takes(a.Pos, a.Rev)
		if isForgottenChild || at.takesWait(x.JobWait(key, a.Name)) {
			x.storeAwaited(idOfAwaited(a), nil)
		}
		// An item that the job has only taken over is not its to cancel. A done child may have descendants that are not.
		if isForgottenChild && x.Lease(a.Item).GetChildOf() == leaseinfo.ParentSum(key) {
			x.forgetTree(a.Item, key, nil, x.followUp(rewindLeft, key).GetCauseRev())
		}
		return true
	})
}

func (x *Txn) forgetWaitsFrom(key, from string, at cut, room *allowance) (next string) {
	jobWaitTable.on(x.b).index.Ascend(jobWaitID(key, from), func(id string, r *Record[*boardpb.JobWait]) bool {
		if r.newest().Key != key {
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		switch w := x.JobWait(key, r.newest().Name); {
		case w.GetName() == "":
		case !room.take():
			next = w.Name
		case at.takesWait(w):
			x.forgetDoubtsOf(w)
			x.storeJobWait(id, nil)
		}
		return next == ""
	})
	return next
}
