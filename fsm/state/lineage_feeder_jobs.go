package state

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A job that has forgotten children is going to post others in their place, and a sum would otherwise run on what is left. So the
// job becomes a feeder (see lineage_feeders.go) of the patterns that those children were in, or have fed through triggers. It lists
// them in Lineage.Feeds, which outlasts the children. For followers that are yet to be posted, it lists a few folders too.
//
// The job's new children, and the items that triggers post for those, inherit the list if they lead to one of its patterns through
// triggers. If there were jobs in between, such as a child that posts the parts, all do, for as many generations as FeedsDepth says.

const (
	maxFeeds      = 16 // a longer list becomes one pattern that covers all
	maxFolders    = 8  // folders are added only while the list is shorter
	maxFeedsDepth = 8  // so that a job which posts its own successor does not hold a follower up for ever
)

// The index lineageIndex.feeding has a pair PATTERN NUL CLASS KEY for each pattern in the Feeds of an item that is not done.
const (
	feederRuns    = "\x00r"
	feederStopped = "\x00s" // it is parked or cancelled
)

func feedingPairs(l *boardpb.Lease) (pairs []string) {
	if len(l.GetLineage().GetFeeds()) == 0 || isDone(l) || l.Lineage.Withdrawn == causeWithdrawn {
		return nil
	}
	class := feederStopped
	if l.Pending() {
		class = feederRuns
	}
	for _, entry := range l.Lineage.Feeds {
		pairs = append(pairs, entry+class+l.Key)
	}
	return pairs
}

// followFeeding updates that index after a committed change of an item. Either state may be nil.
func (i *lineageIndex) followFeeding(old, l *boardpb.Lease) {
	for _, pair := range feedingPairs(old) {
		i.feeding.Delete(pair)
	}
	for _, pair := range feedingPairs(l) {
		i.feeding = cmp.Or(i.feeding, new(stringSet))
		i.feeding.Insert(pair)
	}
	if i.feeding != nil && i.feeding.Len() == 0 {
		i.feeding = nil
	}
}

// eachFeedingJob visits the keys of the items of a class that feed a pattern of a follower. Workers mostly take keys in ascending
// order, so it begins with the greatest, which is among the last to end.
func (x *Txn) eachFeedingJob(follower *boardpb.Lease, class string, each func(key string) bool) {
	index := x.b.lineage.feeding
	more := index != nil
	visit := func(entry string) {
		if !more {
			return
		}
		index.Descend(entry+class+aboveAllKeys, func(pair string) bool {
			key, found := strings.CutPrefix(pair, entry+class)
			more = !found || each(key)
			return found && more
		})
	}
	Patterns(follower.After, func(entry string, _ uint32) {
		if visit(entry); !more {
			return
		}
		// The list may lack the pattern itself. If the follower is newer, the pattern has moot items. If the list was too long, it
		// has become a folder around the pattern, which must count even after those items were purged.
		p, _ := ParsePattern(entry)
		folder := folderOf(p.Prefix())
		if x.afterGroup(entry).now().moot > 0 {
			headsUnder(index, folder, func(listed string) {
				x.s.budget.Spend(limits.ReadWork)
				if other, _ := ParsePattern(listed); other.Overlaps(p) {
					visit(listed)
				}
			})
		} else if folder+"**" != entry {
			visit(folder + "**")
		}
		for folder != "" {
			folder = folderOf(folder[:len(folder)-1])
			visit(folder + "**")
		}
	})
}

// folderOf is a key up to and with its last slash.
func folderOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

func (x *Txn) hasFeedingJob(follower *boardpb.Lease) (found bool) {
	x.eachFeedingJob(follower, feederRuns, func(key string) bool {
		found = key != follower.Key
		return !found
	})
	return found
}

// lacksStoppedJob tells whether a job that was to replace inputs of a follower is parked, or has been cancelled since the follower's
// post. An earlier cancel concerns an earlier run.
func (x *Txn) lacksStoppedJob(follower *boardpb.Lease) (found bool) {
	x.eachFeedingJob(follower, feederStopped, func(key string) bool {
		x.s.budget.Spend(limits.ReadWork)
		job := x.Lease(key)
		found = !job.GetCancelled() || lineage.StatusRev(job) > x.HeaderAt(follower.Key, follower.PostedVersion).GetRev()
		return !found
	})
	return found
}

// feedInPlaceOf runs when a job has forgotten the descendant l. If the job is a trigger's item that has become moot, its cause
// will bring about the replacement.
func (x *Txn) feedInPlaceOf(l, job *boardpb.Lease) {
	if !job.GetPosted() {
		return
	}
	prefixes := x.triggersBehind(l.Key)
	entries, depth := x.followedPatterns(l, prefixes), uint32(0)
	// A followed pattern is more exact than the folder, which other jobs may share.
	if !slices.ContainsFunc(entries, func(entry string) bool { p, _ := ParsePattern(entry); return p.Match(l.Key) }) {
		prefixes = append(prefixes, folderOf(l.Key))
	}
	if inherited := l.Lineage.GetFeeds(); len(inherited) > 0 {
		entries, depth = append(entries, inherited...), l.Lineage.FeedsDepth+1
	}
	for ; l != nil && !IsParent(job, l) && depth < maxFeedsDepth; l = x.ParentBelowTop(l) {
		depth++
	}
	for ; job.GetLineage().GetWithdrawn() == causeWithdrawn && depth < maxFeedsDepth; job = x.Lease(job.Lineage.CauseItem) {
		depth++
	}
	if !job.GetPosted() || isDone(job) {
		return
	}
	for _, prefix := range prefixes {
		if len(job.Lineage.GetFeeds())+len(entries) < maxFolders {
			entries = append(entries, prefix+"*")
		}
	}
	if job = CloneLease(job); addFeeds(job, entries, min(depth, maxFeedsDepth)) {
		x.s.budget.Spend(changePrice(job))
		x.PutLease(job)
		x.recheckFed(entries)
	}
}

