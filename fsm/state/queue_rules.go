package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A queue rule decides when the keys that match its pattern may be granted to claims. It changes no item, so pausing a queue
// writes only one small record. The number of items that run under a rule is not stored, but derived from the leases.

var ruleTable = new(plainTable[*boardpb.QueueRule]) // constant: the table, indexed by pattern

func (e *encoder) rule(board string, v *boardpb.QueueRule) Sum {
	e.start('u', board)
	e.ruleFields(v)
	later := v.Each != nil || v.Own != nil || v.EachOf != "" || v.Group != "" || v.EachRev > 0
	if v.Fair || len(v.Budgets) > 0 || v.SetRev > 0 || later { // older records keep their digests
		e.message(&boardpb.QueueRule{Fair: v.Fair, Budgets: v.Budgets, SetRev: v.SetRev, Each: v.Each, EachOf: v.EachOf, Group: v.Group, Own: v.Own,
			EachRev: v.EachRev}, nil)
	}
	return e.sum()
}

// ruleFields hashes the fields that a rule has had from the start.
func (e *encoder) ruleFields(v *boardpb.QueueRule) {
	e.str(v.Pattern)
	e.flag(v.Paused)
	e.u64(uint64(v.MaxRunning))
	e.flag(v.Rate != nil)
	e.u64(uint64(v.Rate.GetCount()))
	e.i64(v.Rate.GetPerMs())
	e.flag(v.Open)
	e.flag(v.Finishing)
	e.str(v.Author)
	e.str(v.Reason)
	e.i64(v.WallMs)
	for _, g := range v.Grants {
		e.i64(g.TMs)
		e.u64(uint64(g.Count))
	}
}

// CloneRule copies a rule. The copy shares its lists and messages with r, because nobody changes those in place.
func CloneRule(r *boardpb.QueueRule) *boardpb.QueueRule {
	return &boardpb.QueueRule{Pattern: r.Pattern, Paused: r.Paused, MaxRunning: r.MaxRunning, Rate: r.Rate, Open: r.Open,
		Finishing: r.Finishing, Author: r.Author, Reason: r.Reason, WallMs: r.WallMs, Grants: r.Grants, Fair: r.Fair, Budgets: r.Budgets,
		SetRev: r.SetRev, Each: r.Each, EachOf: r.EachOf, Group: r.Group, Own: r.Own, EachRev: r.EachRev}
}

// RuleVersion changes whenever somebody changes the rule, and never by grants or spending. r may be nil, which has the version 0.
// So has a rule that only waits for the last item of a finished queue, because that rule vanishes by itself.
func RuleVersion(r *boardpb.QueueRule) uint64 {
	if r == nil || !hasSettings(r) {
		return 0
	}
	return max(r.SetRev, 1) // a rule from before feature level 7 has no SetRev
}

// NextSetRev is the version of a rule or a schedule that this commit changes. It is the commit's rev, so that it differs from that
// of a removed one with the same name. But a fork can have records from later revs than its own.
func (x *Txn) NextSetRev(old uint64) uint64 { return max(x.Rev(), old+1) }

// ruleIndex is what a board derives for one rule.
type ruleIndex struct {
	pattern Pattern
	alone   sectionName // the section of the ready queue for this rule's unassigned items that no other rule matches
	counts  ruleCounts  // of the committed leases that match, without locks on paths
	staged  ruleCounts  // what the open Txn adds to counts, so it may be negative; zero between Txns
	touched bool        // the open Txn has listed this rule in Txn.rules

	groups  map[string]*turnGroup // the groups of keys that take turns, by name; nil unless the rule is fair
	groupAt int                   // the offset in a key at which the name of its group begins; valid only with groups
	recent  *turnGroup            // nil, or the one of groups that was asked for last: a claim asks several times

	limitsGroups bool         // the committed rule has limits for each group, and so is fair
	peers        []*ruleIndex // the other fair rules with the same groups, whose lanes its limits may hold back
	openGroups   int          // those with a ready item that may start
	timedGroups  int          // those with a ready item that waits for a window to slide
}

type ruleCounts struct {
	running int // held leases, also those of keys that are no items
	pending int // items that have not ended, also the held ones
}

func (c *ruleCounts) add(l *boardpb.Lease, sign int) {
	if isHeld(l) {
		c.running += sign
	}
	if l.Pending() {
		c.pending += sign
	}
}

