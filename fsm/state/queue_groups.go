package state

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// A rule may have limits that apply to each group of its keys apart (QueueRule.Each). Under jobs/*/**, the group acme then behaves as
// if it had a rule of its own with the pattern jobs/acme/**. This file makes and stores those rules of groups.
//
// A group has a record only while it has something to remember (see needsRecord). The record repeats the default limits as they were
// when it was written, so a new amount need not rewrite all records. groupRuleOf brings them up to date. Only a change that loses
// or moves a sum, or that changes a window, rewrites the records (see queue_groups_change.go).

var groupRuleTable = new(plainTable[*boardpb.QueueRule]) // constant: by groupID

func groupRuleRecords() anyTable {
	return plain(groupRuleTable, "group_rule", nil, (*encoder).groupRule,
		descriptor{commit: (*Txn).commitGroupRules, load: loadGroupRule, fork: (*forking).groupRules})
}

// groupID is also the id of the group's turn. Neither a pattern nor a key has a space.
func groupID(pattern, name string) string { return pattern + " " + name }

func idOfGroupRule(r *boardpb.QueueRule) string { return groupID(r.EachOf, r.Group) }

// groupAt is the offset at which the name of a group begins, both in the pattern and in its keys.
func (p Pattern) groupAt() int { return strings.LastIndexByte(p.Prefix(), '/') + 1 }

// segmentAt returns the segment of a key or pattern that begins at an offset.
func segmentAt(key string, offset int) string {
	segment, _, _ := strings.Cut(key[offset:], "/")
	return segment
}

// MayLimitEach tells whether the first star of a pattern is a whole segment, which then names the groups.
func (p Pattern) MayLimitEach() bool { return segmentAt(p.text, p.groupAt()) == "*" }

// OfGroup narrows a pattern that passes MayLimitEach to one group.
func (p Pattern) OfGroup(name string) Pattern {
	text := boardpb.PatternOfGroup(p.text, name)
	return Pattern{text: text, segments: strings.Split(text, "/")}
}

// SoleGroup returns the one group of p that can have keys of an overlapping pattern, or "" if several can.
func (p Pattern) SoleGroup(other Pattern) string {
	i := slices.Index(p.segments, "*")
	if i < 0 || i >= len(other.segments) || strings.Contains(other.segments[i], "*") {
		return ""
	}
	return other.segments[i]
}

// CheckGroup returns what is wrong with the name of a group, or "".
func CheckGroup(name string) string { return checkSegment(name, false) }

// groupRuleOf returns the rule of a group under the rule of a pattern, at a board time. stored is the group's record, or nil. Change only
// a copy of it.
func groupRuleOf(of *boardpb.QueueRule, name string, stored *boardpb.QueueRule, t int64) *boardpb.QueueRule {
	if stored == nil {
		stored = &boardpb.QueueRule{Pattern: boardpb.PatternOfGroup(of.Pattern, name), EachOf: of.Pattern, Group: strings.Clone(name)}
	}
	if awaitsRewrite(of, stored) {
		return rewritten(of, stored, t)
	}
	return withDefaults(stored, of.Each)
}

// withDefaults is Inherit, but makes no copy of a rule that has those limits already.
func withDefaults(group *boardpb.QueueRule, each *boardpb.EachLimits) *boardpb.QueueRule {
	if group.Own == nil && hasLimits(group, each) {
		return group
	}
	return Inherit(group, each)
}

// hasLimits tells whether a rule has exactly these limits, whatever it has spent.
func hasLimits(r *boardpb.QueueRule, each *boardpb.EachLimits) bool {
	sameRate := r.Rate.GetCount() == each.GetRate().GetCount() && r.Rate.GetPerMs() == each.GetRate().GetPerMs()
	return r.MaxRunning == each.GetMaxRunning() && sameRate && slices.EqualFunc(r.Budgets, each.GetBudgets(), func(a, b *boardpb.Spending) bool {
		sameBudget := a.Budget.Name == b.Budget.Name && a.Budget.PerMs == b.Budget.PerMs && a.Budget.GetLimit() == b.Budget.GetLimit()
		return sameBudget && a.PerJob == b.PerJob && a.ByOperator == b.ByOperator
	})
}