// addFeeds changes l, which must be the caller's own copy, and tells whether that has added anything.
func addFeeds(l *boardpb.Lease, entries []string, depth uint32) bool {
	had := l.Lineage.GetFeeds()
	feeds := slices.Compact(slices.Sorted(slices.Values(slices.Concat(had, entries))))
	if len(feeds) > maxFeeds {
		literal, _, _ := strings.Cut(feeds[0], "*")
		folder := folderOf(literal)
		for !strings.HasPrefix(feeds[len(feeds)-1], folder) {
			folder = folderOf(folder[:len(folder)-1])
		}
		feeds = []string{folder + "**"}
	}
	if slices.Equal(had, feeds) && depth <= l.Lineage.GetFeedsDepth() {
		return false
	}
	lineage.Change(l, func(v *boardpb.Lineage) { v.Feeds, v.FeedsDepth = feeds, max(v.FeedsDepth, depth) })
	return true
}

// inheritFeeds changes l, the caller's own copy of a new child or triggered item, and tells whether it has. origin may be nil.
func (x *Txn) inheritFeeds(l, origin *boardpb.Lease) bool {
	v := origin.GetLineage()
	if len(v.GetFeeds()) == 0 || !l.Pending() {
		return false
	}
	if v.FeedsDepth > 0 {
		return addFeeds(l, v.Feeds, v.FeedsDepth-1)
	}
	prefixes := x.triggersBehind(l.Key)
	fed := slices.DeleteFunc(slices.Clone(v.Feeds), func(entry string) bool {
		p, _ := ParsePattern(entry)
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return postsInto(prefix, p) })
	})
	return addFeeds(l, fed, 0)
}

// recheckFed makes the followers of some patterns of Feeds search for a feeder.
func (x *Txn) recheckFed(entries []string) {
	recheck := func(entry string) {
		x.s.budget.Spend(limits.ReadWork)
		if strings.Contains(entry, "*") && x.b.followers.has(entry) {
			x.recheckFeedersOf(entry)
		}
	}
	for _, entry := range entries {
		if folder, coversOthers := strings.CutSuffix(entry, "**"); coversOthers {
			headsUnder(&x.b.followers.pairs, folder, recheck)
		} else {
			recheck(entry)
		}
	}
}

// followFeedingJobs runs when an item has changed from old to l, and makes the followers search again that this may concern.
func (x *Txn) followFeedingJobs(old, l *boardpb.Lease) {
	if len(l.Lineage.GetFeeds()) > 0 && l.Pending() {
		isTriggered := l.Lineage.CauseItem != old.GetLineage().GetCauseItem()
		mayHaveLeftCircle := old.GetWait() != "" && l.Wait == ""
		if isTriggered || mayHaveLeftCircle || cameBack(old, l) {
			x.recheckFed(l.Lineage.Feeds)
		}
	}
	if x.b.lineage.feeding == nil {
		return
	}
	// The last pass of this follow-up makes the followers search that have recorded the item as their feeder.
	searchAgain := func(feeder string) { x.putFollowUp(&boardpb.FollowUp{Kind: usersLeft, Key: feeder}) }
	if holdsUpFollowers(old) && !holdsUpFollowers(l) && x.b.lineage.feeders.has(l.Key) {
		searchAgain(l.Key)
	}
	hasNewLists := !slices.Equal(old.GetAfter(), l.After) || !sameNeeds(old, l, (*boardpb.Lease).GetNeeds)
	beginsToWait := l.Wait != old.GetWait() || !isQueued(old) && isQueued(l)
	mayCloseCircle := WaitsForItems(l) && (hasNewLists || beginsToWait)
	if mayCloseCircle && !x.soughtCircles && x.mayBeWaitedFor(l) {
		x.soughtCircles = true
		x.b.lineage.feeders.heads(func(feeder string) {
			x.s.budget.Spend(limits.ReadWork)
			if len(x.Lease(feeder).GetLineage().GetFeeds()) > 0 {
				searchAgain(feeder)
			}
		})
	}
}

// holdsUpFollowers tells whether an item, which may be nil, is still to replace forgotten children.
func holdsUpFollowers(l *boardpb.Lease) bool { return len(feedingPairs(l)) > 0 && l.Pending() }

// mayBeWaitedFor tells whether something may wait for an item. If not, the item cannot be a part of a circle.
func (x *Txn) mayBeWaitedFor(l *boardpb.Lease) (found bool) {
	if len(l.Lineage.GetFeeds()) > 0 {
		return true
	}
	search := CycleSearch{entered: map[string]bool{}}
	search.waitersOf(x, l, func(*boardpb.Lease) bool {
		found = true
		return false
	})
	return found
}

// feedingJob returns an item with Feeds that the follower must wait for, or "". It passes over the follower's ancestors, and the
// items that wait for the follower. One that is paused or stuck counts, because only it can replace the lost inputs, unless it is
// a trigger's feeder too: the usual rule for those holds.
func (s *feederSearch) feedingJob() (found string) {
	s.x.eachFeedingJob(s.follower, feederRuns, func(key string) bool {
		s.x.s.budget.Spend(limits.ReadWork)
		job := s.x.Lease(key)
		if s.mayWaitForFollower(job) || s.x.DescendsFrom(s.follower, job) {
			return true
		}
		if !s.feedsTrigger(key) || s.x.s.budget.Overdrawn() || s.canRun(job) { // without time to look further, the follower waits
			found = key
		}
		return found == ""
	})
	return found
}
