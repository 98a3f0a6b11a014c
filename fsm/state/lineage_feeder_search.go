package state

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// A follower is an item that comes after a pattern. A feeder is an unfinished item whose completion makes triggers post an item
// of that pattern (see lineage_feeders.go), or a job that replaces its children (lineage_feeder_jobs.go).
// This file searches for a feeder that a follower must wait for. The search passes over
// a feeder that is stuck, which means that it waits for something that will not come by itself.

// maxStuckWork bounds the work of finding out whether a blocked feeder is stuck. Beyond that bound, the follower waits for the
// feeder. If the feeder is stuck after all, reads report the follower as stuck.
const maxStuckWork = limits.WorkPerEntry / 2

// aboveAllKeys sorts after every key, so a prefix plus aboveAllKeys sorts after all keys with that prefix.
const aboveAllKeys = "\x7f"

// feederSearch is the part of a search that one commit does. It walks the keys in descending order, because workers mostly
// take them in ascending order: the feeder that it finds is then among the last to end. Pass 0 begins at the feeder
// that was found last, and pass 1 covers all keys.
type feederSearch struct {
	x          *Txn
	follower   *boardpb.Lease // it is pending, and has an After
	patterns   []Pattern      // they match the items whose completion leads, through triggers, to a pattern of that After
	passedOver uint64         // feeders of this pass that are parked, paused or stuck; FollowUp.PassedOver keeps it between commits

	inVain    map[obstacle]bool // caches the answers of waitsInVain
	scanned   int               // the keys that scan has looked at
	stuckWork int               // the work budget spent on finding stuck feeders; beyond maxStuckWork, no more are found

	waiters     map[string]bool // the items that wait for the follower; nil until mayWaitForFollower needs them
	waitersSeen int             // the visits that have filled waiters, with repeats; from maxWaiters on, waiters may lack some
}

// obstacle is an item or a pattern that a feeder waits for.
type obstacle struct {
	name string
	// viaFeeder says that the search came here through the feeder of another follower. That follower stops waiting by itself if
	// its feeder is stuck. So such an obstacle counts only if it leads back to the follower of this search, in a cycle.
	viaFeeder bool
}

