package state

import (
	"slices"

	"raftboard/fsm/ordered"
)

// Under a fair rule, groups of keys take turns (see queue_turns.go). This file chooses the next item: it comes from the group
// with the fewest running items, and among those from the one that has waited longest.
//
// The ready queue is divided into sections. The items of one section have the same assignee and the same rules.

// lane holds the ready items of one group in one section. A section under a fair rule thus holds each item twice: in its own
// order, and in a lane. The first claim on a section builds its lanes. No answer depends on when they are built.
//
// Fair rules may be nested. Only the innermost one needs lanes, because each rule further out has all items of the section in one
// group.
type lane struct {
	section *section   // section.turns has an entry for the lane's group
	items   queuedList // never empty, because a lane goes with its last item
	hold    groupHold  // the longest among the groups of this name under section.limiting
}

// turn is the place of a group among the others. It repeats the group's numbers, so that a search follows no pointer.
type turn struct {
	hold    groupHold // that of the lane, so the groups at their limits come last
	running int32     // this and since always equal those in group.standing
	since   uint64
	group   *turnGroup
}

func (g *turnGroup) turn() turn { return turn{groupOpen, g.running, g.since, g} }

func (l *lane) turn(g *turnGroup) turn { return turn{l.hold, g.running, g.since, g} }

func (a turn) Before(b turn) bool {
	if a.hold != b.hold {
		return a.hold < b.hold
	}
	if a.running != b.running {
		return a.running < b.running
	}
	if a.since != b.since {
		return a.since < b.since
	}
	return a.group != b.group && a.group.id < b.group.id
}

func (a queued) Before(b queued) bool { return a.before(b) }

// move gives a group a new standing, and with it a new place among the groups in each of its sections.
func (g *turnGroup) move(to standing) {
	from := g.standing
	g.standing = to
	g.rule.countGroup(from, -1)
	g.rule.countGroup(to, +1)
	g.placeLanes(from)
	if from.hold != to.hold {
		for _, r := range g.rule.peers {
			if peer := r.groups[g.name()]; peer != nil {
				peer.placeLanes(peer.standing)
			}
		}
	}
}

func (r *ruleIndex) countGroup(s standing, sign int) {
	if s.ready > 0 && s.hold == groupOpen {
		r.openGroups += sign
	} else if s.waitsForTime() {
		r.timedGroups += sign
	}
}

// placeLanes moves the lanes of a group from the places of an earlier standing to those that they should have.
func (g *turnGroup) placeLanes(from standing) {
	for i := range g.lanes {
		l := &g.lanes[i]
		s, was := l.section, turn{l.hold, from.running, from.since, g}
		l.hold = s.holdOfLane(g)
		if is := l.turn(g); is != was {
			s.turns.Delete(was)
			s.turns.Set(is)
		}
		switch {
		case was.hold == groupOpen && l.hold != groupOpen:
			s.heads.Delete(l.items.first())
		case was.hold != groupOpen && l.hold == groupOpen:
			s.heads.Set(l.items.first())
		}
	}
}

func (s *section) holdOfLane(g *turnGroup) (hold groupHold) {
	for _, r := range s.limiting {
		if r == g.rule {
			hold = max(hold, g.hold)
		} else {
			hold = max(hold, r.holdOfGroupNamed(g.name()))
		}
	}
	return hold
}

// first returns the most urgent item, or the zero item.
func (c *queuedList) first() queued {
	item, _ := (*ordered.List[queued])(c).Min()
	return item
}

// laneIn returns the lane of a group in a section, or nil. g may be nil.
func (g *turnGroup) laneIn(s *section) *lane {
	for i := 0; g != nil && i < len(g.lanes); i++ {
		if g.lanes[i].section == s {
			return &g.lanes[i]
		}
	}
	return nil
}

func (s *section) addToLane(item queued) {
	g := s.fair.groupOf(item.key)
	l := g.laneIn(s)
	if l == nil {
		g.lanes = append(g.lanes, lane{section: s, hold: s.holdOfLane(g)})
		// g.room is the array behind g.lanes while that has one lane. With more, append has moved them, so the old copy can go.
		if len(g.lanes) > 1 {
			clear(g.room[:])
		}
		l = &g.lanes[len(g.lanes)-1]
		s.turns.Set(l.turn(g))
	}
	if l.showsHead() && item.before(l.items.first()) {
		if l.items.Len() > 0 {
			s.heads.Delete(l.items.first())
		}
		s.heads.Set(item)
	}
	l.items.Set(item)
}

// showsHead tells whether the first item of the lane is in section.heads.
func (l *lane) showsHead() bool { return len(l.section.limiting) > 0 && l.hold == groupOpen }

