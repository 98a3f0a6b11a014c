package state

import (
	"cmp"
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A work batch is a list of operations, such as completions and claims. Each is a WorkStep, and is called a step in this file.
// The steps may share a Txn. Each runs the usual rules and takes a rev of its own, but the commit then takes all their
// items through one stage at a time, whose code stays in the processor's cache.
//
// Sharing must change no answer and no record. But a commit updates indexes and sets off further work, and a step sees none of
// that from the earlier steps of its Txn. So steps share only while none of that matters. This file lists the conditions.

// stepBytes is an upper bound on the bytes that a step adds to a board, apart from its result.
const stepBytes = 16 << 10

// earlierSteps is what the steps before the running one have staged.
type earlierSteps struct{ count, events, leases int }

// leasesOfStep are the leases that the running step, or the Txn's only command, has staged.
func (x *Txn) leasesOfStep() []stagedChange[*boardpb.Lease] {
	return leaseTable.staged(x).list[x.earlier.leases:]
}

// MayShare tells whether a step that is about to run may share this Txn with others. loop is the session of its batch.
func (x *Txn) MayShare(step *boardpb.WorkStep, loop string) bool {
	o := step.GetComplete()
	session := x.Loop(cmp.Or(step.Loop, loop))
	switch {
	// This is checked only for the first step, while nothing is staged.
	case x.changed == 0 && !x.commitHasNoSideEffects():
		return false
	case x.mayFire(step):
		return false
	// Untold lists the leases that the session has lost, which the step's answer must report.
	case session.GetState() != boardpb.LoopState_LOOP_STATE_ACTIVE, len(session.Untold) > 0:
		return false
	// Only a commit counts the memory of what was staged, so there must be room for the earlier steps, this one and one more.
	case !x.HasRoom(uint64(len(o.GetResult()) + (x.earlier.count+2)*stepBytes)):
		return false
	// The step is no completion, so it may share only if it is a claim. On a board with budgets, a claim that adds an item to a
	// job's batch may not, because it looks at the committed leases of its session.
	case o == nil:
		return step.GetClaimNext() != nil && (!step.Joins || x.b.budgets == 0)
	}
	return x.isPlainCompletion(o) && !x.othersWaitFor(o.Key)
}

// isPlainCompletion tells whether a completion does no more than end a held item and store its result.
// Each case is a reason why it may do more.
func (x *Txn) isPlainCompletion(o *boardpb.Complete) bool {
	l, k := x.Lease(o.Key), x.Key(o.Key)
	switch {
	case !isHeld(l), l.Generation != o.Generation: // the caller does not hold the item
	case leaseTable.staged(x).lookup(o.Key) != nil: // an earlier step has changed the item
	case hasLineage(l): // the item comes from other records, and the rules for that read indexes that only a commit updates
	case !k.Live(), len(k.versions) >= x.b.maxHistory(): // the key is deleted, or the result may push a version out of its history
	case len(o.Cites)+len(o.Attachments) > 0: // only a commit indexes citations and files
	case o.ResultsKey != "" && x.Key(o.ResultsKey) != nil: // the result goes to another key that has a history
	case x.ItemReview(o.Key) != nil: // the item may be under review, so that the result is only offered
	default:
		return true
	}
	return false
}

// othersWaitFor tells whether the completion of an item may serve a waiting claim, or unblock another item.
func (x *Txn) othersWaitFor(key string) bool {
	return x.AwaitedByName(key) || x.anyAwaited(x.b.rulesOf(key)) || x.mayUnblock(key, 1)
}

// mayUnblock tells whether ending an item may make another ready. ending is how many items end together, this one included.
// The answer holds only if the board has no follow-ups, which are work that earlier commits have left over.
//
// A step that unblocks an item needs its own commit. Otherwise a trigger that watches for stalls would miss that its pattern had
// no work until then.
func (x *Txn) mayUnblock(key string, ending int) bool {
	if x.b.isAwaited(key) {
		return true
	}
	if x.Lease(key).GetDependents() > 0 { // some item needs this one by name
		return true
	}
	// Items may also wait (with --after) for a pattern whose last pending items end now.
	return x.b.after.followed > 0 &&
		slices.ContainsFunc(x.groupsMatching(key), func(g *afterGroup) bool { return g.followers > 0 && g.now().pending <= ending })
}

// commitHasNoSideEffects tells whether a commit would only store what was staged. Otherwise the board has work that
// goes on with each commit, or something on it looks at the events of each one. Each case is such a reason.
func (x *Txn) commitHasNoSideEffects() bool {
	b := x.b
	switch {
	case stepsCommitSingly(x):
	case x.AnyDue(), x.Unsettled(): // a deadline has passed, or a follow-up has work left
	case !b.retentionPutOff && b.schema.Retains(): // retention runs after each commit
	case !b.rules.empty() && x.T() < x.s.cluster.GraceUntilMs: // during the grace after an election, a grant can make the deadline of a rate due
	case b.firingBytes > 0: // triggers owe items
	case b.wanted.news.Len()+b.wanted.uneven > 0: // somebody waits for news, for several keys, or for a takeover
	case b.lineage.ancestry.unused.Len() > 0, b.tombs.Len() > b.maxTombstones(), b.lineage.runs.unused.Len() > maxUnusedRuns: // each commit drops some of these
	default:
		return true
	}
	return false
}

// mayFire tells whether a step may make a trigger post an item.
func (x *Txn) mayFire(step *boardpb.WorkStep) bool {
	const onWrite = boardpb.TriggerEvent_TRIGGER_EVENT_WRITE
	if !x.HasTriggers() || step.GetClaimNext() != nil {
		return false
	}
	o := step.GetComplete()
	return o == nil || len(x.TriggersOn(onDone, o.Key))+len(x.TriggersOn(onWrite, cmp.Or(o.ResultsKey, o.Key))) > 0
}

// anyAwaited tells whether a claim may be waiting for room under one of the rules.
func (x *Txn) anyAwaited(rules []*ruleIndex) bool {
	return waitTable.on(x.b).len() > 0 && slices.ContainsFunc(rules, func(r *ruleIndex) bool { return x.awaited(r.pattern) })
}

// NextStep ends the running step without a commit, and tells whether it could. That step must have done no more than
// complete one item and grant another, and both steps must have passed MayShare.
func (x *Txn) NextStep() bool {
	changes := x.leasesOfStep()
	if x.stepNeedsCommit(changes) {
		return false
	}
	// A granted item leaves the queues now, so that the next step cannot claim it too. b.taken lets discardSteps undo that.
	for _, ch := range changes {
		if isHeld(ch.v) {
			ready := x.LeaseBefore(ch.key)
			x.b.taken = append(x.b.taken, ready)
			x.b.followQueues(ready, -1)
		}
	}
	x.head.rev = x.PendingRev()
	x.earlier = earlierSteps{count: x.earlier.count + 1, events: len(x.events), leases: x.earlier.leases + len(changes)}
	return true
}

// stepNeedsCommit tells whether the running step, which has staged these leases, has done something that the next step
// could see only after a commit.
func (x *Txn) stepNeedsCommit(changes []stagedChange[*boardpb.Lease]) bool {
	usualTables := tableSet(1<<entryTable.position | 1<<leaseTable.position | 1<<loopTable.position | 1<<windowTable.position |
		1<<usageTable.position | 1<<logTable.position | 1<<ruleTable.position)
	switch {
	case x.changed&^usualTables != 0:
		return true
	case len(x.turns)+len(x.cited) > 0: // it has moved a group under a fair rule, or has cited something
		return true
	case x.anyAwaited(x.rules), len(x.FinishedRules()) > 0: // a waiting claim may get room, or a queue has finished
		return true
	}
	return slices.ContainsFunc(changes, func(ch stagedChange[*boardpb.Lease]) bool {
		isGrantOrCompletion := isHeld(ch.v) || isDone(ch.v)
		return !isGrantOrCompletion || hasLineage(ch.v)
	})
}

// followQueues puts a ready item into its queues, or with sign -1 takes it out, and leaves all counts to the commit.
func (b *board) followQueues(l *boardpb.Lease, sign int) {
	in := b.sectionOf(l.Key, leaseinfo.Audience(l))
	b.queueOf(b.space(l.Key)).follow(in, l, sign)
	b.patterns.byPattern.matching(l.Key, func(q *patternQueue) { q.ready.follow(in, l, sign) })
}

// discardSteps puts the items that the earlier steps have granted back into their queues.
func (x *Txn) discardSteps() {
	for _, l := range x.b.taken {
		l.Key = x.b.keptKey(l.Key)
		x.b.followQueues(l, +1)
	}
	x.b.taken, x.earlier = x.b.taken[:0], earlierSteps{}
}

// needsPromptRetention tells whether retention, which removes old done items, must run after each of these steps. If a step fires
// a trigger, the new item may need the room. If a step unblocks an item that comes after others, the grant of that item must say
// how many of its inputs are gone.
func (x *Txn) needsPromptRetention(steps []*boardpb.WorkStep) bool {
	followed := x.b.after.followed > 0
	if !followed && !x.HasTriggers() {
		return false
	}
	return x.AnyDue() || x.Unsettled() || slices.ContainsFunc(steps, func(step *boardpb.WorkStep) bool {
		key := cmp.Or(step.GetComplete().GetKey(), step.GetFail().GetKey(), step.GetRelease().GetKey())
		if x.mayFire(step) {
			return true
		}
		return followed && CheckKey(key) == "" && x.mayUnblock(key, len(steps))
	})
}

// PutOffRetention calls run, which runs some steps of a batch. Each completion may push an older done item over the limit of
// retention. Those items are removed only after the last step, so that one commit removes them all. A board that may need their
// room still removes them after each step.
func (s *State) PutOffRetention(name string, steps []*boardpb.WorkStep, run func()) {
	b := s.boards[name]
	mayPutOff := b.schema.Retains() && !retentionFollowsEachStep(s) && b.firingBytes == 0 // the items that triggers owe may need the room
	if mayPutOff && !s.RetentionDue(name) {
		need := 0
		for _, step := range steps {
			need += stepBytes + len(step.GetComplete().GetResult())
			for _, saved := range step.GetStoreSteps().GetSteps() {
				need += stepBytes + len(saved.GetValue())
			}
		}
		x := s.BeginTxn(name, nil)
		b.retentionPutOff = !x.needsPromptRetention(steps) && x.HasRoom(uint64(need))
		defer func() {
			b.retentionPutOff = false
			s.followRetention(b)
		}()
	}
	run()
}
