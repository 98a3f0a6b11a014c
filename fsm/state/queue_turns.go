package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Under a fair rule, groups of keys take turns at being claimed. A key's group is named by the segment in which the rule's
// pattern has its first star: under jobs/**, the key jobs/a/1 is in the group a.
//
// A group has a stored record only while it has a ready item. The record says since when the group has been waiting: since its
// last grant, or else since its first item became ready. Everything else is derived from the leases. In a fork of an earlier rev,
// a group that no longer waits in the source counts as having waited longest.

var turnTable = new(plainTable[*boardpb.GroupTurn]) // constant: the table, indexed by id

func (e *encoder) groupTurn(board string, v *boardpb.GroupTurn) Sum {
	e.start('q', board)
	e.str(v.Id)
	e.u64(v.SincePos)
	return e.sum()
}

func (f *forking) turns() {
	turnTable.walk(f.then, func(v *boardpb.GroupTurn) bool { return f.carry("group_turn", v, 0) })
}

// matchTurnsToItems leaves a fork with a record for exactly those groups that have a ready item, because readers list the groups by their
// records. The board keeps no history of those. It runs when the groups have been counted.
func (f *forking) matchTurnsToItems() {
	b, t := f.b, turnTable.on(f.b)
	ruleTable.walk(f.then, func(rule *boardpb.QueueRule) bool {
		r := b.rules.get(patternOf(rule))
		for name := range namesIn(f.then, turnTable, RuleState{QueueRule: rule}, "") {
			if g := r.groups[name]; g == nil || g.ready == 0 {
				b.sum = b.sum.minus(t.drop(0, groupID(rule.Pattern, name)))
			}
		}
		for _, name := range slices.Sorted(maps.Keys(r.groups)) {
			if g := r.groups[name]; g.ready > 0 && t.find(g.id) == nil {
				v := &boardpb.GroupTurn{Id: g.id}
				sum := f.s.enc.groupTurn(b.name, v)
				b.sum = b.sum.plus(sum).minus(t.put(0, g.id, v, sum))
			}
		}
		return true
	})
}

// turnGroup is a group with ready or running items. A Txn changes it at once instead of staging the change, so that a claim in
// the same command as a completion sees what the completion did. discardTurns undoes the change if the Txn does not commit.
type turnGroup struct {
	id string // the id of its stored record: the rule's pattern, a space and the group's name
	standing
	committed standing                    // its standing before the running Txn changed it; valid only while touched is set
	touched   bool                        // it is in Txn.turns
	rule      *ruleIndex                  // the fair rule, whose map groups holds this one
	lanes     []lane                      // one for each section that has built its lanes and has a ready item of the group
	room      [1]lane                     // the array behind lanes while that has one element, so that a claim follows one pointer less
	record    *summed[*boardpb.GroupTurn] // its stored record if known, so that a grant need not look it up
	limits    *summed[*boardpb.QueueRule] // likewise that of its rule, which may have been dropped since
}

// standing is what decides when it is a group's turn.
// Once a group has lanes, only turnGroup.move may change it, because their sections order the groups by it.
type standing struct {
	running, ready int32  // its held leases, and its ready items; a Txn that leaves both at 0 drops the group
	since          uint64 // the queue position at which it began to wait; a commit stores it in GroupTurn if ready > 0

	hold groupHold // whether its own limits allow a grant; always groupOpen unless its rule limits each group
}

func (s standing) hasItems() bool { return s.running+s.ready > 0 }

func (s *standing) count(l *boardpb.Lease, sign int32) {
	if isHeld(l) {
		s.running += sign
	} else if l.GetQueuePos() > 0 {
		s.ready += sign
	}
}

func (r *ruleIndex) fair() bool { return r.groups != nil }

func (g *turnGroup) name() string { return g.id[len(g.rule.pattern.text)+1:] }

// nameIn returns the name of a key's group under a fair rule.
func (r *ruleIndex) nameIn(key string) string { return segmentAt(key, r.groupAt) }

func (r *ruleIndex) groupOf(key string) *turnGroup { return r.groupNamed(r.nameIn(key)) }

// knownGroup returns a group of a fair rule, or nil if it has no ready or running item. r.recent caches the last answer.
func (r *ruleIndex) knownGroup(name string) *turnGroup {
	if r.recent == nil || r.recent.name() != name {
		r.recent = r.groups[name]
	}
	return r.recent
}

// groupNamed is knownGroup, but makes the group if need be.
func (r *ruleIndex) groupNamed(name string) *turnGroup {
	if r.knownGroup(name) == nil {
		r.recent = &turnGroup{id: groupID(r.pattern.text, name), rule: r}
		r.recent.lanes = r.recent.room[:0]
		r.groups[r.recent.name()] = r.recent
	}
	return r.recent
}

