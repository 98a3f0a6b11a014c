package state

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/lineage"
)

// This file searches for a feeder that a follower must wait for: an unfinished item whose completion makes triggers post an
// item that the follower comes after (see lineage_feeders.go). The search passes over a feeder that is stuck, because it
// waits for something that will not come by itself.

// maxStuckWork bounds the search for what a blocked feeder waits for. Beyond it the follower waits for that feeder, and
// reads report the follower as stuck if it waits in vain.
const maxStuckWork = budget.PerEntry / 2

// aboveAllKeys ends the range of a prefix.
const aboveAllKeys = "\x7f"

// feederSearch is the part of a search that one commit does. It walks the keys in descending order, because workers mostly
// take them in ascending order: the feeder that it finds is then among the last to end. Pass 0 begins at the feeder
// that was found last, and pass 1 covers all keys.
type feederSearch struct {
	x          *Txn
	follower   *boardpb.Lease
	patterns   []Pattern
	passedOver uint64 // feeders that cannot run, because they are parked, paused or stuck

	inVain             map[obstacle]bool
	scanned, stuckWork int
}

// obstacle is an item or a pattern that a feeder waits for.
type obstacle struct {
	name      string
	viaFeeder bool // the way here leads through another follower's feeder; that follower stops waiting by itself if this is stuck, so only a cycle counts
}

// advanceFeeder must be the only work of its Txn, because it reads committed statuses.
func (x *Txn) advanceFeeder(f *boardpb.FollowUp) {
	follower := x.Lease(f.Key)
	if len(activeAfter(follower)) == 0 {
		if x.endFollowUp(f); f.Recheck {
			x.RecheckFeeders()
		}
		return
	}
	fed, triggers := widestPatterns(follower.After), x.b.triggers.awaited
	s := feederSearch{x: x, follower: follower, patterns: feederPatterns(slices.Clone(triggers), fed), passedOver: f.PassedOver, inVain: map[obstacle]bool{}}
	x.s.budget.Spend(changePrice(follower) + budget.Key*len(triggers)*(len(fed)+len(s.patterns)))
	var found, next string
	eachOwed(&x.b.lineage.owed.byKey, triggers, func(prefix string, _ uint64) {
		if postsIntoAny(prefix, fed) || postsIntoAny(prefix, s.patterns) {
			found = prefix + "*"
		}
	})
	pass, from := f.Pass, f.From
	if found == "" && pass == 0 {
		if found, next = s.scan(cmp.Or(from, follower.Lineage.GetFeeder())); found+next == "" && !s.waitsAnyway() {
			pass, from, s.passedOver = 1, aboveAllKeys, 0
		}
	}
	if found == "" && pass > 0 {
		found, next = s.scan(from)
	}
	if next != "" {
		x.putFollowUp(&boardpb.FollowUp{Kind: feederLeft, Key: f.Key, From: next, Pass: pass, PassedOver: s.passedOver})
		return
	}
	x.endFollowUp(f)
	x.setFeeder(follower, found, found == "" && pass > 0, s.passedOver)
}

// setFeeder stores the result of a search in a follower. hasNone says that a search of all keys has found no feeder.
func (x *Txn) setFeeder(follower *boardpb.Lease, feeder string, hasNone bool, passedOver uint64) {
	if !hasNone || isHeld(follower) {
		passedOver = follower.Lineage.GetGaps().GetFeeders()
	}
	old := follower.Lineage.GetFeeder()
	awaiting, _ := x.awaits(follower)
	isSameFinding := feeder == old && hasNone == follower.Lineage.GetNoFeeder() && passedOver == follower.Lineage.GetGaps().GetFeeders()
	if awaiting == follower.Awaiting && isSameFinding {
		return
	}
	follower = CloneLease(follower)
	lineage.Change(follower, func(v *boardpb.Lineage) { v.Feeder, v.NoFeeder, v.Gaps.Feeders = feeder, hasNone, passedOver })
	// Without a first match, the feeder decides whether the follower is stuck, and with it whatever waits for the follower.
	if x.PutLease(follower); follower.Unmatched != 0 && (feeder == "") != (old == "") && x.mayHoldUpFeeders(follower) {
		x.putFollowUp(&boardpb.FollowUp{Kind: feederLeft, Key: aboveAllKeys, Recheck: true})
	}
}

// waitsAnyway tells that a follower cannot be claimed for other reasons, so that the search of all keys can be put off.
// That is not so if it lacks a first match, because it would count as stuck meanwhile.
func (s *feederSearch) waitsAnyway() bool {
	alone := CloneLease(s.follower)
	alone.Lineage = nil
	awaiting, unmatched := s.x.awaits(alone)
	isUnclaimable := isHeld(alone) || awaiting || alone.Unmet > 0
	return unmatched == 0 && isUnclaimable
}

