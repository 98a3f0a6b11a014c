package state

import (
	"iter"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// This file decides whether a group is at its limit (see queue_groups.go). Each group with ready or running items keeps that answer
// in its standing, and every change of its leases or its record renews it. The queues order the groups by it, so a claim never
// looks at a group that it cannot have.

// groupHold says how long a group must wait. The kinds that last longer sort later.
type groupHold uint8

const (
	groupOpen    groupHold = iota
	groupKept              // only within AsIfFull: its room is kept for claims that wait
	groupBusy              // until one of its jobs ends
	groupTimed             // until a window slides
	groupStopped           // until somebody changes its budget
)

// holdOfGroup tells whether the rule of a group allows one more grant, with so many of its leases held.
func (x *Txn) holdOfGroup(g *turnGroup, running int32) groupHold {
	of := x.Rule(g.rule.pattern.text)
	if of.GetEach() == nil {
		return groupOpen
	}
	return holdUnder(defaultsForHold(of.Each, g), x.storedRuleOf(g), running)
}

// holdUnder is the hold of a group under some default limits. stored is its record, or nil.
func holdUnder(each *boardpb.EachLimits, stored *boardpb.QueueRule, running int32) groupHold {
	state := RuleState{Running: int(running)}
	if stored != nil {
		state.QueueRule = withDefaults(stored, each)
	} else {
		state.QueueRule = each.AsRule()
	}
	return kindOfHold(state.holdOnOneFreeKey())
}

func kindOfHold(h Hold) groupHold {
	switch {
	case h.Why == "":
		return groupOpen
	case h.Stops():
		return groupStopped
	case h.Until > 0:
		return groupTimed
	}
	return groupBusy
}

// reviewGroups renews the holds of all groups of a rule from the committed records, when it begins or ceases to limit them.
func (b *board) reviewGroups(r *ruleIndex) {
	of, _ := ruleTable.on(b).get(r.pattern.text)
	for _, g := range r.groups { // in any order, because each group only moves within ordered sets
		b.meter.spend(1)
		next := g.standing
		next.hold = groupOpen
		if r.limitsGroups {
			stored, _ := groupRuleTable.on(b).get(g.id)
			next.hold = holdUnder(defaultsForHold(of.Each, g), stored, g.running)
		}
		g.move(next)
		g.committed = g.standing
	}
}

// linkPeers finds the peers of each rule that limits its groups.
func (b *board) linkPeers() {
	var fair []*ruleIndex
	ruleTable.on(b).scan(func(_ string, rec *Record[*boardpb.QueueRule]) bool {
		if !rec.newest().TakesTurns() {
			return true
		}
		if p, why := ParsePattern(rec.newest().Pattern); why == "" {
			fair = append(fair, b.rules.get(p))
		}
		return true
	})
	for _, r := range fair {
		r.peers = nil
		for _, other := range fair {
			if r.limitsGroups && other != r && other.groupAt == r.groupAt && other.pattern.Overlaps(r.pattern) {
				r.peers = append(r.peers, other)
			}
		}
	}
}

// groupState is ruleState for the group of a key, under a rule that limits its groups.
func (x *Txn) groupState(r *ruleIndex, key string) RuleState {
	name := r.nameIn(key)
	state := RuleState{Matcher: r.pattern.OfGroup(name)}
	if of := x.Rule(r.pattern.text); of != nil {
		state.QueueRule = x.GroupRule(of, name)
	}
	if g := r.groups[name]; g != nil {
		state.Running = int(g.running)
	}
	return state
}

// statesOf yields the rules of a key, and those of its groups.
func (x *Txn) statesOf(key string) iter.Seq[RuleState] {
	return func(yield func(RuleState) bool) {
		for _, r := range x.b.rulesOf(key) {
			if !yield(x.ruleState(r)) || r.limitsGroups && !yield(x.groupState(r, key)) {
				return
			}
		}
	}
}

// holdByGroups adds the holds of a key's groups to h. rules are those of the key.
func (x *Txn) holdByGroups(h Hold, rules []*ruleIndex, key string) Hold {
	for _, r := range rules {
		if !r.limitsGroups {
			continue
		}
		switch g := r.groups[r.nameIn(key)]; {
		case !x.groupFitsBatch(r, key):
			h = h.or(Hold{Why: boardpb.FieldOtherBudget})
		case g != nil && g.hold == groupOpen:
		case g != nil && g.hold == groupKept:
			h = h.or(Hold{Why: boardpb.FieldRunningLimit, Rule: x.groupRuleOfKey(r, key)})
		default:
			h = h.or(x.groupState(r, key).holdOnOneFreeKey())
		}
	}
	return h
}

// batchGroup returns the group of a rule to which the batch that is being claimed must keep, or "" if it may mix them.
func (x *Txn) batchGroup(r *ruleIndex) string {
	if x.batchWith == "" || !budgetsGroups(x.Rule(r.pattern.text)) || !r.pattern.Match(x.batchWith) {
		return ""
	}
	return r.nameIn(x.batchWith)
}

func (x *Txn) groupFitsBatch(r *ruleIndex, key string) bool {
	name := x.batchGroup(r)
	return name == "" || name == r.nameIn(key)
}

// keyFitsBatch is fitsBatch for the rules and the groups of a key.
func (x *Txn) keyFitsBatch(key string) bool {
	rules := x.b.rulesOf(key)
	return x.fitsBatch(rules) && !slices.ContainsFunc(rules, func(r *ruleIndex) bool { return r.limitsGroups && !x.groupFitsBatch(r, key) })
}

// limitedOffers is the part of readyQueue.offers for a section under a rule that limits its groups.
func (s *section) limitedOffers(x *Txn, offers []offer, after uint64, skip func(key string) bool) []offer {
	s.buildLanes()
	batch := ""
	for _, r := range s.rules {
		switch {
		case !r.limitsGroups:
		case r.groupAt == s.fair.groupAt:
			batch = max(batch, x.batchGroup(r)) // the same name for each such rule, or ""
		default: // a rule further out has the whole section in one group, which the fixed part of the inner pattern names
			inner := s.fair.pattern.text
			if r.holdOfGroupNamed(r.nameIn(inner)) != groupOpen || !x.groupFitsBatch(r, inner) {
				return offers
			}
		}
	}
	if batch == "" {
		return append(offers, offer{queued: s.firstOpen(after, skip), rules: s.rules},
			offer{queued: s.firstInTurn(after, skip), rules: s.rules, inTurn: true})
	}
	if l := s.fair.groups[batch].laneIn(s); l != nil && l.hold == groupOpen {
		item, _ := l.first(after, skip)
		offers = append(offers, offer{queued: item, rules: s.rules})
	}
	return offers
}

func (r *ruleIndex) holdOfGroupNamed(name string) groupHold {
	if g := r.groups[name]; g != nil {
		return g.hold
	}
	return groupOpen
}

func (s *section) isLimited() bool {
	return slices.ContainsFunc(s.rules, func(r *ruleIndex) bool { return r.limitsGroups })
}

// firstOpen is section.first without the groups that are at their limits. It gives up after maxSkipped groups.
func (s *section) firstOpen(after uint64, skip func(key string) bool) (best queued) {
	if len(s.limiting) == 0 {
		return s.first(after, skip)
	}
	groupsTried := 0
	s.heads.Scan(func(head queued) bool {
		if skip == nil && head.pos > after && head.before(best) { // nearly always, and it spares a look at the group
			best = head
		}
		if !head.before(best) {
			return false
		}
		item, tried := s.fair.groupOf(head.key).laneIn(s).first(after, skip)
		if item.before(best) {
			best = item
		}
		if tried {
			groupsTried++
		}
		return groupsTried < maxSkipped
	})
	return best
}

// holdByGroups is the hold of the section's group that may start soonest. So it is a spent budget only if all its groups wait for one.
func (s *section) holdByGroups(x *Txn) (h Hold) {
	s.buildLanes()
	s.turns.Scan(func(t turn) bool {
		h = x.HoldOn(t.group.laneIn(s).items.first().key)
		return false
	})
	return h
}

// sampleOpen is the part of SampleClaimable for a section under a rule that limits its groups. The usual sample may have only items
// of groups at their limits, so this adds the first items of some others.
func (s *section) sampleOpen(x *Txn, after uint64, each func(key string)) {
	ifOpen := func(key string) {
		if x.HoldOn(key).Why == "" {
			each(key)
		}
	}
	for i := range s.byPriority {
		s.byPriority[i].sample(after, x.NextQueuePos(), ifOpen)
	}
	s.buildLanes()
	n := 0
	s.heads.Scan(func(head queued) bool {
		if head.pos > after {
			ifOpen(head.key)
		}
		n++
		return n < sampledHead
	})
}

// switchesEach tells whether only one of two versions of a rule has limits for each group. Either may be nil.
func switchesEach(old, r *boardpb.QueueRule) bool {
	return (old.GetEach() == nil) != (r.GetEach() == nil)
}

// hasOpened tells whether this Txn lets a group start an item that it could not start before.
func (g *turnGroup) hasOpened() bool { return g.committed.hold != groupOpen && g.hold == groupOpen }

// easesGroups tells whether a waiting claim may get an item of some group of a rule now, and could not before this Txn.
func (x *Txn) easesGroups(r *ruleIndex) bool {
	if !r.limitsGroups {
		return false
	}
	old, _ := ruleTable.on(x.b).get(r.pattern.text)
	return switchesEach(old, x.Rule(r.pattern.text)) || slices.ContainsFunc(x.turns, func(g *turnGroup) bool {
		// A claim of several keys, or a takeover, may fit after any change.
		return g.rule == r && (x.b.wanted.uneven > 0 || g.hasOpened() && (g.ready > 0 || x.awaitedByName(r.pattern.OfGroup(g.name()))))
	})
}

// keepOpenedGroups is the part of AsIfFull for groups. It returns a function that undoes it.
func (x *Txn) keepOpenedGroups(patterns []Pattern) (undo func()) {
	var kept []*turnGroup
	for _, g := range x.turns {
		if g.hasOpened() && slices.ContainsFunc(patterns, func(p Pattern) bool { return p.text == g.rule.pattern.text }) {
			kept = append(kept, g)
		}
	}
	set := func(hold groupHold) {
		for _, g := range kept {
			next := g.standing
			next.hold = hold
			g.move(next)
		}
	}
	set(groupKept)
	return func() { set(groupOpen) }
}

// waitsForTime tells whether time alone will let a ready item of the group start.
func (s standing) waitsForTime() bool { return s.ready > 0 && s.hold == groupTimed }

// changesTimedGroups tells whether a group has begun or ceased to wait for a window to slide.
func (x *Txn) changesTimedGroups() bool {
	return slices.ContainsFunc(x.turns, func(g *turnGroup) bool { return g.waitsForTime() != g.committed.waitsForTime() })
}