// rulesOf lists the rules that match a key, sorted by pattern. Callers must not change the list.
func (b *board) rulesOf(key string) (rules []*ruleIndex) {
	if b.rules.empty() || IsLock(key) {
		return nil
	} else if key == b.ruledKey { // the previous call asked for the same key
		return b.ruledBy
	}
	b.rules.matching(key, func(r *ruleIndex) {
		if rules == nil {
			rules = r.alone.rules // a ready-made list of only r, which saves an allocation
		} else {
			rules = append(slices.Clip(rules), r)
		}
	})
	if len(rules) > 1 {
		slices.SortFunc(rules, func(a, b *ruleIndex) int { return strings.Compare(a.pattern.text, b.pattern.text) })
	}
	b.ruledKey, b.ruledBy = key, rules
	return rules
}

// sectionOf names the section of the ready queue for an item. The items of one section have the same assignee and the same rules.
func (b *board) sectionOf(key, assignee string) sectionName {
	name := sectionName{text: assignee, rules: b.rulesOf(key)}
	if assignee == "" && len(name.rules) == 1 {
		return name.rules[0].alone
	}
	for _, r := range name.rules {
		name.text += r.alone.text
	}
	return name
}

// addRule indexes a rule, and counts nothing for it.
func (b *board) addRule(pattern string) *ruleIndex {
	p, _ := ParsePattern(pattern) // checked when it was set
	r := &ruleIndex{pattern: p}
	r.alone = sectionName{text: "\x00" + pattern, rules: []*ruleIndex{r}}
	b.rules.add(p, r)
	b.ruledKey, b.ruledBy = "", nil // forget the last answer of rulesOf
	return r
}

// indexRules rebuilds the index of the rules, with zero counts. It is the start of a recount, which then adds each lease to the
// counts of its rules.
func (b *board) indexRules() {
	b.rules = patternMap[*ruleIndex]{}
	b.fairRules = 0
	// tableMemory adds up any measure of a table's records. Here it counts the budgets of all rules.
	b.budgets = tableMemory(b, ruleTable, budgetsIn)
	b.groupBytes = tableMemory(b, groupRuleTable, groupRuleMemory)
	var limiting []*ruleIndex
	ruleTable.on(b).scan(func(pattern string, rec *Record[*boardpb.QueueRule]) bool {
		if _, why := ParsePattern(pattern); why == "" { // only a forged file has a bad pattern, and a later check refuses it
			if r := b.addRule(pattern); rec.newest().TakesTurns() {
				b.recountTurns(r)
				r.limitsGroups = rec.newest().Each != nil
				if r.limitsGroups {
					limiting = append(limiting, r)
				}
			}
		}
		return true
	})
	b.followEach(limiting)
}

// followEach runs when the committed rules have changed in how they treat groups. changed are those that begin or cease to limit them.
func (b *board) followEach(changed []*ruleIndex) {
	b.linkPeers()
	for _, r := range changed {
		b.reviewGroups(r)
	}
}

// budgetsIn counts the budgets of a rule, which may be nil. Those that single groups have count as one.
func budgetsIn(r *boardpb.QueueRule) int {
	return len(r.GetBudgets()) + len(r.GetEach().GetBudgets()) + int(min(1, r.GetEach().GetBudgetOverrides()))
}

// countForRule counts the leases under a new rule. It decodes only the held and the delayed leases, because their status alone
// does not tell whether they belong to posted items.
func (b *board) countForRule(r *ruleIndex) {
	prefix := r.pattern.Prefix()
	leaseTable.on(b).index.Ascend(prefix, func(key string, rec *Record[storedLease]) bool {
		if !IsLock(key) && r.pattern.Match(key) {
			switch l := rec.newest().now; l.status() {
			case boardpb.ItemStatus_ITEM_STATUS_READY, boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
				r.counts.pending++
			case boardpb.ItemStatus_ITEM_STATUS_HELD, boardpb.ItemStatus_ITEM_STATUS_DELAYED:
				r.counts.add(l.lease(), +1)
			}
		}
		return strings.HasPrefix(key, prefix)
	})
}