// Inherit copies the rule of a group, and gives the copy the default limits wherever the group has none of its own. The sums of the
// budgets that remain stay as they are. The caller may change the copy's budgets.
func Inherit(group *boardpb.QueueRule, each *boardpb.EachLimits) *boardpb.QueueRule {
	r, own := CloneRule(group), group.Own
	if !own.GetMaxRunning() {
		r.MaxRunning = each.GetMaxRunning()
	}
	if !own.GetRate() {
		r.Rate = each.GetRate()
	}
	if r.Rate == nil {
		r.Grants = nil
	}
	r.Budgets = nil
	for _, s := range group.Budgets {
		if own.HasBudget(s.Budget) {
			r.Budgets = append(r.Budgets, cloneSpending(s))
		}
	}
	for _, d := range each.GetBudgets() {
		if own.HasBudget(d.Budget) {
			continue
		}
		s := &boardpb.Spending{SinceWallMs: d.SinceWallMs}
		if i := boardpb.BudgetIndex(group.Budgets, d.Budget); i >= 0 {
			s = cloneSpending(group.Budgets[i])
		}
		s.Budget, s.ByOperator = d.Budget, d.ByOperator
		r.Budgets = append(r.Budgets, s)
	}
	for _, s := range r.Budgets {
		estimates := each.GetBudgets()
		if boardpb.HasCount(own.GetPerJob(), s.Budget.Name) {
			estimates = group.Budgets
		}
		s.PerJob = 0
		if i := slices.IndexFunc(estimates, func(e *boardpb.Spending) bool { return boardpb.IsSameCount(e.Budget.Name, s.Budget.Name) }); i >= 0 {
			s.PerJob = estimates[i].PerJob
		}
	}
	slices.SortFunc(r.Budgets, func(a, b *boardpb.Spending) int {
		return cmp.Or(cmp.Compare(a.Budget.Name, b.Budget.Name), cmp.Compare(a.Budget.PerMs, b.Budget.PerMs))
	})
	return r
}

// needsRecord tells whether a group has something to remember. What its budgets know of the price of a job is kept only while it has
// ready or running items, or one of the other reasons.
func needsRecord(r *boardpb.QueueRule, hasItems bool) bool {
	hasSpent := slices.ContainsFunc(r.Budgets, func(s *boardpb.Spending) bool { return s.Sum() > 0 })
	return r.Own != nil || len(r.Grants) > 0 || hasSpent || hasItems && len(r.Budgets) > 0
}

func (x *Txn) storedGroupRule(id string) *boardpb.QueueRule {
	r, _ := lookup(x, groupRuleTable, id)
	return r
}

// GroupRule returns the rule of one group under the rule of a pattern. Change only a copy of it.
func (x *Txn) GroupRule(of *boardpb.QueueRule, name string) *boardpb.QueueRule {
	return groupRuleOf(of, name, x.storedGroupRule(groupID(of.Pattern, name)), x.T())
}

// groupRuleOfKey is GroupRule for the group of a key.
func (x *Txn) groupRuleOfKey(r *ruleIndex, key string) *boardpb.QueueRule {
	of, name := x.Rule(r.pattern.text), r.nameIn(key)
	if g := r.knownGroup(name); g != nil {
		return groupRuleOf(of, name, x.storedRuleOf(g), x.T())
	}
	return x.GroupRule(of, name)
}

// storedRuleOf is storedGroupRule without a search, if the group has found its record before.
func (x *Txn) storedRuleOf(g *turnGroup) *boardpb.QueueRule {
	t := groupRuleTable.on(x.b)
	if g.limits != nil && g.limits.live() {
		t.last.key, t.last.record = g.id, g.limits
	}
	g.limits = t.find(g.id)
	return x.storedGroupRule(g.id)
}

