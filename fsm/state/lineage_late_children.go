package state

import (
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A follower starts once no item of its pattern is unfinished, which may be while a job is between two posts. The board cannot
// know that more are to come, and to wait for the job could mean to wait for ever. So the follower becomes outdated when the job
// adds to the children that it began with. A follow-up of the kind earlyLeft sets those marks.

const earlyLeft = boardpb.FollowUp_KIND_EARLY

// maxUsersOfSum bounds the search for something that a job has waited for, among the items that were made from a follower's result.
const maxUsersOfSum = 1000

// triggersBehind lists the prefixes of the triggers that the completion of an item leads to, directly or not.
func (x *Txn) triggersBehind(key string) (prefixes []string) {
	next := x.TriggersOn(onDone, key)
	if len(next) == 0 {
		return nil
	}
	for later := slices.Clone(x.b.triggers.awaited); len(next) > 0; {
		reached := next
		next = nil
		for _, t := range reached {
			prefixes = append(prefixes, t.Post)
			x.s.budget.Spend(limits.KeyWork * len(later))
			later = slices.DeleteFunc(later, func(other *boardpb.Trigger) bool {
				on, _ := ParsePattern(other.On)
				follows := other.Event == onDone && postsInto(t.Post, on)
				if follows {
					next = append(next, other)
				}
				return follows
			})
		}
	}
	return prefixes
}

// followedPatterns lists the patterns of pending and done followers that cover an item, or that triggers with some prefixes post into.
func (x *Txn) followedPatterns(l *boardpb.Lease, prefixes []string) (entries []string) {
	add := func(entry string) { entries = append(entries, strings.Clone(entry)) }
	for _, index := range [...]*stringSet{&x.b.followers.pairs, &x.b.doneFollowers.pairs} {
		if index.Len() == 0 {
			continue
		}
		x.s.budget.Spend(limits.ReadWork * patternsCovering(index, l, add))
		for _, prefix := range prefixes {
			x.patternsPostedInto(index, prefix, add)
		}
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// outdateEarlyFollowers runs when a job has posted a child. Its earlier children are those from before a place in the order of posting.
func (x *Txn) outdateEarlyFollowers(job, child *boardpb.Lease, before uint64) {
	if len(x.b.lineage.held)+x.b.doneFollowers.pairs.Len() == 0 || !child.GetPosted() || !x.HasChildren(job) {
		return
	}
	if x.s.budget.Spent() && !x.settling {
		x.putFollowUp(&boardpb.FollowUp{Kind: earlyLeft, Key: child.Key, CauseItem: strings.Clone(job.Key), PostedPos: before})
		return
	}
	for _, entry := range x.followedPatterns(child, x.triggersBehind(child.Key)) {
		hasBegun := x.b.lineage.held[entry] > 0 || x.b.doneFollowers.has(entry)
		if !hasBegun || slices.Contains(x.addedTo, entry) {
			continue
		}
		x.addedTo = append(x.addedTo, entry)
		// No follower can have begun since an unfinished sibling was posted.
		if last := x.lastChildFeeding(job, child, entry, before); last != nil && !last.Pending() {
			x.putFollowUp(&boardpb.FollowUp{Kind: earlyLeft, Key: entry, CauseItem: strings.Clone(job.Key), PostedPos: last.PostedPos,
				Made: &boardpb.Previous{EndedTMs: last.EndedTMs, EndedWallMs: last.EndedWallMs}})
		}
	}
}

// lastChildFeeding returns the newest of those earlier children that is in a pattern or feeds it, or nil. It leaves out the child
// that is being posted.
func (x *Txn) lastChildFeeding(job, posted *boardpb.Lease, entry string, before uint64) (last *boardpb.Lease) {
	p, _ := ParsePattern(entry)
	patterns := append(feederPatterns(slices.Clone(x.b.triggers.awaited), []Pattern{p}), p)
	prefix := childrenEntries(leaseinfo.ParentSum(job.Key))
	x.b.families().Descend(entryByParent(linkTo(job), before-1), func(at, key string) bool {
		x.s.budget.Spend(limits.KeyWork * len(patterns))
		if !strings.HasPrefix(at, prefix) {
			return false
		}
		if key != posted.Key && slices.ContainsFunc(patterns, func(p Pattern) bool { return p.Match(key) }) {
			last = x.Lease(key)
		}
		return last == nil
	})
	if last == nil || !IsParent(job, last) {
		return nil
	}
	return last
}

// advanceEarly marks the followers of the pattern f.Key that began after the child had ended which f.Made and f.PostedPos describe.
func (x *Txn) advanceEarly(f *boardpb.FollowUp) {
	job := x.Lease(f.CauseItem)
	if !job.GetPosted() {
		x.endFollowUp(f)
		return
	}
	if isForChild := f.Made == nil; isForChild { // its post had no time to look
		x.endFollowUp(f)
		x.outdateEarlyFollowers(job, x.Lease(f.Key), f.PostedPos)
		return
	}
	visit := func(key string) {
		follower := x.Lease(key)
		beganEarly := hasRun(follower) && lineage.OutdatedBy(follower) == "" && !leaseinfo.SinceGrant(follower, f.Made.GetEndedWallMs(), f.Made.GetEndedTMs())
		if !beganEarly || x.isMeantToBeEarly(follower, job, f.PostedPos) {
			return
		}
		x.markOutdated(follower, f.Key, withdrawal{})
		follower = x.CloneLease(x.Lease(key))
		lineage.Change(follower, func(v *boardpb.Lineage) { v.BeganEarly = true })
		x.PutLease(follower)
	}
	x.advancePasses(f, f.Key, []userPass{{&x.b.followers.pairs, visit}, {&x.b.doneFollowers.pairs, visit}})
}

// isMeantToBeEarly tells whether a follower is for the children that a job had posted so far, the last of them at lastPos.
func (x *Txn) isMeantToBeEarly(follower, job *boardpb.Lease, lastPos uint64) bool {
	if takesGaps(follower) || x.DescendsFrom(job, follower) {
		return true
	}
	sumsUpRound := follower.PostedPos > lastPos && x.DescendsFrom(follower, job)
	return sumsUpRound || x.hasWaitedForResultOf(job, follower)
}

// hasWaitedForResultOf tells whether a job has waited for an item, or for one that was made from it.
func (x *Txn) hasWaitedForResultOf(job, item *boardpb.Lease) (found bool) {
	seen := map[string]bool{item.Key: true}
	for todo := []*boardpb.Lease{item}; len(todo) > 0 && !found; todo = todo[1:] {
		x.eachAnswerWith(job.Key, todo[0].Key, func(*boardpb.JobWait, *boardpb.Awaited) { found = true })
		for _, users := range x.WaitersOf(todo[0]) {
			for key := users.Next(); key != "" && len(seen) < maxUsersOfSum; key = users.Next() {
				x.s.budget.Spend(limits.ChangeWork)
				if user := x.Lease(key); !seen[key] && isDone(user) {
					todo = append(todo, user)
				}
				seen[key] = true
			}
		}
	}
	return found
}