// advanceFeeder continues the search that the follow-up f stands for. A follow-up is stored work for later commits. This must be
// the only work of its Txn, because it reads committed statuses.
func (x *Txn) advanceFeeder(f *boardpb.FollowUp) {
	follower := x.Lease(f.Key)
	if len(activeAfter(follower)) == 0 {
		// f.Key is not a pending follower. With Recheck set, f only asks for all followers to search again (see setFeeder).
		x.endFollowUp(f)
		if f.Recheck {
			x.RecheckFeeders()
		}
		return
	}
	// fed has the patterns that the follower comes after. s.patterns has those of the items that can feed them.
	fed := widestPatterns(follower.After)
	triggers := x.b.triggers.awaited
	s := feederSearch{x: x, follower: follower, patterns: feederPatterns(slices.Clone(triggers), fed), passedOver: f.PassedOver, inVain: map[obstacle]bool{}}
	x.s.budget.Spend(changePrice(follower) + limits.KeyWork*len(triggers)*(len(fed)+len(s.patterns)))
	var found, next string // the feeder, and the key at which a later commit goes on
	// Items that a trigger has yet to post count as a feeder too. The pattern of their keys stands for them.
	eachOwed(&x.b.lineage.owed.byKey, triggers, func(prefix string, _ uint64) {
		if postsIntoAny(prefix, fed) || postsIntoAny(prefix, s.patterns) {
			found = prefix + "*"
		}
	})
	pass, from := f.Pass, f.From
	if isAtStart := pass == 0 && from == ""; isAtStart && found == "" {
		found = s.feedingJob()
	}
	if found == "" && pass == 0 {
		// If pass 0 ends without a feeder, pass 1 follows, unless the follower has to wait in any case.
		found, next = s.scan(cmp.Or(from, follower.Lineage.GetFeeder()))
		if found == "" && next == "" && !s.waitsAnyway() {
			pass = 1
			from = aboveAllKeys
			s.passedOver = 0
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
	hasNone := found == "" && pass > 0
	x.setFeeder(follower, found, hasNone, s.passedOver)
}

// setFeeder stores the result of a search in a follower. hasNone says that a search of all keys has found no feeder.
func (x *Txn) setFeeder(follower *boardpb.Lease, feeder string, hasNone bool, passedOver uint64) {
	// The stored count of feeders that were passed over stays, unless the search was complete and the follower is not running.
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
	x.PutLease(follower)
	// A follower whose pattern has had no item yet is stuck unless it has a feeder. So when it gains or loses its feeder, the
	// feeders that wait for it may become stuck or free, and all followers must search again.
	if follower.Unmatched != 0 && (feeder == "") != (old == "") && x.mayHoldUpFeeders(follower) {
		x.putFollowUp(&boardpb.FollowUp{Kind: feederLeft, Key: aboveAllKeys, Recheck: true})
	}
}

// waitsAnyway tells whether the follower cannot be claimed for other reasons, so that the search of all keys can be put off. It
// is false if a pattern of the follower has had no item yet, because without a feeder the follower would count as stuck.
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
	var ranges []string // the prefixes, without those that a shorter one covers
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
			// The cache s.inVain is lost when this commit ends. So even with the budget spent, the scan goes on until it has seen
			// enough keys to be worth the work that filled the cache.
			if s.scanned > s.stuckWork/limits.ReadWork && s.x.s.budget.Spent() {
				next = key
				return false
			}
			s.scanned++
			s.x.s.budget.Spend(limits.KeyWork * len(s.patterns))
			workBefore := s.stuckWork
			if s.mustAwait(key, r.newest().now) {
				// The answer is in doubt if the check for being stuck ran out of work, and earlier feeders had used a part of
				// that work. The next commit then judges this feeder again, with all of maxStuckWork.
				isInDoubt := workBefore > 0 && s.stuckWork > maxStuckWork
				if isInDoubt {
					found, next = "", key
				} else {
					found = key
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
	if hasEnded || key == s.follower.Key || !s.feedsTrigger(key) {
		return false
	}
	s.x.s.budget.Spend(2 * limits.ReadWork)
	l := stored.lease()
	// A peer comes after the same pattern as the follower, and matches that pattern itself. The follower does not wait for peers.
	isPeer := false
	Patterns(l.After, func(entry string, _ uint32) {
		p, _ := ParsePattern(entry)
		isPeer = isPeer || slices.Contains(s.follower.After, entry) && p.Match(key)
	})
	if !l.Posted || isPeer || lineage.RootPos(l) >= max(s.follower.PostedPos, s.follower.Lineage.GetAfterPos()) {
		return false
	}
	canRun := s.canRun(l)
	if !canRun {
		s.passedOver++
	}
	return canRun
}

func (s *feederSearch) feedsTrigger(key string) bool {
	return slices.ContainsFunc(s.patterns, func(p Pattern) bool { return p.Match(key) })
}

// canRun tells whether a feeder will end without somebody's help. A pause does not stop one that is running.
func (s *feederSearch) canRun(l *boardpb.Lease) bool {
	if isHeld(l) {
		return true
	}
	mayBeGranted := l.Pending() && !s.x.HoldOn(l.Key).Stops()
	return mayBeGranted && !s.waitsInVain(obstacle{name: l.Key})
}

// waitsInVain tells whether an obstacle stays until somebody acts, or until the follower has run.
func (s *feederSearch) waitsInVain(o obstacle) (inVain bool) {
	if known, seen := s.inVain[o]; seen || s.stuckWork > maxStuckWork {
		return known
	}
	// This provisional answer ends the recursion if the search meets o again.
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
	s.spend(limits.ReadWork * (1 + len(l.Needs) + len(l.After)))
	// The item is blocked. It waits in vain if its job waits for the follower, if one of its patterns has no item and none is to
	// come, or if one of its sources or its own feeder waits in vain.
	if l.Wait != "" {
		inVain = s.x.Awaited(l.Key, l.Wait, s.follower.Key) != nil || !handsOnAnyResult(s.x) && s.isKnownWaiter(l)
	}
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
	return inVain || feederIsItem && s.waitsInVain(obstacle{name: feeder, viaFeeder: true})
}

// maxWaiters bounds the search for the items that wait for a follower.
const maxWaiters = maxStuckWork / (2 * limits.ReadWork)

// mayWaitForFollower tells whether an item waits for the follower, directly or not. If too many do, any item that waits may, because
// a wrong no would leave both waiting for ever.
func (s *feederSearch) mayWaitForFollower(l *boardpb.Lease) bool {
	if !WaitsForItems(l) || l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		return false
	}
	if s.waiters == nil {
		s.findWaiters()
	}
	return s.waiters[l.Key] || s.waitersSeen >= maxWaiters
}

// isKnownWaiter is mayWaitForFollower without the doubtful cases, in which a follower must still wait for a trigger's feeder.
func (s *feederSearch) isKnownWaiter(l *boardpb.Lease) bool {
	return s.mayWaitForFollower(l) && s.waiters[l.Key]
}

func (s *feederSearch) findWaiters() {
	s.waiters = map[string]bool{}
	todo := []*boardpb.Lease{s.follower}
	visit := func(w *boardpb.Lease) bool {
		s.x.s.budget.Spend(2 * limits.ReadWork)
		if s.waitersSeen++; w.Pending() && !s.waiters[w.Key] {
			s.waiters[w.Key], todo = true, append(todo, w)
		}
		return s.waitersSeen < maxWaiters
	}
	search := CycleSearch{entered: map[string]bool{}}
	for ; len(todo) > 0 && s.waitersSeen < maxWaiters; todo = todo[1:] {
		search.waitersOf(s.x, todo[0], visit)
		eachKeyOf(&s.x.b.lineage.feeders.pairs, todo[0].Key, func(key string) bool { return key == s.follower.Key || visit(s.x.Lease(key)) })
	}
}
