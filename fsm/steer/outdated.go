package steer

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Retrying a done item "sends back" its result. Another item, called its user here, is outdated if it is done or held and
// began with that result. This file finds such items, and counts, redoes or cancels them. Being outdated follows from the
// records of the two items. So a retry can find outdated items at any later time, and a repeated retry finds nothing left to do.
//
// A retry runs in steps. Each step does as much as fits into one commit, and gets a new retrier.

// source is an item whose users are being searched for, with the state of that search.
type source struct {
	item       *boardpb.Lease
	goesBack   bool            // this command sends its present result back
	walks      []state.Waiters // iterators over the possible users; only the first may be partly used, and finished ones are dropped
	hasSkipped bool            // walks[0] has skipped an item that another source may make outdated
	jobsFrom   string          // where the search for the jobs that have waited for it goes on, once the walks are over
}

// sourceOf begins the search for the users of l. An item of generation 0 was never claimed, so only a wait can have used it.
func (r retrier) sourceOf(l *boardpb.Lease, goesBack bool) source {
	if l.Generation == 0 {
		return source{item: l, goesBack: goesBack && !retryLeavesParents(r.x)}
	}
	return source{item: l, goesBack: goesBack, walks: r.x.WaitersOf(l)}
}

// nextOutdated returns another item that a source makes outdated, or nil. It returns each item at most once in a step of the retry.
func (r retrier) nextOutdated(s *source) *boardpb.Lease {
	for ; len(s.walks) > 0; s.walks, s.hasSkipped = s.walks[1:], false {
		walk := &s.walks[0]
		if r.exhausted[*walk] {
			continue
		}
		for key := walk.Next(); key != ""; key = walk.Next() {
			r.descended++
			if r.found[key] {
				continue
			}
			switch user := r.x.Lease(key); {
			case walk.Link == lineage.Trigger:
				if r.isStale(user, s) {
					r.found[key] = true
					return user
				}
				s.hasSkipped = true
			// The board has parked the item for an invalidated input, which this one may have been.
			case user.Lineage.GetLacksInput() && r.dependents && r.mends(s):
				r.found[key] = true
				return user
			// Somebody has accepted the item since the result was sent back.
			case !s.goesBack && user.Lineage.GetAcceptedRev() > s.item.Retried.GetRev() && lineage.StandingOf(user) == lineage.Good:
				s.hasSkipped = true
			case r.dependents && s.goesBack && r.hasBegunWith(user, s.item):
				r.found[key] = true
				return user
			// The item is neither running nor done, so it has not used the result.
			case user.Status() != done && user.Status() != held:
			case attempts.Outdates(s.item, user, s.goesBack, walk.IsAfter):
				r.found[key] = true
				return user
			default:
				s.hasSkipped = true
			}
		}
		// Other sources may share this walk. They need not repeat it, unless it has skipped an item.
		r.exhausted[walk.Rewound()] = !s.hasSkipped
	}
	return nil
}

// hasBegunWith tells whether a queued job has waited or posted children since it got an item as its input. It will start afresh
// when that item is redone.
func (r retrier) hasBegunWith(l, input *boardpb.Lease) bool {
	job := r.x.JobWait(l.Key, "")
	hasBegun := job != nil && !job.Retired && l.State == boardpb.LeaseState_LEASE_STATE_FREE
	return hasBegun && !retryLeavesParents(r.x) && r.x.StartedFrom(l, input)
}

// mends tells whether a source is going to run again. A dry run leaves an invalidated one as it is.
func (r retrier) mends(s *source) bool {
	return s.item.Pending() || r.items.DryRun && s.goesBack && lineage.StandingOf(s.item) == lineage.Invalidated
}

// nextUser is nextOutdated, followed by the jobs that have waited for the source.
func (r retrier) nextUser(s *source) *boardpb.Lease {
	if user := r.nextOutdated(s); user != nil {
		return user
	}
	for {
		job, next, visited := r.x.NextJobUsing(s.item, s.goesBack, s.jobsFrom)
		s.jobsFrom = cmp.Or(next, s.jobsFrom)
		r.descended += visited
		if job == nil {
			return nil
		}
		if !r.found[job.Key] && !job.Cancelled && job.Key != r.ownItem {
			r.found[job.Key] = true
			return job
		}
	}
}

