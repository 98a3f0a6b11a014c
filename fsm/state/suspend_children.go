package state

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// The items that a job posts are its children. For each, the board keeps a mark: an Awaited record without the name of a wait.
// A job runs again from the top after a wait, and each run must post the same children, or skip the step that has posted
// them. This file keeps the marks, and finds the runs that differ. Each run is an attempt, and is known by the generation of its
// lease, which rises from one attempt to the next.

// MarkChild makes an item a child of a held one. The mark must have its Item, Assignee, InputSum and Step.
func (x *Txn) MarkChild(parent *boardpb.Lease, mark *boardpb.Awaited) {
	child := x.CloneLease(x.Lease(mark.Item))
	child.ChildOf = leaseinfo.ParentSum(parent.Key)
	// If the item was posted before this Txn, the job has only taken it over.
	if before := x.LeaseBefore(mark.Item); before.GetPosted() && before.PostedVersion == child.PostedVersion {
		child.ChildOf = leaseinfo.Adopted
	}
	x.PutLease(child)
	x.ensureJobRecord(parent)
	x.noteProgress(parent)
	x.noteNewestWork(parent.Key, mark.Item)
	mark.Key = x.JobWait(parent.Key, "").Key // the wait without a name is the job's own record
	mark.Generation = parent.Generation
	mark.Rev, mark.Pos = x.PendingRev(), x.takePlace(parent.Key)
	x.putAwaited(mark)
	x.followJob(parent, mark)
}

// RepeatChild notes that an attempt has posted a child again.
func (x *Txn) RepeatChild(mark *boardpb.Awaited, generation uint64, step string) {
	if lastPostedBy(mark) != generation {
		mark = proto.CloneOf(mark)
		mark.RepeatedGeneration, mark.Step = generation, step
		x.putAwaited(mark)
	}
}

func lastPostedBy(mark *boardpb.Awaited) uint64 { return max(mark.Generation, mark.RepeatedGeneration) }

// eachChild visits the committed marks of a job's children that match a pattern.
func (x *Txn) eachChild(key, pattern string, each func(mark *boardpb.Awaited) bool) {
	p, _ := ParsePattern(pattern)
	x.eachAwaited(key, "", p.Prefix(), "", func(mark *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.KeyWork)
		return !p.Match(mark.Item) || each(mark)
	})
}

func (x *Txn) hasChildMatching(key, pattern string) (found bool) {
	x.eachChild(key, pattern, func(*boardpb.Awaited) bool {
		found = true
		return false
	})
	return found
}

// HasNewChildFor runs when an attempt reaches a wait that is already over. It tells whether the job has, on its way there, posted
// a child that matches a pattern of the wait but is not among its items. This run then differs from the run that began the wait,
// and would take an old child's result for that of the new one. Children that an attempt posted after it got the wait's answer do
// not count, because a job that waits in a for loop posts those.
func (x *Txn) HasNewChildFor(w *boardpb.JobWait, generation uint64) (found bool) {
	for _, pattern := range w.Patterns {
		x.eachChild(w.Key, pattern, func(mark *boardpb.Awaited) bool {
			// The child was posted by this attempt, which has only now reached the wait, or by one that has not got the answer.
			cameBeforeWait := mark.Generation == generation || mark.Generation > w.AnsweredGeneration
			if cameBeforeWait && x.Awaited(w.Key, w.Name, mark.Item) == nil {
				found = true
			}
			return !found
		})
	}
	return found
}

// SupersededChild finds out whether a job's wait for a pattern would mix the children of two runs. That happens if the job no longer
// posts one matching child, and a later run has posted another. It returns the child that is no longer posted, or "" if nothing
// would be mixed.
func (x *Txn) SupersededChild(job *boardpb.Lease, pattern string) string {
	var oldest *boardpb.Awaited // of the children that the job has left out without a reason that the board knows
	var newestGeneration uint64
	steps := stepGenerations{}
	x.eachChild(job.Key, pattern, func(mark *boardpb.Awaited) bool {
		newestGeneration = max(newestGeneration, lastPostedBy(mark))
		isLeftOut := lastPostedBy(mark) < job.Generation && !steps.skips(x, mark)
		isOlder := oldest == nil || lastPostedBy(mark) < lastPostedBy(oldest)
		if isLeftOut && isOlder && !x.hasFinishedWaitFor(mark) {
			oldest = mark
		}
		return true
	})
	if oldest == nil || lastPostedBy(oldest) >= newestGeneration {
		return ""
	}
	return strings.Clone(oldest.Item)
}

// stepGenerations caches, by the name of a job's step, the generation of the attempt that stored the step, or 0. It saves a read
// for each of a step's many children.
type stepGenerations map[string]uint64

// skips tells whether later runs do not post a child again, because they skip the stored step that posted it.
func (s stepGenerations) skips(x *Txn, mark *boardpb.Awaited) bool {
	// The job has its own way to skip this post in later runs.
	if mark.Step == leaseinfo.OwnCheckpoint {
		return true
	}
	stored, isKnown := s[mark.Step]
	if !isKnown {
		x.s.budget.Spend(limits.ReadWork)
		step, _ := lookup(x, jobStepTable, jobStepID(mark.Key, mark.Step))
		stored = step.GetGeneration()
		s[mark.Step] = stored
	}
	// If a later attempt stored the step, then the step ran again without posting this child, so skipping does not explain that.
	return stored > 0 && stored <= lastPostedBy(mark)
}

// anyFinishedWait tells whether one of a job's waits for an item is over and passes a test.
func (x *Txn) anyFinishedWait(job, item string, test func(*boardpb.JobWait) bool) (found bool) {
	eachPair(&x.b.suspend.waits.pairs, item+"\x00"+job+"\x00", func(_, id string) bool {
		x.s.budget.Spend(limits.ReadWork)
		w, _ := lookup(x, jobWaitTable, id)
		found = w.GetState() == waitOver && test(w)
		return !found
	})
	return found
}

// hasFinishedWaitFor tells whether a wait for a child is over. SupersededChild can then ignore the child, because a run that
// differs is refused when it reaches that wait (see HasNewChildFor).
func (x *Txn) hasFinishedWaitFor(mark *boardpb.Awaited) bool {
	return x.anyFinishedWait(mark.Key, mark.Item, func(*boardpb.JobWait) bool { return true })
}

// HasSeenEndOf tells whether a wait has told the running attempt of a job how an item ended.
func (x *Txn) HasSeenEndOf(job *boardpb.Lease, item string) bool {
	return x.anyFinishedWait(job.Key, item, func(w *boardpb.JobWait) bool {
		status := x.Awaited(w.Key, w.Name, item).GetStatus()
		hadEnded := status != awaitedPending && status != boardpb.Awaited_STATUS_MISSING // a job may post what it has found missing
		return hadEnded && w.AnsweredGeneration == job.Generation
	})
}

// FirstChild returns the first key with a prefix that passes a test and is the child of some job, or "". It looks at up to limit
// keys, and does not see the keys that this Txn has staged.
func (x *Txn) FirstChild(prefix string, limit int, test func(key string) bool) (child string, scanned int) {
	x.LeaseKeys(prefix, func(key string) bool {
		if scanned == limit || !strings.HasPrefix(key, prefix) {
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		scanned++
		if test(key) && x.Lease(key).GetChildOf() != 0 {
			child = strings.Clone(key)
		}
		return child == ""
	})
	return child, scanned
}