// PutGroupRule stages the rule of a group, or removes its record if it has nothing to remember.
func (x *Txn) PutGroupRule(r *boardpb.QueueRule) {
	p, _ := ParsePattern(r.EachOf)
	if index := x.b.rules.get(p); index != nil && index.limitsGroups {
		x.putGroupRule(index, r)
	} else { // this Txn gives the rule its first limits for groups, and the commit will look at all of them
		x.stageGroupRule(idOfGroupRule(r), r, needsRecord(r, false))
	}
}

func (x *Txn) putGroupRule(index *ruleIndex, r *boardpb.QueueRule) {
	g := x.touchTurnGroup(index.groupNamed(r.Group))
	x.stageGroupRule(g.id, r, needsRecord(r, g.hasItems()))
	next := g.standing
	next.hold = x.holdOfGroup(g, next.running)
	g.move(next)
}

func (x *Txn) stageGroupRule(id string, r *boardpb.QueueRule, isNeeded bool) {
	const drop = true
	if isNeeded {
		groupRuleTable.put(x, id, r, !drop)
	} else if x.storedGroupRule(id) != nil {
		groupRuleTable.put(x, id, nil, drop)
	}
}

// forgetIdleGroup runs when the last ready or running item of a group has gone.
func (x *Txn) forgetIdleGroup(g *turnGroup) {
	if r := x.storedGroupRule(g.id); r != nil && !needsRecord(r, false) {
		x.stageGroupRule(g.id, nil, false)
	}
}

// changeGroupBudgets is changeBudgets for the group of a key. The jobs that lack a report are counted in the default budget, for all
// groups together, because a group whose jobs report nothing soon loses its record, and the warning must outlast that.
func (x *Txn) changeGroupBudgets(index *ruleIndex, key string, change func(id string, s *boardpb.Spending)) {
	old := x.groupRuleOfKey(index, key)
	if len(old.Budgets) == 0 {
		return
	}
	var id string
	if g := index.knownGroup(old.Group); g != nil {
		id = g.id
	} else {
		id = idOfGroupRule(old)
	}
	r := withBudgets(old, func(s *boardpb.Spending) {
		of := x.Rule(old.EachOf)
		i := boardpb.BudgetIndex(of.Each.GetBudgets(), s.Budget)
		if i < 0 {
			change(id, s)
			return
		}
		all := unreportedOf(of.Each.Budgets[i])
		all.storeIn(s)
		change(id, s)
		if now := unreportedOf(s); now != all {
			of = CloneRule(of)
			of.Each = CloneEach(of.Each)
			now.storeIn(of.Each.Budgets[i])
			x.PutRule(of)
		}
		unreported{}.storeIn(s)
	})
	x.putGroupRule(index, r)
	if r.Stops() != old.Stops() {
		x.RecheckFeeders()
	}
}

// unreported is what a budget knows of the jobs that lack a report.
type unreported struct{ jobs, lost, firstLostRev uint64 }

func unreportedOf(s *boardpb.Spending) unreported {
	return unreported{s.Unreported, s.UnreportedLost, s.FirstLostRev}
}

func (u unreported) storeIn(s *boardpb.Spending) {
	s.Unreported, s.UnreportedLost, s.FirstLostRev = u.jobs, u.lost, u.firstLostRev
}

// CloneEach copies the default limits of a rule with their budgets. For nil it returns empty limits.
func CloneEach(e *boardpb.EachLimits) *boardpb.EachLimits {
	r := withBudgets(e.AsRule(), func(*boardpb.Spending) {})
	return &boardpb.EachLimits{MaxRunning: r.MaxRunning, Rate: r.Rate, Budgets: r.Budgets, Overrides: e.GetOverrides(),
		BudgetOverrides: e.GetBudgetOverrides(), OperatorOverrides: e.GetOperatorOverrides(), Change: e.GetChange()}
}

// SetEach stores the default limits in the copy of a rule, or removes them if no group has any limit.
func SetEach(rule *boardpb.QueueRule, each *boardpb.EachLimits) {
	rule.Each = each
	if proto.Size(each) == 0 {
		rule.Each = nil
	}
}

// budgetsGroups tells whether any group of a rule may have a budget.
func budgetsGroups(r *boardpb.QueueRule) bool {
	return len(r.GetEach().GetBudgets()) > 0 || r.GetEach().GetBudgetOverrides() > 0
}