// mayRedo tells whether the caller may redo a user. A job may also take back the jobs that it works for, or a review by a child
// would end only under an administrator's token.
func (r retrier) mayRedo(user *boardpb.Lease) bool {
	return (r.mayChange(user) || r.worksFor(user)) && r.inScope(user)
}

// worksFor tells whether the caller runs the job of a descendant of an item. This retry may have stopped that job already.
func (r retrier) worksFor(l *boardpb.Lease) bool {
	own := r.x.Lease(r.ownItem)
	if !own.Pending() || retryLeavesParents(r.x) {
		return false
	}
	runner := own.Owner
	if own.Status() != held && len(own.Previous) > 0 && own.Previous[0].Stopped {
		runner = own.Previous[0].Owner
	}
	return runner == board.Caller(r.x) && r.x.DescendsFrom(own, l)
}

// isStale tells whether a trigger has posted the item user for a result of the source that was or is being sent back. It leaves
// out the item whose job runs this retry, so that a reviewer who sends a result back may still finish its own item.
func (r retrier) isStale(user *boardpb.Lease, s *source) bool {
	wentBack := lineage.Source{Link: lineage.Trigger}.Includes(user, s.item) && (s.goesBack || s.item.Status() != done)
	hasOldInput := wentBack || r.x.IsOutdatedCause(s.item, user.Lineage)
	return hasOldInput && !user.Cancelled && user.Key != r.ownItem
}

// withdraw cancels l, which a trigger has posted for an outdated result of the item cause. Running l again would not help,
// because its input is a copy of that result. If l is done, its own result is sent back first.
func (r retrier) withdraw(l *boardpb.Lease, cause string) {
	r.count(l, boardpb.ListedItem_EFFECT_WITHDRAWN)
	if l.Status() == held {
		r.tally.Held++
	}
	if r.items.DryRun {
		return
	}
	r.changes += 2 * weight(len(l.Needs)+len(l.After))
	if l.Status() == done {
		board.Requeue(r.x, l, "")
	}
	board.CancelItem(r.x, r.x.Lease(l.Key), "it was posted for a result of "+cause+" that was sent back")
}

// mayWithdrawOwed is mayChange and inScope for an item that a trigger has yet to post.
func (r retrier) mayWithdrawOwed(t *boardpb.Trigger) bool {
	return (r.isAdmin || t.Author == board.Caller(r.x)) && board.ReachesTrigger(r.x, t)
}

// countOutdated counts the users of l's result, which is about to be sent back. It leaves out those that this retry runs again
// anyway.
func (r retrier) countOutdated(l *boardpb.Lease) {
	const goesBack = true
	s := r.sourceOf(l, goesBack)
	for user := r.nextOutdated(&s); user != nil; user = r.nextOutdated(&s) {
		// A triggered item cannot be redone and holds nothing up, so name what was made from it.
		if user.Lineage.GetCauseItem() == l.Key && !retryLeavesParents(r.x) {
			r.countOutdated(user)
			continue
		}
		if r.selects(user) && r.mayChange(user) || r.countedEarlier(user) {
			continue
		}
		r.nameOutdated(user)
	}
}

// countOutdatedJobs counts the jobs that have waited for l and got a result that was sent back, or is about to be if goesBack is
// true.
func (r retrier) countOutdatedJobs(l *boardpb.Lease, goesBack bool) {
	if r.dependents && !retryLeavesParents(r.x) { // they are redone
		return
	}
	visited := r.x.JobsWithOldResult(l, goesBack, waitsPerStep-r.waitsVisited, func(job *boardpb.Lease) {
		// A running job that also has l as a prerequisite is redone with the other dependents, so it does not stay outdated.
		isStoppedForNeed := r.dependents && job.Status() == held && slices.Contains(job.Needs, l.Key)
		if isStoppedForNeed || job.Key == r.ownItem {
			return
		}
		if !r.counted[job.Key] && !r.countedEarlier(job) {
			r.nameOutdated(job)
		}
		r.counted[job.Key] = true
	})
	r.waitsVisited += visited
	r.scanned += visited
}

