package state

import (
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// An item may come after others. Its field After lists keys and patterns, which are called entries, and the item is a follower of
// each. The board counts the items that each entry covers. When a commit changes the count of pending items from or to zero,
// PutLease blocks or unblocks the followers. If they are too many, it leaves that to a follow-up, which is stored work for later
// commits. A follower of a pattern also waits for a first match, which is the first item of that pattern.

// afterGroup counts the items that one entry of after covers.
type afterGroup struct {
	pattern   Pattern
	followers int         // committed pending items that have this entry; a Txn that leaves it at 0 drops the group
	counts    afterCounts // of the committed items
	staged    afterCounts // what the open Txn adds to counts, so it may be negative; zero unless touched is set
	touched   bool        // the open Txn has used this group, and lists it in Txn.groups

	// A follow-up counts the items if they are too many for one commit. No decision may use the counts meanwhile, because they
	// differ from node to node.
	uncounted    bool   // such a follow-up exists; valid only while touched is set
	partial      bool   // this node has counted only the keys before countedBelow
	countedBelow string // valid only while partial is set; "" says that nothing is counted yet
}

// afterCounts counts the items that an entry covers, or a change of them.
type afterCounts struct {
	items int // all of them, whatever their status

	// An item is in at most one of these four. One that is in none is cancelled, or is done with a good or a moot result.
	pending, parked, outdated, invalidated int

	// These overlap the four above.
	doubtful  int // done items whose result has a warning
	forgotten int // those of moot that are children which their job has forgotten
	moot      int // items of any status that were posted from something which has been withdrawn
}

// afterIndex holds a group for each entry that has followers, and during a Txn for those that it looks at.
type afterIndex struct {
	groups   patternMap[*afterGroup]
	followed int // how many of those have followers above 0
}

// Covers tells whether an entry of After stands for the item l. It does not if l has the same entry in its own After, because
// such items would all wait for each other.
func Covers(entry Pattern, l *boardpb.Lease) bool {
	return l != nil && entry.Match(l.Key) && lineage.Source{Link: lineage.After, Name: entry.text}.Includes(nil, l)
}

// count adds the item l to c if the group's entry covers it. With sign -1, it takes the item out.
func (g *afterGroup) count(c *afterCounts, l *boardpb.Lease, sign int) {
	if Covers(g.pattern, l) {
		c.items += sign
		switch {
		case l.Pending():
			c.pending += sign
		case lineage.StandingOf(l) == lineage.Outdated:
			c.outdated += sign
		case lineage.StandingOf(l) == lineage.Invalidated:
			c.invalidated += sign
		case !isDone(l) && !l.Cancelled:
			c.parked += sign
		}
		if lineage.HasDoubtfulResult(l) {
			c.doubtful += sign
		}
		if lineage.IsForgotten(l) {
			c.forgotten += sign
		}
		if l.Lineage.GetWithdrawn() == causeWithdrawn {
			c.moot += sign
		}
	}
}

// now is the counts as the Txn leaves them. They are zero while a follow-up counts.
func (g *afterGroup) now() afterCounts {
	if g.uncounted {
		return afterCounts{}
	}
	c, d := g.counts, g.staged
	return afterCounts{c.items + d.items, c.pending + d.pending, c.parked + d.parked, c.outdated + d.outdated,
		c.invalidated + d.invalidated, c.doubtful + d.doubtful, c.forgotten + d.forgotten, c.moot + d.moot}
}

// busy tells whether the group blocks its followers, because it has pending items or is still being counted.
func (g *afterGroup) busy() bool { return g.uncounted || g.counts.pending+g.staged.pending > 0 }

func (g *afterGroup) matched() bool { return g.now().items > g.now().forgotten }

// activeAfter are the entries that an item follows until it has ended.
func activeAfter(l *boardpb.Lease) []string {
	if len(l.GetAfter()) == 0 || !l.Pending() {
		return nil
	}
	return l.After
}

// afterGroup returns the group of an entry, and tells whether it had to make it. Making a group costs a look at each item under
// the entry's prefix.
func (b *board) afterGroup(entry string) (g *afterGroup, made bool) {
	p, why := ParsePattern(entry)
	if why != "" { // only in a forged file, which is refused later
		return &afterGroup{}, false
	}
	if g = b.after.groups.get(p); g != nil {
		return g, false
	}
	g = &afterGroup{pattern: p}
	b.eachMatching(p, func(l *boardpb.Lease) { g.count(&g.counts, l, +1) })
	b.after.groups.add(p, g)
	return g, true
}

// afterGroup returns the group of an entry. If the group is new, it also counts the changes that this Txn has already staged.
func (x *Txn) afterGroup(entry string) *afterGroup {
	g, made := x.findGroup(entry)
	x.touchGroup(g)
	if !made {
		return g
	}
	changes := leaseTable.staged(x).list
	if g.pattern.Literal() {
		changes = []stagedChange[*boardpb.Lease]{{key: entry, v: x.Lease(entry)}}
	}
	for _, ch := range changes {
		if g.pattern.Match(ch.key) {
			g.count(&g.staged, x.b.lease(ch.key), -1)
			g.count(&g.staged, ch.v, +1)
		}
	}
	return g
}

// findGroup is like board.afterGroup, but keeps the counting within the work budget of the Raft log entry.
func (x *Txn) findGroup(entry string) (g *afterGroup, made bool) {
	if updatesAllWaitersAtOnce(x) || !strings.Contains(entry, "*") {
		return x.b.afterGroup(entry)
	}
	p, _ := ParsePattern(entry)
	if g = x.b.after.groups.get(p); g != nil && (g.followers > 0 || g.touched) {
		return g, false
	}
	// The group is unused, and a node that has loaded a snapshot does not have it. All nodes must spend the same work, so it is
	// made again.
	if g != nil {
		x.b.after.groups.remove(p)
	}
	return x.newGroup(p), true
}

func (x *Txn) touchGroup(g *afterGroup) {
	if !g.touched {
		g.touched = true
		x.groups = append(x.groups, g)
		x.groupsOf = x.b
		g.uncounted = x.followUp(countLeft, g.pattern.text) != nil
	}
}

func (x *Txn) discardGroups() {
	for _, g := range x.groups {
		g.staged = afterCounts{}
		g.touched = false
		if g.followers == 0 {
			x.groupsOf.after.groups.remove(g.pattern)
		}
	}
	x.groups, x.groupsOf = nil, nil
}

// groupsMatching lists the groups of a key in the order of their entries, which all nodes agree on.
func (x *Txn) groupsMatching(key string) (groups []*afterGroup) {
	x.b.after.groups.matching(key, func(g *afterGroup) { groups = append(groups, g) })
	slices.SortFunc(groups, func(a, b *afterGroup) int { return strings.Compare(a.pattern.text, b.pattern.text) })
	return groups
}

// linkAfter counts a staged change of an item, and decides whether the item itself must wait. It returns the
// entries whose followers have to be looked at once the change is staged.
func (x *Txn) linkAfter(old, l *boardpb.Lease) (flipped []string) {
	if len(old.GetAfter())+len(l.After) == 0 && x.b.after.groups.empty() {
		return nil
	}
	edited := !slices.Equal(old.GetAfter(), l.After)
	if edited || old.Pending() != l.Pending() || old.GetPosted() != l.Posted {
		for _, entry := range slices.Concat(old.GetAfter(), l.After) {
			x.afterGroup(entry) // touch its group: the commit needs those of new entries, and drops those that nobody follows
		}
		for _, g := range x.groupsMatching(l.Key) {
			x.touchGroup(g)
			wasBusy := g.busy()
			g.count(&g.staged, old, -1)
			g.count(&g.staged, l, +1)
			if planted.Bug("M51") && !wasBusy && g.counts.items > 0 { // the bug: once ready, always ready
				continue
			}
			if g.busy() != wasBusy {
				flipped = append(flipped, g.pattern.text)
			}
		}
		if len(activeAfter(l)) > 0 {
			x.rewire(l)
		}
	} else if x.steering {
		return nil // in a cancel, retry or edit, a follow-up updates the item if its entries' counts have changed
	}
	// Unmatched has a bit for each pattern that still waits for its first match. First set the bits that may be due. The call of
	// awaits below then clears those of the patterns that a present item matches.
	if edited {
		l.Unmatched = x.neverMatched(l.After) &^ matchedBefore(old, l.After)
	} else if l.Unmatched != 0 && l.Pending() && !old.Pending() {
		// The item is pending again. Its bits were not updated meanwhile, so a match may have come and been removed unnoticed.
		l.Unmatched &= x.neverMatched(l.After)
	}
	// Only an item that begins to follow gets these bits here. Otherwise they would return after "queue finish" has cleared them.
	beginsToFollow := l.Pending() && (edited || !old.Pending())
	if beginsToFollow && !handsOnAnyResult(x) {
		l.Unmatched |= x.onlyForgotten(l.After)
	}
	l.Awaiting, l.Unmatched = x.awaits(l)
	// A fork copies the board as of an earlier rev, and the board keeps an item's old state for that only if the item gets a new
	// rev. A fork cannot recompute Unmatched, so each change of that field needs a new rev. It can recompute Awaiting, so a change
	// of that field needs one only if the status changes too.
	if l.Unmatched != old.GetUnmatched() || l.Awaiting != old.GetAwaiting() && l.Status() != old.Status() {
		l.Rev = x.changeRev()
	}
	return flipped
}

// Patterns calls each for the entries of after that are patterns and not plain keys, with the bit that each has in Lease.Unmatched.
func Patterns(after []string, each func(entry string, bit uint32)) {
	bit := uint32(1)
	for _, entry := range after {
		if strings.Contains(entry, "*") {
			each(entry, bit)
			bit <<= 1
		}
	}
}

// neverMatched sets the bits of the patterns that no removed item matches. awaits then clears those that a present item matches.
func (x *Txn) neverMatched(after []string) (bits uint32) {
	Patterns(after, func(entry string, bit uint32) {
		if !x.matchesRemoved(x.afterGroup(entry).pattern) {
			bits |= bit
		}
	})
	return bits
}

// matchedBefore runs when an item's After is edited. It returns the bits of the patterns in the new list that the old list had
// too, and that had already had their first match.
func matchedBefore(old *boardpb.Lease, after []string) (bits uint32) {
	Patterns(old.GetAfter(), func(was string, oldBit uint32) {
		Patterns(after, func(entry string, bit uint32) {
			if entry == was && old.Unmatched&oldBit == 0 {
				bits |= bit
			}
		})
	})
	return bits
}

// awaits works out what the fields Awaiting (its After blocks the item) and Unmatched of an item have to be.
func (x *Txn) awaits(l *boardpb.Lease) (awaiting bool, unmatched uint32) {
	unmatched = l.Unmatched
	if len(activeAfter(l)) == 0 {
		return false, unmatched
	}
	Patterns(l.After, func(entry string, bit uint32) {
		g := x.afterGroup(entry)
		if g.matched() {
			unmatched &^= bit
		}
		awaiting = awaiting || unmatched&bit != 0 || x.IsOpen(g.pattern) || x.awaitsList(l, g.pattern)
	})
	// A feeder is an unfinished item that will make a trigger or a job post an item that l comes after.
	waitsForFeeder := l.Lineage.GetFeeder() != ""
	isBusy := func(entry string) bool { return x.afterGroup(entry).busy() }
	awaiting = awaiting || waitsForFeeder || slices.ContainsFunc(l.After, isBusy)
	return awaiting && !isHeld(l), unmatched
}

// updateFollowers blocks or unblocks the followers of some entries.
func (x *Txn) updateFollowers(entries []string) {
	const endsWaitForFirstMatch = false
	for _, entry := range entries {
		if x.postponesFollowers(entry, endsWaitForFirstMatch) {
			continue
		}
		x.followersOf(entry, func(l *boardpb.Lease) bool {
			x.updateFollower(l, l.Unmatched)
			return true
		})
	}
}

// updateFollower stages a follower if its Awaiting or Unmatched must change. unmatched has the bits that may stay set.
func (x *Txn) updateFollower(l *boardpb.Lease, unmatched uint32) {
	next := CloneLease(l)
	next.Unmatched = unmatched
	next.Awaiting, next.Unmatched = x.awaits(next)
	if next.Awaiting == l.Awaiting && next.Unmatched == l.Unmatched {
		return
	}
	x.PutLease(next)
}

// followersOf calls each for the pending items that have an entry in their after.
func (x *Txn) followersOf(entry string, each func(*boardpb.Lease) bool) {
	x.linked(&x.b.followers.pairs, entry, activeAfter, each)
}

// FollowerCount is how many pending items had an entry in their after before this Txn.
func (x *Txn) FollowerCount(entry string) int {
	p, _ := ParsePattern(entry)
	if g := x.b.after.groups.get(p); g != nil {
		return g.followers
	}
	return 0
}

// QueueOpened runs when this Txn has declared a queue open, which says that more items may come. It blocks the followers of the
// patterns that overlap the queue.
func (x *Txn) QueueOpened(queue Pattern) { x.followQueue(queue, false) }

// QueueFinished runs when a queue is no longer open. It unblocks the followers of the overlapping patterns, if the items of those
// have ended. A pattern within the queue that has had no item will get none, so its followers stop waiting for a first match. The
// result tells whether any follower did.
func (x *Txn) QueueFinished(queue Pattern) bool { return x.followQueue(queue, true) }

// followQueue updates the followers of the patterns that overlap a queue which has been opened or, if finished is true, finished.
// released tells whether any follower has stopped waiting for a first match.
func (x *Txn) followQueue(queue Pattern, finished bool) (released bool) {
	x.b.followers.heads(func(entry string) {
		p, _ := ParsePattern(entry)
		if p.Literal() || !p.Overlaps(queue) {
			return
		}
		noneWillCome := finished && queue.Covers(p)
		if x.postponesFollowers(entry, noneWillCome) {
			// A follow-up will update the followers, so the result has to come from the counts.
			if !released && noneWillCome && !x.afterGroup(entry).matched() {
				released = x.b.lineage.unmatched[entry] > 0 || assumesFollowerStillWaits(x)
			}
			return
		}
		x.followersOf(entry, func(l *boardpb.Lease) bool {
			unmatched := unmatchedWithout(l, entry, noneWillCome)
			released = released || unmatched != l.Unmatched
			x.updateFollower(l, unmatched)
			return true
		})
	})
	return released
}

// unmatchedWithout returns l.Unmatched, with the bit of entry cleared if matched is true.
func unmatchedWithout(l *boardpb.Lease, entry string, matched bool) uint32 {
	unmatched := l.Unmatched
	Patterns(l.After, func(other string, bit uint32) {
		if matched && other == entry {
			unmatched &^= bit
		}
	})
	return unmatched
}

// RecountAfter corrects Awaiting in a fork, which has the items of an earlier rev and the rules of today.
func (x *Txn) RecountAfter() {
	x.b.followers.heads(func(entry string) { x.updateFollowers([]string{entry}) })
	x.RecheckFeeders()
	// A follower may wait for an item whose completion fires a trigger (a feeder). The fork may lack that trigger, so each such
	// follower searches again.
	eachPair(&x.b.lineage.feeders.pairs, "", func(_, follower string) bool { x.seekFeeder(follower); return true })
	x.recheckInputs()
	x.UpgradeBoard()
}

// countForFollowers adds a committed lease to the counts of the groups that match it, or with sign -1 takes it out.
func (b *board) countForFollowers(l *boardpb.Lease, sign int) {
	b.after.groups.matching(l.Key, func(g *afterGroup) {
		if !g.partial || l.Key < g.countedBelow {
			g.count(&g.counts, l, sign)
		}
	})
}

// followAfter updates the index from entries to their followers. was and is are the old and the new entries of the item key.
func (b *board) followAfter(key string, was, is []string) {
	if slices.Equal(was, is) {
		return
	}
	for _, entry := range was {
		b.followers.remove(entry, key)
		g, _ := b.afterGroup(entry)
		g.followers--
		if g.followers == 0 {
			b.after.followed--
			b.followSparing(entry)
		}
	}
	for _, entry := range is {
		b.meter.spend(1)
		b.followers.add(entry, key)
		g, _ := b.afterGroup(entry)
		g.followers++
		if g.followers == 1 {
			b.after.followed++
			b.followSparing(entry)
		}
	}
}

// HasFollowers tells whether any pending item comes after others.
func (b *Board) HasFollowers() bool { return treesOf(b).followers != nil }

// Followers calls each for the pending items whose after covers l, once for each entry that does.
func (b *Board) Followers(l *boardpb.Lease, each func(*boardpb.Lease) bool) {
	more := true
	visit := func(entry, key string) bool {
		p, _ := ParsePattern(entry)
		if follower := b.Lease(key); follower != nil && Covers(p, l) {
			more = each(follower)
		}
		return more
	}
	// An entry that covers l is either its key, or a pattern whose first * comes after some prefix of that key.
	eachPair(treesOf(b).followers, l.Key+"\x00", visit)
	for n := 0; n <= len(l.Key) && more; n++ {
		eachPair(treesOf(b).followers, l.Key[:n]+"*", visit)
	}
}

func soundAfter(l *boardpb.Lease) bool {
	if len(l.After) == 0 {
		return !l.Awaiting
	}
	return CheckAfter(l.After) == "" && l.Posted
}