// scan walks down from a key. It returns a feeder, or the key to go on with if the work budget is spent, or neither.
func (s *feederSearch) scan(from string) (found, next string) {
	var prefixes []string
	for _, p := range s.patterns {
		prefixes = append(prefixes, p.Prefix())
	}
	slices.Sort(prefixes)
	var ranges []string
	for _, prefix := range prefixes {
		if len(ranges) == 0 || !strings.HasPrefix(prefix, ranges[len(ranges)-1]) {
			ranges = append(ranges, prefix)
		}
	}
	for i := len(ranges) - 1; i >= 0 && from != "" && found+next == ""; i-- {
		leaseTable.on(s.x.b).index.Descend(min(from, ranges[i]+aboveAllKeys), func(key string, r *Record[storedLease]) bool {
			if !strings.HasPrefix(key, ranges[i]) {
				return false
			}
			// What the search has learned about stuck items is lost with this commit, so it makes use of that before it stops.
			if s.scanned > s.stuckWork/budget.Read && s.x.s.budget.Spent() {
				next = key
				return false
			}
			s.scanned++
			s.x.s.budget.Spend(budget.Key * len(s.patterns))
			if workBefore := s.stuckWork; s.mustAwait(key, r.newest().now) {
				if found = key; workBefore > 0 && s.stuckWork > maxStuckWork { // the next commit judges this feeder again, with all of maxStuckWork
					found, next = "", key
				}
			}
			return found+next == ""
		})
	}
	return found, next
}

// mustAwait tells whether the item under a key is a feeder that is older than the follower, and that can run.
func (s *feederSearch) mustAwait(key string, stored *packed) bool {
	status := stored.status()
	hasEnded := status == boardpb.ItemStatus_ITEM_STATUS_DONE || status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED
	if hasEnded || key == s.follower.Key || !slices.ContainsFunc(s.patterns, func(p Pattern) bool { return p.Match(key) }) {
		return false
	}
	s.x.s.budget.Spend(2 * budget.Read)
	l, isPeer := stored.lease(), false
	Patterns(l.After, func(entry string, _ uint32) {
		p, _ := ParsePattern(entry)
		isPeer = isPeer || slices.Contains(s.follower.After, entry) && p.Match(key)
	})
	if !l.Posted || isPeer || lineage.RootPos(l) >= max(s.follower.PostedPos, s.follower.Lineage.GetAfterPos()) {
		return false
	}
	canRun := isHeld(l)
	if !canRun && l.Pending() {
		canRun = !s.x.HoldOn(key).Stops() && !s.waitsInVain(obstacle{name: key})
	}
	if !canRun {
		s.passedOver++
	}
	return canRun
}

// waitsInVain tells whether an obstacle stays until somebody acts, or until the follower has run.
func (s *feederSearch) waitsInVain(o obstacle) (inVain bool) {
	if known, seen := s.inVain[o]; seen || s.stuckWork > maxStuckWork {
		return known
	}
	s.inVain[o] = false
	if strings.Contains(o.name, "*") {
		inVain = s.patternInVain(o)
	} else {
		inVain = o.name == s.follower.Key || s.itemInVain(o)
	}
	s.inVain[o] = inVain
	return inVain
}

func (s *feederSearch) spend(units int) {
	s.stuckWork += units
	s.x.s.budget.Spend(units)
}

func (s *feederSearch) patternInVain(o obstacle) (inVain bool) {
	p, _ := ParsePattern(o.name)
	if Covers(p, s.follower) {
		return true
	}
	s.x.ItemKeys(p.Prefix(), func(key string, status boardpb.ItemStatus) bool {
		s.spend(1)
		isBlockedMatch := status == boardpb.ItemStatus_ITEM_STATUS_BLOCKED && p.Match(key) && Covers(p, s.x.b.lease(key))
		inVain = isBlockedMatch && s.waitsInVain(obstacle{key, o.viaFeeder})
		return !inVain && strings.HasPrefix(key, p.Prefix()) && s.stuckWork <= maxStuckWork
	})
	return inVain
}

func (s *feederSearch) itemInVain(o obstacle) (inVain bool) {
	l := s.x.b.lease(o.name)
	if l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		return l.GetState() == boardpb.LeaseState_LEASE_STATE_PARKED && !o.viaFeeder
	}
	s.spend(budget.Read * (1 + len(l.Needs) + len(l.After)))
	inVain = l.Wait != "" && s.x.Awaited(l.Key, l.Wait, s.follower.Key) != nil
	feeder := l.Lineage.GetFeeder()
	Patterns(l.After, func(entry string, bit uint32) {
		p, _ := ParsePattern(entry)
		expectsNoMatch := l.Unmatched&bit != 0 && feeder == "" && !o.viaFeeder
		inVain = inVain || expectsNoMatch && !s.x.IsOpen(p)
	})
	for source := range lineage.Sources(l) {
		if inVain || source.Link == lineage.Trigger {
			continue
		}
		item := s.x.b.lease(source.Name)
		mayBlock := item.Pending() || source.Link == lineage.Needs // any ending satisfies after, but only done satisfies needs
		if source.IsPattern() || source.Includes(l, item) && mayBlock {
			inVain = s.waitsInVain(obstacle{source.Name, o.viaFeeder})
		}
	}
	feederIsItem := feeder != "" && !strings.Contains(feeder, "*") // a pattern stands for items that a trigger owes
	return inVain || feederIsItem && s.waitsInVain(obstacle{feeder, true})
}
