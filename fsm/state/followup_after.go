package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An item can wait until all items of a pattern have ended. The pattern is then an entry of the item's After list, and the
// item is a follower of that entry (see queue_after.go). An afterGroup counts the items that one entry covers. A follow-up is
// a stored record of work that later commits must finish. This file has the follow-ups for two tasks that may not fit into one
// log entry: counting the items of a new pattern, and blocking or unblocking its followers.

// newGroup counts the items of a pattern that has no follower yet. If they are too many, it leaves that to a follow-up.
func (x *Txn) newGroup(p Pattern) *afterGroup {
	g := &afterGroup{pattern: p, partial: true}
	x.b.after.groups.add(p, g)
	next := x.countFrom(p.Prefix(), p.Prefix(), func(key string, each func(*afterGroup)) int {
		if p.Match(key) {
			each(g)
		}
		return 0
	})
	// If the budget ran out, the follow-up counts from the start again, so that it can share one pass with other new groups.
	g.partial = next != ""
	if g.partial {
		g.counts = afterCounts{}
		x.putFollowUp(&boardpb.FollowUp{Kind: countLeft, Key: p.text, From: p.Prefix()})
	}
	return g
}

// countFrom walks the items under a prefix, starting at from, until the work budget is spent. For each key, match must call
// back with the groups that the item counts in, and return how much work it has done. countFrom returns the key to go on with,
// or "" at the end.
func (x *Txn) countFrom(prefix, from string, match func(key string, each func(*afterGroup)) int) (next string) {
	var at *Record[storedLease] // the item that the walk has reached
	// That item is decoded into l only when its first group needs it. Until then, unread is true.
	l, unread := new(boardpb.Lease), false
	count := func(g *afterGroup) {
		if unread {
			at.newest().now.readLease(l)
		}
		unread = false
		x.s.budget.Spend(limits.ReadWork / 2)
		if g.partial && x.b.space(l.Key) != nil {
			g.count(&g.counts, l, +1)
		}
	}
	leaseTable.on(x.b).index.Ascend(from, func(key string, r *Record[storedLease]) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		if at != nil && x.s.budget.Spent() {
			next = key
			return false
		}
		at, unread = r, true
		x.s.meter.spend(1)
		work := match(key, count)
		x.s.budget.Spend(limits.KeyWork * (1 + work))
		return true
	})
	return next
}

// countGroups advances, in one pass, the follow-ups that have counted up to the same key as the first one. A node that
// has loaded a snapshot has complete counts already. It walks the same keys without counting, so that all nodes spend
// the same work.
func (x *Txn) countGroups(advancing []*boardpb.FollowUp) {
	first, _ := ParsePattern(advancing[0].Key)
	var groups patternMap[*afterGroup]
	var together []*boardpb.FollowUp
	for _, f := range advancing {
		p, _ := ParsePattern(f.Key)
		if x.FollowerCount(f.Key) == 0 {
			x.endFollowUp(f)
		} else if p.Prefix() == first.Prefix() && f.From == advancing[0].From {
			groups.add(p, x.b.after.groups.get(p))
			together = append(together, f)
		}
	}
	x.s.budget.Spend(limits.ReadWork * len(advancing))
	if len(together) == 0 {
		return
	}
	next := x.countFrom(first.Prefix(), advancing[0].From, groups.matching)
	for _, f := range together {
		p, _ := ParsePattern(f.Key)
		g := groups.get(p)
		g.countedBelow = next
		g.partial = g.partial && next != ""
		x.resumeAt(f, next)
		if next == "" {
			x.postponeFollowers(f.Key, false)
		}
	}
}

// postponesFollowers leaves the followers of an entry to a follow-up if this commit cannot afford to update them, and tells
// whether it has. A follower of a pattern also waits until the pattern has had at least one item. matched says that this wait
// is over.
func (x *Txn) postponesFollowers(entry string, matched bool) bool {
	if updatesAllWaitersAtOnce(x) {
		return false
	}
	n := x.FollowerCount(entry)
	if n == 0 || x.affords(n, func(each func(*boardpb.Lease) bool) { x.followersOf(entry, each) }) {
		return false
	}
	x.postponeFollowers(entry, matched || x.afterGroup(entry).matched())
	return true
}

// postponeFollowers stores the follow-up for the followers of an entry. If one is under way, it starts again at the first
// follower, because updating a follower twice does no harm.
func (x *Txn) postponeFollowers(entry string, matched bool) {
	old := x.followUp(followersLeft, entry)
	x.putFollowUp(&boardpb.FollowUp{Kind: followersLeft, Key: entry, Matched: matched || old.GetMatched(), Recheck: old.GetRecheck()})
}

// advanceFollowers updates as many followers of the entry f.Key as this commit can afford.
func (x *Txn) advanceFollowers(f *boardpb.FollowUp) {
	taken := 0
	if !followUpsMissRestarts(x) { // an earlier follow-up in this commit may have restarted this one
		f = x.followUp(followersLeft, f.Key)
	}
	next := x.walkKeys(&x.b.followers.pairs, f.Key, f.From, func(key string) bool {
		if !x.takesAnotherItem(taken) {
			return false
		}
		taken++
		l := x.Lease(key)
		x.s.budget.Spend(changePrice(l))
		x.updateFollower(l, unmatchedWithout(l, f.Key, f.Matched))
		// With Recheck, each follower also looks for a feeder: an item that may yet make a trigger or a job post into the pattern.
		if f.Recheck {
			x.seekFeeder(key)
		}
		return true
	})
	// If Recheck was turned on during the walk above, the follow-up has been restarted, and must stay at its start.
	restarted := !f.Recheck && x.followUp(followersLeft, f.Key).GetRecheck()
	if !restarted {
		x.resumeAt(f, next)
	}
}
