package state

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/values"
	"raftboard/internal/testing/planted"
)

// A step is a saved part of a job: a named value that a later attempt at the same item reads instead of doing the work again.
// This file stores the steps, and drops them when the item is done or its inputs have changed. suspend_retired.go has the exception.

var jobStepTable = new(plainTable[storedStep]) // constant: the table, indexed by item and name

const (
	// These bytes cover a step's record and its indexes, so the memory budget has no separate price for a step.
	jobStepOverhead = 512
	// So many steps of an item are dropped even if the log entry has spent its budget of work. The rest is left to a follow-up: a
	// task that the board continues in later entries. That is worth avoiding, because a follow-up holds up all claims.
	stepsDroppedAtOnce = 16
)

func jobStepID(key, name string) string { return key + "\x00" + name }

func idOfJobStep(v *boardpb.JobStep) string { return jobStepID(v.Key, v.Name) }

// storedStep is a step. If its value is large and lies in the store of values, JobStep lacks the value and apart refers to it.
type storedStep struct {
	*boardpb.JobStep
	apart *values.Ref // nil if the value is in JobStep; exactly one of the two has it
}

func (s *State) storeStep(v *boardpb.JobStep) storedStep {
	inMemory, apart := s.keepValue(v.Value)
	return storedStep{stepWithValue(v, inMemory), apart}
}

func (v storedStep) valueLength() int { return len(v.GetValue()) + v.apart.Len() }

func (v storedStep) whole() *boardpb.JobStep {
	if v.apart == nil {
		return v.JobStep
	}
	return stepWithValue(v.JobStep, v.apart.Bytes())
}

func stepWithValue(v *boardpb.JobStep, value []byte) *boardpb.JobStep {
	return &boardpb.JobStep{Key: v.Key, Name: v.Name, Value: value, Generation: v.Generation, Author: v.Author,
		WallMs: v.WallMs, Rev: v.Rev, InputsRev: v.InputsRev, Pos: v.Pos}
}

func (x *Txn) commitJobSteps(at uint64) { commitPlain(x, at, jobStepTable, (*encoder).storedStep) }

func loadJobStep(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	return s.loadStoredStep(b, s.storeStep(r.GetJobStep()))
}

func (s *State) loadStoredStep(b *board, v storedStep) Sum {
	sum := s.enc.storedStep(b.name, v)
	jobStepTable.on(b).put(0, idOfJobStep(v.JobStep), v, sum)
	b.head.large.Add(v.valueLength())
	return sum
}

func (e *encoder) jobStep(board string, v *boardpb.JobStep) Sum {
	return e.storedStep(board, storedStep{JobStep: v})
}

// storedStep hashes the bytes that encoder.message would write for the whole step, as a test proves.
func (e *encoder) storedStep(board string, v storedStep) Sum {
	e.start('l', board)
	e.textField(1, v.Key)
	e.textField(2, v.Name)
	e.bytesField(3, v.Value)
	if v.apart != nil {
		e.pair(3, uint64(v.apart.Len()))
		e.b = v.apart.Store.Read(v.apart, e.b)
	}
	e.numberField(4, v.Generation)
	e.textField(5, v.Author)
	e.signedField(6, v.WallMs)
	e.numberField(7, v.Rev)
	e.numberField(8, v.InputsRev)
	e.numberField(9, v.Pos)
	e.u64(0)
	return e.sum()
}

// jobStepBytes is what a step counts for against the board's cap. One without a value does not exist.
func jobStepBytes(v storedStep) uint64 {
	if v.valueLength() == 0 {
		return 0
	}
	return uint64(jobStepOverhead + 2*(len(v.Key)+len(v.Name)) + v.valueLength())
}

// StepGrowth is how many more live bytes the board would have after storing the steps of o. No two of them may have the same
// name.
func (x *Txn) StepGrowth(o *boardpb.StoreSteps) uint64 {
	var before, after uint64
	for _, step := range o.Steps {
		old, _ := lookup(x, jobStepTable, jobStepID(o.Key, step.Name))
		next := storedStep{JobStep: &boardpb.JobStep{Key: o.Key, Name: step.Name, Value: step.Value}}
		before += jobStepBytes(old)
		after += jobStepBytes(next)
	}
	return after - min(before, after)
}