// waitsPerStep bounds the search for such jobs, so that it fits into one log entry. The search only feeds a notice, so it
// may miss some.
const waitsPerStep = 2 * state.SteerScan

// nameOutdated counts an item as outdated, once. The answer also lists its key, if the caller's scope includes it.
func (r retrier) nameOutdated(user *boardpb.Lease) {
	if r.counted[user.Key] {
		return
	}
	r.counted[user.Key] = true
	r.tally.Outdated++
	if r.inScope(user) {
		r.tally.OutdatedKeys = firstKeys(append(r.tally.OutdatedKeys, strings.Clone(user.Key)))
		r.list(user, boardpb.ListedItem_EFFECT_OUTDATED)
	}
}

// firstKeys returns the keys that sort first. A dry run meets the items in another order, and sorting makes it list the same
// ones.
func firstKeys(keys []string) []string {
	slices.Sort(keys)
	return keys[:min(len(keys), limits.MaxOutdatedKeys)]
}

// countedEarlier tells whether an earlier step has counted an item as outdated already, because it sent back another
// result that the item has used.
func (r retrier) countedEarlier(user *boardpb.Lease) bool {
	if r.items.UpToRev == 0 { // this is the first step
		return false
	}
	// A result reaches its user in one of three ways: in the answer of a wait, through Needs, or through After.
	hasAnswer, visited := r.x.HasAnswerFrom(user.Key, waitsPerStep-r.waitsVisited, r.sentBackEarlier)
	r.waitsVisited += visited
	if hasAnswer {
		return true
	}
	for _, key := range user.Needs {
		const isAfter = false
		if r.outdatedEarlier(user, key, isAfter) {
			return true
		}
	}
	for _, entry := range user.After {
		if r.outdatedEarlierByAfter(user, entry) {
			return true
		}
	}
	return false
}

// sentBackEarlier tells whether an earlier step has sent back the result of the item with this key.
func (r retrier) sentBackEarlier(key string) bool {
	r.descended++
	l := r.x.LeaseBefore(key)
	if r.items.DryRun { // nothing was changed, so ask whether an earlier step would have retried it
		wasPassed := key < r.items.From && r.selects(l)
		return wasPassed && l.Status() == done && r.mayChange(l)
	}
	retriedSinceStart := l.GetRetried().GetRev() > r.upToRev
	if !retriedSinceStart {
		return false
	}
	// Somebody has retried the item since this command began. If the command has a list of keys, that may have been an earlier part
	// of the list. If it has a pattern, it can have retried only an item that the pattern matches, and only in an earlier step.
	return len(r.items.Keys) > 0 || r.items.From != "" && r.names(key)
}

// outdatedEarlier tells whether an earlier step has made user outdated by sending back the item with this key. isAfter says
// that user names that item in After, and not in Needs.
func (r retrier) outdatedEarlier(user *boardpb.Lease, key string, isAfter bool) bool {
	const goesBack = true
	return r.sentBackEarlier(key) && attempts.Outdates(r.x.LeaseBefore(key), user, goesBack, isAfter)
}

// outdatedEarlierByAfter is outdatedEarlier for an entry of user.After, which is a key or a pattern.
func (r retrier) outdatedEarlierByAfter(user *boardpb.Lease, entry string) bool {
	const isAfter = true
	p, _ := state.ParsePattern(entry)
	if p.Literal() {
		return r.outdatedEarlier(user, entry, isAfter)
	}
	// For each pattern, r.witness remembers one item that an earlier step has sent back, or "" if a search found none.
	witness, searched := r.witness[entry]
	if searched && witness == "" {
		return false
	}
	if searched && r.outdatedEarlier(user, witness, isAfter) {
		return true
	}
	witness = r.findWitness(user, p)
	r.witness[entry] = witness
	return witness != ""
}