// commitRules runs after the leases are committed. A rule that comes or goes costs one look at each item under
// its prefix, and at each ready item of the queues that it overlaps.
func (x *Txn) commitRules(at uint64) {
	b := x.b
	var newLimits []*ruleIndex
	regrouped := false
	for _, ch := range ruleTable.staged(x).list {
		old, existed := ruleTable.on(b).get(ch.key)
		x.s.followWindows(b, ch.key, old, ch.v)
		b.budgets += budgetsIn(ch.v) - budgetsIn(old)
		if old.GetEach().GetChange() != nil {
			x.commitHolds()
		}
		added, removed := !existed && !ch.drop, existed && ch.drop
		switchesFairness := old.TakesTurns() != ch.v.TakesTurns()
		if regroups := added || removed || switchesFairness || switchesEach(old, ch.v); !regroups {
			continue // the indexes stay as they are
		}
		p, _ := ParsePattern(ch.key)
		if !existed {
			b.countForRule(b.addRule(ch.key))
		}
		r := b.rules.get(p)
		if switchesEach(old, ch.v) {
			r.limitsGroups = ch.v.GetEach() != nil
			newLimits = append(newLimits, r)
		}
		if switchesFairness {
			x.switchTurns(at, r)
		}
		if ch.drop {
			b.removeRule(p)
		}
		b.regroupQueues(p)
		regrouped = true
	}
	commitPlain(x, at, ruleTable, (*encoder).rule)
	if regrouped {
		// The holds of the groups depend on their records, whose table would have its turn only later.
		x.commitGroupRules(at)
		groupRuleTable.staged(x).reset()
		b.followEach(newLimits)
	}
}

// removeRule takes a rule out of the index.
func (b *board) removeRule(p Pattern) {
	b.rules.remove(p)
	b.ruledKey, b.ruledBy = "", nil // forget the last answer of rulesOf
}

// regroupQueues regroups each ready queue that overlaps p, after the rule with that pattern has changed.
func (b *board) regroupQueues(p Pattern) {
	for _, space := range b.schema.Meets(p) {
		b.queueOf(space).regroup(b, p)
	}
	for _, q := range b.patterns.all {
		if q.pattern.Overlaps(p) {
			q.ready.regroup(b, p)
		}
	}
}

func loadRule(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	rule := r.GetQueueRule()
	sum := s.enc.rule(b.name, rule)
	old, _ := ruleTable.on(b).get(rule.Pattern)
	ruleTable.on(b).put(0, rule.Pattern, rule, sum)
	s.followWindows(b, rule.Pattern, old, rule)
	return sum
}

// rules gives a fork the newest rules, just as it gets the newest settings. The fork starts with no grants against its rates, but
// what was spent from the budgets stays spent.
func (f *forking) rules() {
	ruleTable.walk(f.then, func(r *boardpb.QueueRule) bool { return f.carry("queue_rule", forkRule(r), 0) })
}

func forkRule(r *boardpb.QueueRule) *boardpb.QueueRule {
	r = withBudgets(r, forkSpending)
	r.Grants = nil
	if r.Each != nil {
		r.Each = CloneEach(r.Each)
		for _, s := range r.Each.Budgets {
			forkSpending(s)
		}
	}
	return r
}

func (s *soundness) rules() {
	s.must(ruleTable.on(s.b).len() <= MaxRules, "it has more than %d queue rules", MaxRules)
	ruleTable.on(s.b).scan(func(pattern string, rec *Record[*boardpb.QueueRule]) bool {
		r := rec.newest()
		p, why := ParsePattern(pattern)
		hasSoundBudgets := len(r.Budgets) <= boardpb.MaxBudgets && !slices.ContainsFunc(r.Budgets, isUnsoundBudget)
		return s.must(why == "" && hasSoundRate(r) && hasSoundBudgets && hasSoundEach(r, p), "the queue rule of %q is not valid", pattern)
	})
	if s.err == nil {
		s.groupRules()
	}
}

func hasSoundRate(r *boardpb.QueueRule) bool {
	if r.Rate == nil {
		return len(r.Grants) == 0
	}
	withinLimits := r.Rate.Count > 0 && r.Rate.PerMs > 0 && r.Rate.PerMs <= MaxDelayMs
	return withinLimits && !slices.ContainsFunc(r.Grants, func(g *boardpb.Grants) bool { return !areWindowTimes(g.TMs) })
}

// Rule returns the rule with exactly this pattern, or nil. Change only a copy of it.
func (x *Txn) Rule(pattern string) *boardpb.QueueRule {
	r, _ := lookup(x, ruleTable, pattern)
	return r
}

// RuleCount is how many rules the board had before this Txn.
func (x *Txn) RuleCount() int { return ruleTable.on(x.b).len() }

// PutRule stages a rule, or removes one that has no effect.
func (x *Txn) PutRule(r *boardpb.QueueRule) {
	p, _ := ParsePattern(r.Pattern)
	if index := x.b.rules.get(p); index != nil {
		x.touchRule(index)
	}
	const drop = true
	if hasEffect(r) {
		ruleTable.put(x, r.Pattern, r, !drop)
	} else if x.Rule(r.Pattern) != nil {
		ruleTable.put(x, r.Pattern, nil, drop)
	}
}