func (x *Txn) commitGroupRules(at uint64) {
	for _, ch := range groupRuleTable.staged(x).list {
		old, _ := groupRuleTable.on(x.b).get(ch.key)
		x.s.followWindows(x.b, ch.key, old, ch.v)
		x.b.groupBytes += groupRuleMemory(ch.v) - groupRuleMemory(old)
	}
	commitPlain(x, at, groupRuleTable, (*encoder).groupRule)
	x.commitHolds()
}

// commitHolds keeps what this Txn has changed in the standings of groups. commitTurns has done that only if a lease has changed.
func (x *Txn) commitHolds() {
	for _, g := range x.turns {
		g.committed = g.standing
	}
}

func loadGroupRule(s *State, b *board, record *boardpb.SnapshotRecord) Sum {
	r := record.GetGroupRule()
	id, sum := idOfGroupRule(r), s.enc.groupRule(b.name, r)
	old, _ := groupRuleTable.on(b).get(id)
	groupRuleTable.on(b).put(0, id, r, sum)
	s.followWindows(b, id, old, r)
	return sum
}

// groupRules gives a fork what the groups have spent, and their own limits.
func (f *forking) groupRules() {
	groupRuleTable.walk(f.then, func(r *boardpb.QueueRule) bool {
		f.b.meter.spend(1)
		r = forkRule(r)
		return !needsRecord(r, false) || f.carry("group_rule", r, 0)
	})
}

// The prices of a group's record in the memory budget.
const (
	groupMemory       = 1024 // the record, its places in the indexes, and its deadline
	groupBudgetMemory = 512
	groupPartMemory   = 128 // a time slot of a window, a lender, or the name of an own setting
)

// GroupOverrideBytes is the room that a group needs to get limits of its own.
const GroupOverrideBytes = groupMemory + groupBudgetMemory

// groupRuleMemory is the price of a record, which may be nil.
func groupRuleMemory(r *boardpb.QueueRule) int {
	if r == nil {
		return 0
	}
	const copiesOfPattern = 5 // in the record and its ids
	parts := len(r.Grants) + len(r.Own.GetBudgets()) + len(r.Own.GetPerJob())
	texts := copiesOfPattern*len(r.Pattern) + len(r.Author) + len(r.Reason)
	for _, s := range r.Budgets {
		parts += len(s.Spent) + len(s.Lenders)
		texts += len(s.LastEnding)
		for _, key := range s.Lenders {
			texts += len(key)
		}
	}
	return groupMemory + groupBudgetMemory*len(r.Budgets) + groupPartMemory*parts + texts
}

// groupRule spells the fields out, because each grant and each report under such a rule changes a record.
func (e *encoder) groupRule(board string, v *boardpb.QueueRule) Sum {
	e.start('2', board)
	e.ruleFields(v)
	e.str(v.EachOf)
	e.str(v.Group)
	e.u64(v.SetRev)
	e.u64(v.EachRev)
	e.u64(uint64(len(v.Grants)))
	e.u64(uint64(len(v.Budgets)))
	for _, s := range v.Budgets {
		e.spending(s)
	}
	if v.Own != nil || v.Each != nil || v.Fair {
		e.message(&boardpb.QueueRule{Own: v.Own, Each: v.Each, Fair: v.Fair}, nil)
	}
	return e.sum()
}

func (e *encoder) spending(s *boardpb.Spending) {
	e.flag(s.Budget != nil)
	e.flag(s.Budget != nil && s.Budget.Limit != nil)
	e.flag(s.ByOperator)
	e.str(s.Budget.GetName())
	e.str(s.LastEnding)
	e.i64(s.Budget.GetPerMs())
	e.i64(s.SinceWallMs)
	for _, n := range [...]float64{s.Budget.GetLimit(), s.RunningCost, s.EndedCost, s.PerJob, s.RecentCost, s.RecentItems} {
		e.u64(math.Float64bits(n))
	}
	for _, n := range [...]uint64{s.Unreported, uint64(s.Ended), s.UnreportedLost, s.FirstLostRev, s.UnpricedItems, uint64(len(s.Spent)), uint64(len(s.Lenders))} {
		e.u64(n)
	}
	for _, p := range s.Spent {
		e.i64(p.TMs)
		for _, n := range [...]uint64{p.Units, uint64(p.Nanos), p.EstimatedUnits, uint64(p.EstimatedNanos), p.FirstEstimateRev} {
			e.u64(n)
		}
	}
	for _, key := range s.Lenders {
		e.str(key)
	}
}