func (g *turnGroup) leave(s *section) {
	g.lanes = slices.DeleteFunc(g.lanes, func(l lane) bool { return l.section == s })
}

func (s *section) removeFromLane(item queued) {
	g := s.fair.groupOf(item.key)
	l := g.laneIn(s)
	if l == nil || !l.items.Delete(item) {
		return
	}
	if wasHead := l.showsHead() && item.before(l.items.first()); wasHead {
		s.heads.Delete(item)
		if l.items.Len() > 0 {
			s.heads.Set(l.items.first())
		}
	}
	if l.items.Len() == 0 {
		s.turns.Delete(l.turn(g))
		g.leave(s)
	}
}

// buildLanes builds the lanes of a section that needs and lacks them. It tells whether the section is under a fair rule.
func (s *section) buildLanes() bool {
	if s.fair != nil {
		return true
	}
	// Find the innermost fair rule, whose groups begin furthest into the key.
	for _, r := range s.rules {
		if r.fair() && (s.fair == nil || r.groupAt > s.fair.groupAt) {
			s.fair = r
		}
	}
	if s.fair == nil {
		return false
	}
	for _, r := range s.rules {
		if r.limitsGroups && r.groupAt == s.fair.groupAt {
			s.limiting = append(s.limiting, r)
		}
	}
	for _, item := range s.matching(s.fair.pattern) {
		s.addToLane(item)
	}
	return true
}

func (s *section) dropLanes() {
	s.turns.Scan(func(t turn) bool { t.group.leave(s); return true })
	s.fair, s.turns, s.limiting, s.heads = nil, turnList{}, nil, queuedList{}
}

// firstInTurn returns the first item of the group whose turn it is, or the zero item. It ignores the queue positions up to after,
// and passes over the keys that skip accepts. If that leaves a group nothing, it tries the next group. It gives up on a group
// after maxSkipped items, and altogether after maxSkipped such groups.
func (s *section) firstInTurn(after uint64, skip func(key string) bool) (item queued) {
	groupsTried := 0
	s.turns.Scan(func(t turn) bool {
		if t.hold != groupOpen {
			return false
		}
		s.fair.recent = t.group // a cache, because the claim will ask for this group again
		var tried bool
		item, tried = t.group.laneIn(s).first(after, skip)
		if tried {
			groupsTried++
		}
		return item.pos == 0 && groupsTried < maxSkipped
	})
	return item
}

// first is section.first for one lane. tried tells whether the lane has any item with a position above after.
func (l *lane) first(after uint64, skip func(key string) bool) (item queued, tried bool) {
	itemsTried := 0
	l.items.Scan(func(next queued) bool {
		if next.pos > after {
			itemsTried++
			if skip == nil || !skip(next.key) {
				item = next
			}
		}
		return item.pos == 0 && itemsTried < maxSkipped
	})
	return item, itemsTried > 0
}

// offer is an item that a section puts forward for a claim, with its rules from the outermost one in.
type offer struct {
	queued // its pos is 0 if the section has nothing for this claim
	rules  []*ruleIndex
	inTurn bool // its section has already taken it from the group whose turn it is
}

// choose returns the key of the most urgent offer. But if that offer is under a fair rule, it finds the group whose turn it is,
// and chooses again among the offers of that group. So a rule decides which of its own items is granted, but not whether they
// come before the items outside it.
func choose(offers []offer) string {
	var first offer
	for _, o := range offers {
		if o.before(first.queued) {
			first = o
		}
	}
	for _, r := range first.rules {
		if !r.fair() || len(offers) == 1 {
			continue
		}
		under := func(o offer) bool { return o.pos > 0 && slices.Contains(o.rules, r) }
		next := r.groupOf(first.key)
		for _, o := range offers {
			if under(o) && r.groupOf(o.key).turn().Before(next.turn()) {
				next = r.groupOf(o.key)
			}
		}
		// next is now the group whose turn it is. If all offers are of that group, the next rule further in decides.
		ofNext := slices.DeleteFunc(offers, func(o offer) bool { return !under(o) || r.groupOf(o.key) != next })
		if len(ofNext) < len(offers) {
			return choose(ofNext)
		}
	}
	return first.key
}

// TakeTurns tells whether several of the keys are ready under fair rules, so that each grant changes which is next.
func (x *Txn) TakeTurns(keys []string) bool {
	fair := func(key string) bool {
		return x.b.fairRules > 0 && slices.ContainsFunc(x.b.rulesOf(key), (*ruleIndex).fair) && x.Lease(key).GetQueuePos() > 0
	}
	i := slices.IndexFunc(keys, fair)
	return i >= 0 && slices.ContainsFunc(keys[i+1:], fair)
}