func hasEffect(r *boardpb.QueueRule) bool { return hasSettings(r) || r.Finishing }

func hasSettings(r *boardpb.QueueRule) bool {
	limitsGrants := r.MaxRunning > 0 || r.Rate != nil || len(r.Budgets) > 0
	changesGrants := r.Paused || limitsGrants || r.TakesTurns()
	return changesGrants || r.Open
}

// AddsRule tells whether this Txn makes a rule, which governs grants only from the next commit on.
func (x *Txn) AddsRule() bool {
	return slices.ContainsFunc(ruleTable.staged(x).list, func(ch stagedChange[*boardpb.QueueRule]) bool {
		return ruleTable.on(x.b).record(ch.key) == nil
	})
}

func (x *Txn) touchRule(r *ruleIndex) {
	if !r.touched {
		r.touched = true
		x.rules = append(x.rules, r)
	}
}

// countForRules updates the staged counts of a key's rules when its lease changes from old to l.
func (x *Txn) countForRules(old, l *boardpb.Lease) {
	if x.b.rules.empty() || isHeld(old) == isHeld(l) && old.Pending() == l.Pending() {
		return
	}
	for _, r := range x.b.rulesOf(l.Key) {
		x.touchRule(r)
		r.staged.add(old, -1)
		r.staged.add(l, +1)
	}
}

func (x *Txn) discardRules() {
	for _, r := range x.rules {
		r.staged, r.touched = ruleCounts{}, false
	}
	clear(x.rules)
	x.rules = x.rules[:0]
}

// IsOpen tells whether a rule says that more items of a pattern may come.
func (x *Txn) IsOpen(p Pattern) (open bool) {
	keepsOpen := func(r *boardpb.QueueRule) bool { return r.GetOpen() && patternOf(r).Overlaps(p) }
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		open = keepsOpen(x.Rule(pattern))
		return !open
	})
	return open || slices.ContainsFunc(ruleTable.staged(x).list, func(ch stagedChange[*boardpb.QueueRule]) bool { return keepsOpen(ch.v) })
}

func patternOf(r *boardpb.QueueRule) Pattern {
	p, _ := ParsePattern(r.Pattern) // checked when it was set
	return p
}

// FinishedRules lists the rules whose queues have ended in this Txn. Such a rule is marked Finishing, none of its items is
// pending, and no trigger has yet to post one.
func (x *Txn) FinishedRules() (finished []Pattern) {
	for _, r := range x.rules {
		if r.counts.pending+r.staged.pending == 0 && x.Rule(r.pattern.text).GetFinishing() && x.OwedItems(r.pattern) == 0 {
			finished = append(finished, r.pattern)
		}
	}
	return finished
}

// RuleStates lists the rules of a board in the order of their patterns. Callers must not change them.
func (b *Board) RuleStates() []RuleState {
	if b.past != nil {
		return nil
	}
	if b.ruleStates != nil {
		return *b.ruleStates
	}
	b.ruleStates = new([]RuleState)
	ruleTable.all(b.published, func(r *boardpb.QueueRule) bool {
		state := RuleState{QueueRule: r, Matcher: patternOf(r), skipsLearning: budgetsSkipLearning(b)}
		if r.Each != nil {
			state.runningByGroup = map[string]int{}
		}
		b.ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, state.Matcher.Prefix(), func(key string, _ *boardpb.Lease) bool {
			if state.Matcher.Match(key) {
				state.Running++
				if r.Each != nil {
					state.runningByGroup[strings.Clone(state.GroupOf(key))]++
				}
			}
			return strings.HasPrefix(key, state.Matcher.Prefix())
		})
		*b.ruleStates = append(*b.ruleStates, state)
		return true
	})
	return *b.ruleStates
}

// OpenRule is the pattern of a rule or an unfinished list which says that more items of a pattern may come, or "".
func (b *Board) OpenRule(p Pattern) string {
	if lists := b.OpenLists(p); len(lists) > 0 {
		return lists[0].Queue.String()
	}
	return b.DeclaredOpen(p)
}

// DeclaredOpen is OpenRule without the lists.
func (b *Board) DeclaredOpen(p Pattern) (pattern string) {
	ruleTable.all(b.published, func(r *boardpb.QueueRule) bool {
		if r.Open && patternOf(r).Overlaps(p) {
			pattern = r.Pattern
		}
		return pattern == ""
	})
	return pattern
}