// MaxOwnBudgets bounds the budgets, and the estimates, in which one group differs from the default.
const MaxOwnBudgets = 2 * boardpb.MaxBudgets

func (s *soundness) groupRules() {
	counted := map[string]*boardpb.EachLimits{}
	groupRuleTable.on(s.b).scan(func(id string, rec *Record[*boardpb.QueueRule]) bool {
		r := rec.newest()
		of, _ := ruleTable.on(s.b).get(r.EachOf)
		counted[r.EachOf] = cmp.Or(counted[r.EachOf], &boardpb.EachLimits{})
		CountOverride(counted[r.EachOf], r, +1)
		return s.must(of.GetEach() != nil && isSoundGroupRule(r, of), "the rule of the group %q is not valid", id)
	})
	ruleTable.on(s.b).scan(func(pattern string, rec *Record[*boardpb.QueueRule]) bool {
		each, n := rec.newest().Each, counted[pattern]
		addsUp := each.GetOverrides() == n.GetOverrides() && each.GetBudgetOverrides() == n.GetBudgetOverrides() &&
			each.GetOperatorOverrides() == n.GetOperatorOverrides()
		return s.must(addsUp, "the groups of the queue rule of %q do not add up", pattern) && s.groupChange(rec.newest())
	})
}

// CountOverride adds the own settings of a group, if it has any, to the counts of a rule. With sign -1 it takes them away.
func CountOverride(each *boardpb.EachLimits, group *boardpb.QueueRule, sign int) {
	own := group.Own
	if own != nil {
		each.Overrides += uint64(sign) // -1 wraps, and adding it subtracts
	}
	if len(own.GetBudgets()) > 0 {
		each.BudgetOverrides += uint64(sign)
	}
	if slices.ContainsFunc(group.Budgets, func(s *boardpb.Spending) bool { return s.ByOperator && own.HasBudget(s.Budget) }) {
		each.OperatorOverrides += uint64(sign)
	}
}

func isSoundGroupRule(r, of *boardpb.QueueRule) bool {
	isNamed := CheckGroup(r.Group) == "" && r.Pattern == boardpb.PatternOfGroup(r.EachOf, r.Group)
	onlyLimits := !r.Paused && !r.Open && !r.Finishing && !r.Fair && r.Each == nil
	isBounded := max(len(r.Own.GetBudgets()), len(r.Own.GetPerJob())) <= MaxOwnBudgets && len(r.Budgets) <= MaxOwnBudgets+boardpb.MaxBudgets
	if !isNamed || !onlyLimits || !isBounded || !hasSoundRate(r) || slices.ContainsFunc(r.Budgets, isUnsoundBudget) {
		return false
	}
	// The deadline of a record comes from its own windows, so they must be those that apply.
	return awaitsRewrite(of, r) || nextSlide(r) == nextSlide(Inherit(r, of.Each))
}

// hasSoundEach checks the fields about groups in the rule of a pattern.
func hasSoundEach(r *boardpb.QueueRule, p Pattern) bool {
	if hasFieldsOfGroup := r.Group != "" || r.EachOf != "" || r.Own != nil || r.EachRev != 0; hasFieldsOfGroup {
		return false
	}
	return r.Each == nil || p.MayLimitEach() && areSoundDefaults(r.Each)
}

func areSoundDefaults(each *boardpb.EachLimits) bool {
	isUnsound := func(s *boardpb.Spending) bool { return isUnsoundBudget(s) || len(s.Spent) > 0 }
	return hasSoundRate(each.AsRule()) && len(each.Budgets) <= boardpb.MaxBudgets && !slices.ContainsFunc(each.Budgets, isUnsound)
}