// countForTurns updates the groups of a key when a Txn changes its lease from old to l.
func (x *Txn) countForTurns(old, l *boardpb.Lease) {
	if x.b.fairRules == 0 {
		return
	}
	countsAsBefore := isHeld(old) == isHeld(l) && old.GetQueuePos() == l.QueuePos
	if countsAsBefore || x.Space(l.Key) == nil {
		return
	}
	for _, r := range x.b.rulesOf(l.Key) {
		if !r.fair() {
			continue
		}
		g := x.touchTurnGroup(r.groupOf(l.Key))
		next := g.standing
		next.count(old, -1)
		next.count(l, +1)
		// The group begins to wait anew when it gets a grant, or its first ready item.
		if isHeld(l) || g.ready == 0 && next.ready > 0 {
			next.since = x.takeQueuePos()
		}
		if r.limitsGroups && next.running != g.running {
			next.hold = x.holdOfGroup(g, next.running)
		}
		g.move(next)
		if r.limitsGroups && !next.hasItems() {
			x.forgetIdleGroup(g)
		}
	}
}

// touchTurnGroup must come before a Txn changes a group, its leases or its record.
func (x *Txn) touchTurnGroup(g *turnGroup) *turnGroup {
	if g.touched {
		return g
	}
	if g.rule.limitsGroups {
		x.touchRule(g.rule)
		if isNew := !g.hasItems(); isNew {
			g.hold = x.holdOfGroup(g, 0)
		}
	}
	g.touched = true
	g.committed = g.standing
	x.turns = append(x.turns, g)
	return g
}

func (x *Txn) commitTurns(at uint64) {
	for _, g := range x.turns {
		if g.ready == 0 || g.since != g.committed.since {
			x.storeTurn(at, g)
		}
		g.committed = g.standing
	}
}

// storeTurn writes the record of a group straight into the table, or drops it if the group has no ready item.
func (x *Txn) storeTurn(at uint64, g *turnGroup) {
	t := turnTable.on(x.b)
	// The table caches its last lookup in t.last. Filling that cache saves the search below.
	if g.record != nil {
		t.last.key, t.last.record = g.id, g.record
	}
	x.b.unpublished |= 1 << turnTable.position
	if g.ready == 0 {
		x.account(t.drop(at, g.id), Sum{})
	} else {
		v := &boardpb.GroupTurn{Id: g.id, SincePos: g.since}
		sum := x.s.enc.groupTurn(x.b.name, v)
		x.account(t.put(at, g.id, v, sum), sum)
	}
	g.record = t.last.record
}

// discardTurns puts the groups back as they were last committed, and forgets those without ready or running items. It also runs
// after a commit.
func (x *Txn) discardTurns() {
	for _, g := range x.turns {
		g.move(g.committed)
		g.touched = false
		if !g.hasItems() {
			delete(g.rule.groups, g.name())
			g.rule.recent = nil
		}
	}
	clear(x.turns)
	x.turns = x.turns[:0]
}

// countGroups makes a rule fair, and counts the items of its groups. It returns the groups with ready items. Each is marked as
// waiting since the queue position of its oldest ready item.
func (b *board) countGroups(r *ruleIndex) (waiting []*turnGroup) {
	b.fairRules++
	r.groups = map[string]*turnGroup{}
	r.groupAt = r.pattern.groupAt()
	b.eachMatching(r.pattern, func(l *boardpb.Lease) {
		if l.QueuePos == 0 && !isHeld(l) {
			return
		}
		g := r.groupOf(l.Key)
		g.count(l, +1)
		if l.QueuePos > 0 {
			g.since = min(cmp.Or(g.since, l.QueuePos), l.QueuePos)
			if g.ready == 1 {
				waiting = append(waiting, g)
			}
		}
	})
	r.openGroups, r.timedGroups = len(waiting), 0
	return waiting
}

// recountTurns derives the groups of a fair rule from the records.
func (b *board) recountTurns(r *ruleIndex) {
	for _, g := range b.countGroups(r) {
		v, _ := turnTable.on(b).get(g.id)
		g.since = v.GetSincePos()
	}
}

// switchTurns makes a rule fair if it is not, and otherwise ends its fairness and drops the records of its groups. The caller
// must then regroup the queues.
func (x *Txn) switchTurns(at uint64, r *ruleIndex) {
	if !r.fair() {
		for _, g := range x.b.countGroups(r) {
			x.storeTurn(at, g)
		}
		return
	}
	r.groups = nil
	r.recent = nil
	x.b.fairRules--
	prefix := groupID(r.pattern.text, "")
	records := turnTable.on(x.b).index.Copy() // a copy, because the walk changes the table
	records.Ascend(prefix, func(id string, _ *Record[*boardpb.GroupTurn]) (within bool) {
		if within = strings.HasPrefix(id, prefix); within {
			x.storeTurn(at, &turnGroup{id: id}) // this group has no ready item, so storeTurn drops the record
		}
		return within
	})
}
