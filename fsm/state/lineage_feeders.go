package state

import (
	"slices"
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A follower is an item that comes after a pattern. Triggers may still add items to that pattern, so it must wait for those too.
//
// A feeder of a pattern is an unfinished item whose completion makes triggers post an item of that pattern, directly or through
// other items. A follower waits for the feeders that existed when it was posted and that can run. It also waits for the items
// that triggers "owe": those whose event has happened, but which are not posted yet. A count of feeders could not tell which of
// them can run. So a follower records one feeder. When that feeder ends, or somebody changes what can run, a follow-up (stored
// work for later commits) looks for the next.

const onDone = boardpb.TriggerEvent_TRIGGER_EVENT_DONE

// postsInto tells whether a trigger can post an item of a pattern. The keys that it posts are its prefix and a number.
func postsInto(prefix string, p Pattern) bool {
	if !strings.HasPrefix(prefix, p.Prefix()) && !strings.HasPrefix(p.Prefix(), prefix) {
		return false
	}
	return strings.ContainsFunc("123456789", func(digit rune) bool {
		items, _ := ParsePattern(prefix + string(digit) + "*")
		return items.Overlaps(p)
	})
}

func postsIntoAny(prefix string, patterns []Pattern) bool {
	return slices.ContainsFunc(patterns, func(p Pattern) bool { return postsInto(prefix, p) })
}

// feederPatterns lists the patterns whose items feed the patterns in fed, directly or indirectly. It overwrites the slice
// triggers.
func feederPatterns(triggers []*boardpb.Trigger, fed []Pattern) []Pattern {
	// all grows during the loop, so that the feeders of feeders are found too. A trigger leaves the list once it has matched.
	all := slices.Clone(fed)
	for i := 0; i < len(all); i++ {
		triggers = slices.DeleteFunc(triggers, func(t *boardpb.Trigger) bool {
			feeds := t.Event == onDone && postsInto(t.Post, all[i])
			if feeds && !slices.ContainsFunc(all[len(fed):], func(p Pattern) bool { return p.text == t.On }) {
				on, _ := ParsePattern(t.On)
				all = append(all, on)
			}
			return feeds
		})
	}
	return all[len(fed):]
}

// FeederPatterns lists the patterns whose items feed the patterns in fed, directly or indirectly.
func (b *Board) FeederPatterns(fed ...Pattern) []Pattern {
	return feederPatterns(slices.Collect(b.Triggers), slices.DeleteFunc(slices.Clone(fed), Pattern.Literal))
}

// OwedItems is how many items of some patterns triggers have yet to post. A trigger that is still catching up on records from
// before it was added counts as owing one item.
func (b *Board) OwedItems(patterns ...Pattern) (n uint64) {
	patterns = slices.DeleteFunc(slices.Clone(patterns), Pattern.Literal) // a plain key refers to an existing item, so none is owed
	eachOwed(treesOf(b).owed, slices.Collect(b.Triggers), func(prefix string, items uint64) {
		if postsIntoAny(prefix, patterns) {
			n += items
		}
	})
	return n
}

// OwedItems is Board.OwedItems for the pattern of a claim. What this Txn staged does not show.
func (x *Txn) OwedItems(p Pattern) (n uint64) {
	eachOwed(&x.b.lineage.owed.byKey, x.b.triggers.awaited, func(prefix string, items uint64) {
		if !ignoresFeeders(x) && !p.Literal() && postsInto(prefix, p) {
			n += items
		}
	})
	return n
}

func eachOwed(owed *numberMap, triggers []*boardpb.Trigger, each func(prefix string, items uint64)) {
	if owed != nil {
		owed.Scan(func(prefix string, items uint64) bool { each(prefix, items); return true })
	}
	for _, t := range triggers {
		if t.CatchingUp {
			each(t.Post, 1)
		}
	}
}

// awaitedPrefixes lists the prefixes of the triggers that a follower may have to wait for. What this Txn staged does not show.
func (x *Txn) awaitedPrefixes() (prefixes []string) {
	eachOwed(&x.b.lineage.owed.byKey, x.b.triggers.awaited, func(prefix string, _ uint64) { prefixes = append(prefixes, prefix) })
	for _, t := range x.b.triggers.awaited {
		prefixes = append(prefixes, t.Post)
	}
	return prefixes
}

// followFeeders decides which followers must look for a feeder after a staged change of an item.
func (x *Txn) followFeeders(old, l *boardpb.Lease) {
	const blocked = boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	if len(l.After) == 0 && x.b.after.followed == 0 {
		return
	}
	edited := !slices.Equal(old.GetAfter(), l.After) || !sameNeeds(old, l, (*boardpb.Lease).GetNeeds)
	waits := func(l *boardpb.Lease) bool { return l.Status() == blocked || isHeld(l) }
	// The full search for a feeder is put off while a follower is blocked or held. It is due when that ends, unless an earlier
	// search has found that there is no feeder.
	searchIsDue := waits(old) && !waits(l) && !l.Lineage.GetNoFeeder()
	mustSeek := edited || searchIsDue || cameBack(old, l)
	if len(activeAfter(l)) > 0 && mustSeek && x.mayHaveFeeder(l) {
		x.seekFeeder(l.Key)
	}
	// The rest is about other followers: this change may let a stuck feeder run, or may stop one that could run.
	hasEnded := old.Pending() && !l.Pending()
	lostHolder := isHeld(old) && !isHeld(l)
	stopped := hasEnded || lostHolder
	existed := x.b.packedLease(l.Key) != nil
	waitsDifferently := existed && (edited || old.GetUnmatched() != l.Unmatched)
	endedWhileBlocked := stopped && old.Status() == blocked
	mayFreeFeeder := cameBack(old, l) || waitsDifferently || endedWhileBlocked
	mayStopFeeder := x.mayStopFeeder(l, edited, stopped)
	if !mayFreeFeeder && !mayStopFeeder {
		return
	}
	if x.mayHoldUpFeeders(l) || existed && x.mayHoldUpFeeders(old) {
		x.RecheckFeeders()
	}
}

// mayStopFeeder tells whether a change of an item may end a feeder that a follower has recorded, or keep it from running.
// edited says that the item's needs or after have changed, and stopped that it has ended or lost its holder.
func (x *Txn) mayStopFeeder(l *boardpb.Lease, edited, stopped bool) bool {
	switch {
	case x.b.lineage.feeders.pairs.Len() == 0:
		return false
	case edited && x.isFollowed(l):
		return true
	case !stopped:
		return false
	}
	blocksDependents := l.Dependents > 0 && l.State == boardpb.LeaseState_LEASE_STATE_PARKED
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_BLOCKED || blocksDependents || x.b.lineage.feeders.has(l.Key)
}

// IsFed tells whether l, which may be nil, comes after a pattern that a trigger may still post items into.
func (x *Txn) IsFed(l *boardpb.Lease) bool {
	if len(l.GetAfter()) == 0 || ignoresFeeders(x) {
		return false
	}
	patterns := widestPatterns(l.After)
	return slices.ContainsFunc(x.awaitedPrefixes(), func(prefix string) bool { return postsIntoAny(prefix, patterns) })
}

// mayHaveFeeder tells whether a trigger, or a job that replaces its children, may still add to the patterns of a follower.
func (x *Txn) mayHaveFeeder(l *boardpb.Lease) bool { return x.IsFed(l) || x.hasFeedingJob(l) }

// isFollowed tells whether l has a pending follower, not counting followers that this Txn has posted.
func (x *Txn) isFollowed(l *boardpb.Lease) bool {
	return slices.ContainsFunc(x.groupsMatching(l.Key), func(g *afterGroup) bool { return g.followers > 0 && Covers(g.pattern, l) })
}

// mayHoldUpFeeders tells whether an item, which may be nil, can be a feeder, or the reason why one is stuck.
func (x *Txn) mayHoldUpFeeders(l *boardpb.Lease) bool {
	switch {
	case l == nil:
		return false
	case l.Dependents > 0, len(x.TriggersOn(onDone, l.Key)) > 0: // a feeder may need l, or l may be a feeder
		return true
	}
	waitsForOthers := len(l.Needs)+len(l.After) > 0
	return waitsForOthers && x.isFollowed(l)
}

// RecheckFeeders makes the followers that come after the items of triggers look for a feeder again. The prefixes are those
// of triggers that this Txn has added, or has made owe items.
func (x *Txn) RecheckFeeders(prefixes ...string) {
	if ignoresFeeders(x) || x.b.after.followed == 0 {
		return
	}
	// Only the first call in a Txn also covers the triggers that were there before.
	if !x.rechecked {
		prefixes = append(prefixes, x.awaitedPrefixes()...)
		x.rechecked = true
	}
	for _, prefix := range prefixes {
		x.patternsPostedInto(&x.b.followers.pairs, prefix, x.recheckFeedersOf)
	}
}

// recheckFeedersOf makes the followers of an entry look for a feeder again.
func (x *Txn) recheckFeedersOf(entry string) {
	x.putFollowUp(&boardpb.FollowUp{Kind: followersLeft, Key: entry, Recheck: true, Matched: x.followUp(followersLeft, entry).GetMatched()})
}

// patternsPostedInto visits the heads of an index of followers that a trigger with this prefix can post into.
func (x *Txn) patternsPostedInto(followers *stringSet, prefix string, each func(entry string)) {
	visit := func(entry string) {
		x.s.budget.Spend(limits.ReadWork)
		if p, _ := ParsePattern(entry); !p.Literal() && postsInto(prefix, p) {
			each(entry)
		}
	}
	x.s.budget.Spend(limits.KeyWork * len(prefix))
	// A pattern that matches the trigger's keys either has its first star within the prefix or right behind it, or goes on
	// with a digit.
	for n := range len(prefix) + 1 {
		headsUnder(followers, prefix[:n]+"*", visit)
	}
	for _, digit := range "123456789" {
		headsUnder(followers, prefix+string(digit), visit)
	}
}

// recheckOwed runs when a firing is staged, which is the record of an event for which triggers owe items. It makes followers
// search again if an existing firing has changed, or if a trigger begins to owe items.
func (x *Txn) recheckOwed(f *boardpb.Firing) {
	if x.b.lineage.feeders.pairs.Len() > 0 && firingTable.on(x.b).record(keyOfFiring(f)) != nil {
		x.RecheckFeeders()
	}
	for _, t := range f.Triggers {
		if !ignoresFeeders(x) && x.b.lineage.owed.of(t.Post) == 0 && !slices.Contains(x.newlyOwed, t.Post) {
			x.newlyOwed = append(x.newlyOwed, t.Post)
			x.RecheckFeeders(t.Post)
			// RecheckFeeders uses an index that lacks the followers which this Txn has posted. They are handled here, once for
			// each Txn.
			for _, ch := range leaseTable.staged(x).list {
				x.s.budget.Spend(limits.KeyWork)
				if len(x.newlyOwed) == 1 && len(activeAfter(ch.v)) > 0 {
					x.seekFeeder(ch.key)
				}
			}
		}
	}
}

// seekFeeder leaves a follow-up that searches for a feeder of the follower with this key.
func (x *Txn) seekFeeder(follower string) {
	x.putFollowUp(&boardpb.FollowUp{Kind: feederLeft, Key: follower})
}

// SeeksFeeder tells whether the search for a feeder is still going on. Until it ends, the follower may seem ready although it has
// to wait.
func (x *Txn) SeeksFeeder(follower string) bool { return x.followUp(feederLeft, follower) != nil }

// unfinishedFeeders counts the items that may yet add to the input of a follower that is being granted. Those include the ones that
// are newer than the follower, for which it has not waited. Stopped jobs count as one. A long search leaves a follow-up.
func (x *Txn) unfinishedFeeders(l *boardpb.Lease) (n uint64) {
	if x.lacksStoppedJob(l) {
		n++
	}
	if handsOnAnyResult(x) || !x.IsFed(l) {
		return n
	}
	fed := widestPatterns(l.After)
	patterns := feederPatterns(slices.Clone(x.b.triggers.awaited), fed)
	for i, p := range patterns {
		counted := slices.Concat(fed, patterns[:i])
		x.ItemKeys(p.Prefix(), func(key string, status boardpb.ItemStatus) bool {
			x.s.budget.Spend(1)
			hasEnded := status == boardpb.ItemStatus_ITEM_STATUS_DONE || status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED
			if !hasEnded && key != l.Key && p.Match(key) {
				isCounted := slices.ContainsFunc(counted, func(p Pattern) bool { return p.Match(key) })
				if !isCounted && x.itemOf(l, lineage.Source{Link: lineage.After, Name: key}) != nil {
					n++
				}
			}
			// One is enough to make the result incomplete.
			return strings.HasPrefix(key, p.Prefix()) && (n == 0 || !x.s.budget.Spent())
		})
	}
	if x.s.budget.Overdrawn() { // a follow-up makes the other claims of this log entry wait for the next
		x.seekFeeder(l.Key)
	}
	return n
}