// PutStep stages a step of a held item, or drops it if it has no value.
func (x *Txn) PutStep(l *boardpb.Lease, step *boardpb.StepValue) {
	// A step that records a post does not count as progress, because a job may post a notice of a failure and then give up.
	if !strings.HasPrefix(step.Name, leaseinfo.PostStepPrefix) {
		x.noteProgress(l)
		if len(step.Value) > 0 {
			x.noteNewestWork(l.Key, step.Name)
		}
	}
	id := jobStepID(l.Key, step.Name)
	x.piecesFollowStep(l, step)
	x.dropStep(id)
	if len(step.Value) > 0 {
		// Key and Name are slices of id, so they share its memory.
		v := x.s.storeStep(&boardpb.JobStep{Key: id[:len(l.Key)], Name: id[len(l.Key)+1:], Value: step.Value, Generation: l.Generation,
			Author: strings.Clone(l.Owner), WallMs: x.Wall(), Rev: x.Head(), InputsRev: lineage.StatusRev(l), Pos: x.takePlace(l.Key)})
		x.head.large.Add(len(step.Value))
		x.head.liveBytes += jobStepBytes(v)
		const drop = false
		jobStepTable.put(x, id, v, drop)
	}
}

func (x *Txn) dropStep(id string) {
	x.s.budget.Spend(3 * limits.ReadWork)
	if old, found := lookup(x, jobStepTable, id); found {
		x.head.liveBytes -= jobStepBytes(old)
		x.head.large.Remove(old.valueLength())
		const drop = true
		jobStepTable.put(x, id, storedStep{}, drop)
	}
}

// eachStep visits the committed steps of an item in the order of their names, starting at the name from.
func (x *Txn) eachStep(key, from string, each func(id string, v storedStep) bool) {
	jobStepTable.on(x.b).index.Ascend(jobStepID(key, from), func(id string, r *Record[storedStep]) bool {
		return r.newest().Key == key && each(id, r.newest())
	})
}

// firstStep returns the first step of an item, possibly without its value. It returns nil if the item has no steps, or if they
// are being dropped.
func (x *Txn) firstStep(key string) (step *boardpb.JobStep) {
	x.eachStep(key, "", func(id string, _ storedStep) bool {
		stored, _ := lookup(x, jobStepTable, id)
		step = stored.JobStep
		return false
	})
	if x.followUp(stepsLeft, key) != nil {
		return nil
	}
	return step
}

// HasSteps tells whether ForgetSteps would drop any steps or waits.
func (x *Txn) HasSteps(key string) bool { return x.firstStep(key) != nil || x.JobWait(key, "") != nil }

// LacksSteps tells that an item has no step, not even one that a follow-up has yet to drop.
func (x *Txn) LacksSteps(key string) bool {
	if isEmpty(x, jobStepTable) {
		return true
	}
	var found bool
	x.eachStep(key, "", func(id string, _ storedStep) bool {
		_, found = lookup(x, jobStepTable, id)
		return !found
	})
	return !found
}

// ForgetSteps makes the next attempt at an item start afresh. If the item is suspended, the caller must then store its lease
// again.
func (x *Txn) ForgetSteps(l *boardpb.Lease) {
	x.forgetOutputOnRequest(l)
	x.forgetWaits(l)
	if !isEmpty(x, jobStepTable) {
		x.dropSteps(&boardpb.FollowUp{Kind: stepsLeft, Key: l.Key, Made: &boardpb.Previous{Generation: l.Generation}})
	}
}

// dropSteps drops the steps of the item f.Key whose generation is at most that of f.Made. If the log entry's budget of work runs
// out, it leaves a follow-up for the rest.
func (x *Txn) dropSteps(f *boardpb.FollowUp) {
	next := "" // the name of the step at which the follow-up begins, if one is needed
	seen := 0
	x.eachStep(f.Key, f.From, func(id string, v storedStep) bool {
		seen++
		if seen > stepsDroppedAtOnce && x.s.budget.Spent() {
			next = v.Name
		} else if v.Generation <= f.Made.GetGeneration() {
			x.dropStep(id)
			x.piecesLoseStep(f.Key, v.Name, f.Made.GetGeneration())
		}
		return next == ""
	})
	if next != "" {
		x.putFollowUp(&boardpb.FollowUp{Kind: stepsLeft, Key: f.Key, From: next, Made: f.Made})
	} else if x.followUp(stepsLeft, f.Key) != nil {
		x.endFollowUp(f)
	}
}

// forgetSpentSteps drops the steps that no later attempt may use. It runs when the record of an item changes from old
// to l. l is nil if the record is deleted.
func (x *Txn) forgetSpentSteps(old, l *boardpb.Lease) {
	if old == nil || isEmpty(x, jobStepTable) && isEmpty(x, jobWaitTable) {
		return
	}
	var spent bool
	switch {
	// The record is deleted, or the item has just been removed.
	case l == nil, old.Posted && !l.Posted:
		spent = true
	case isDone(l) && !isDone(old):
		spent = !x.retire(l)
	// The result of a job that has kept its steps is sent back.
	case isDone(old) && !isDone(l) && x.JobWait(l.Key, "").GetRetired():
		spent = !x.GoesBack(l.Key)
	// A new attempt cannot use steps that rest on older results of the item's prerequisites.
	case isHeld(l):
		spent = l.Generation != old.Generation && len(l.Needs)+len(l.After) > 0 && x.hasNewerResults(l)
		if spent {
			x.ForgetChildren(l)
		}
	// The item is new, or its prerequisites were edited.
	case l.Posted:
		spent = !old.Posted || !slices.Equal(old.Needs, l.Needs) || !slices.Equal(old.After, l.After)
	default: // a key without an item may serve as a lock, whose next holder has other work
		spent = isHeld(old) && (l.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED || x.Key(l.Key).Deleted())
	}
	// Tests can switch this bug on: it drops the steps when a lease expires.
	if planted.Bug("M66") && l.GetEndedBy() == boardpb.EndedBy_ENDED_BY_EXPIRED {
		spent = true
	}
	if spent {
		x.ForgetSteps(old)
	}
}