// findWitness returns the first item of a pattern in user.After for which outdatedEarlier is true, or "".
func (r retrier) findWitness(user *boardpb.Lease, p state.Pattern) (witness string) {
	const isAfter = true
	r.x.ItemKeys(p.Prefix(), func(key string, status boardpb.ItemStatus) bool {
		// An item that was sent back is no longer done, except in a dry run, which changes nothing.
		statusFits := (status == done) == r.items.DryRun
		if statusFits && p.Match(key) && r.outdatedEarlier(user, key, isAfter) {
			witness = key
			return false
		}
		return strings.HasPrefix(key, p.Prefix())
	})
	return witness
}

// sourceOfUser begins the search for the users of an item that is to be redone, which sends its own result back too. If the item
// cannot run again, its users would only be stuck behind it, and so stay as they are.
func (r retrier) sourceOfUser(l *boardpb.Lease) source {
	const goesBack = true
	if r.x.HasLostSteps(l.Key) {
		return source{item: l}
	}
	return r.sourceOf(l, goesBack)
}

// redoOutdated redoes the users of root, and their users in turn. It takes the farthest first, so that the next step can still
// reach the rest from root.
func (r retrier) redoOutdated(root source) (finished bool) {
	// These go into the tally only when the search finishes. Otherwise the next step would count the same items again.
	var forbidden, skipped uint64
	for path := []source{root}; !r.full(); {
		top := &path[len(path)-1]
		user := r.nextUser(top)
		if user == nil {
			r.tally.Withdrawn += r.x.WithdrawOwed(top.item, top.goesBack, r.items.DryRun, r.mayWithdrawOwed)
		}
		switch {
		// The root has no users left, so the search is over.
		case user == nil && len(path) == 1:
			r.tally.Forbidden += forbidden
			r.tally.Skipped += skipped
			return true
		// The item on top of the path has no users left, so redo that item itself.
		case user == nil:
			path = path[:len(path)-1]
			if !r.redoOne(top.item, path[len(path)-1].item) && !r.selects(top.item) {
				skipped++
			}
		case r.mayRedo(user):
			// A dry run must finish in this step from here on. In several steps, it would count shared dependents more than once.
			r.unbounded = r.items.DryRun
			path = append(path, r.sourceOfUser(user))
		case !r.selects(user): // a selected item is counted when the step reaches its key
			forbidden++
		}
	}
	return false
}

// redoOne queues l again, because it has used a result of the item used. If a trigger has posted l for that result, it cancels l
// instead. It returns false if l cannot run again.
func (r retrier) redoOne(l, used *boardpb.Lease) bool {
	const goesBack = true
	selected, cause := r.selects(l), used.Key
	note := "it used a result of " + cause + " that was sent back"
	l = r.x.Lease(l.Key) // this step may have changed the record since it found the item
	if l.Lineage.GetCauseItem() == cause {
		r.countOutdatedJobs(l, goesBack)
		r.withdraw(l, cause)
		return true
	}
	if r.checkRedo(l) != nil {
		return false
	}
	r.countOutdatedJobs(l, goesBack)
	switch {
	case !selected:
		r.count(l, boardpb.ListedItem_EFFECT_DEPENDENT)
	case !r.items.DryRun: // a dry run counts the item when the step reaches its key
		r.tally.Changed++
		note = cmp.Or(r.note, note)
	}
	if l.Status() == held {
		r.tally.Held++
	}
	if !r.items.DryRun {
		r.changes += weight(len(l.Needs) + len(l.After))
		r.x.KeepAnswers(r.ownItem, l.Key)
		if r.hasBegunWith(l, used) { // its children would otherwise run, and be paid for, until the job starts afresh
			r.x.StartAfresh(l)
		}
		r.x.OutdateAnswersWith(l.Key, used)
		r.redo(l, note)
	}
	return true
}