// hasNewerResults tells whether a prerequisite has got or lost a result since the item's steps were made. It looks at only one
// step. That is enough, because this check runs at every grant, so all steps of an item rest on the same results.
func (x *Txn) hasNewerResults(l *boardpb.Lease) bool {
	return x.HasSteps(l.Key) && x.inputsChangedAfter(l, cmp.Or(x.JobWait(l.Key, "").GetInputsRev(), x.firstStep(l.Key).GetInputsRev()))
}

// inputsChangedAfter tells whether a prerequisite of an item has got or lost a result after a rev.
func (x *Txn) inputsChangedAfter(l *boardpb.Lease, inputsRev uint64) (newer bool) {
	for _, entry := range slices.Concat(l.Needs, l.After) {
		p, _ := ParsePattern(entry)
		leaseTable.on(x.b).index.Ascend(p.Prefix(), func(key string, r *Record[storedLease]) bool {
			x.s.budget.Spend(limits.KeyWork)
			mayHaveChanged := r.newest().now.Rev > inputsRev || !x.leaseUnchanged(key)
			if mayHaveChanged && p.Match(key) && key != l.Key {
				source := x.Lease(key)
				isInput := p.Literal() || Covers(p, source) && !x.CameDuringWaits(l, source)
				if source.GetPosted() && isInput {
					gotResult := isDone(source) && lineage.StatusRev(source) > inputsRev
					lostResult := source.Retried.GetRev() > inputsRev
					newer = gotResult || lostResult
				}
			}
			return !newer && !p.Literal() && strings.HasPrefix(key, p.Prefix())
		})
		if newer {
			return true
		}
	}
	return false
}

// StartedFrom tells whether a job, which has waited or posted children, had an item among its inputs when it began.
func (x *Txn) StartedFrom(job, item *boardpb.Lease) bool {
	return slices.ContainsFunc(slices.Concat(job.Needs, job.After), func(entry string) bool {
		p, _ := ParsePattern(entry)
		return entry == item.Key || Covers(p, item) && !x.CameDuringWaits(job, item)
	})
}

// Steps visits the steps of an item in the order of their names, starting at the name from, until each returns false. It skips
// the steps that a follow-up has yet to drop.
func (b *Board) Steps(key, from string, each func(*boardpb.JobStep) bool) {
	dropping, _ := followUpTable.in(b.published).get(followUpID(stepsLeft, key), b.at)
	jobStepTable.in(b.published).ascend(jobStepID(key, from), b.at, func(_ string, v storedStep) bool {
		if v.Key != key {
			return false
		}
		awaitsDrop := v.Generation <= dropping.GetMade().GetGeneration()
		return awaitsDrop || each(v.whole())
	})
}

// jobSteps copies the steps to a fork. It takes those that were stored by the fork's rev, if the fork has their item.
func (f *forking) jobSteps() {
	jobStepTable.walk(f.then, func(v storedStep) bool {
		if v.Rev <= f.then.Rev() && f.b.packedLease(v.Key) != nil {
			f.b.sum = f.b.sum.plus(f.s.loadStoredStep(f.b, v))
			f.b.head.liveBytes += jobStepBytes(v)
		}
		return true
	})
}

// jobSteps checks that every step of the board is valid, and adds up their bytes.
func (s *soundness) jobSteps() {
	jobStepTable.on(s.b).scan(func(_ string, r *Record[storedStep]) bool {
		v := r.newest()
		s.bytes += jobStepBytes(v)
		_, dropping := followUpTable.on(s.b).get(followUpID(stepsLeft, v.Key))
		hasAttempt := dropping || v.Generation <= s.b.lease(v.Key).GetGeneration()
		isComplete := hasAttempt && v.Name != "" && v.valueLength() > 0
		isWithinLimits := len(v.Name) <= boardpb.MaxStepNameBytes && v.valueLength() <= MaxValueBytes
		hasSoundTime := v.WallMs >= 0 && v.WallMs <= lastWallMs
		return s.must(isComplete && isWithinLimits && hasSoundTime, "a step of %q is not valid", v.Key)
	})
}
