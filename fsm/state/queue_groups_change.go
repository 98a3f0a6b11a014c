package state

import (
	"math"
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// New default limits concern all groups of a rule, which may be more than one log entry can visit. So the command only notes the change
// in the rule (EachLimits.Change), and a follow-up takes it to the groups. Claims wait until that has ended, and so do further changes
// of the rule.
//
// The follow-up first rewrites the records, if the change loses or moves a sum or changes a window. Whoever reads a record before its
// turn gets it rewritten too, so no reader sees an old sum, and a report that comes after a reset counts.
// It then renews the holds. Until its turn a group has the hold of the earlier limits, also on a node that loads a snapshot.

const groupsLeft = boardpb.FollowUp_KIND_GROUPS

// The passes of that follow-up.
const (
	rewritingRecords = iota
	renewingHolds
)

// groupRewriteWork is the price of rewriting a group's record, which moves its deadline and its place in the queues too.
const groupRewriteWork = 2 * limits.ChangeWork

// ChangeEach gives the copy of a rule new default limits, and starts to take them to its groups. resets are the budgets whose sums go
// back to 0. The caller must store the rule with a new SetRev.
func (x *Txn) ChangeEach(rule *boardpb.QueueRule, each *boardpb.EachLimits, resets []*boardpb.QueueBudget) {
	old := rule.Each
	change := &boardpb.EachChange{MaxRunning: old.GetMaxRunning(), Rate: old.GetRate(), Budgets: old.GetBudgets()}
	for _, s := range each.Budgets {
		if slices.ContainsFunc(resets, (&boardpb.BudgetName{Name: s.Budget.Name, PerMs: s.Budget.PerMs}).Names) {
			change.Resets = append(change.Resets, &boardpb.BudgetName{Name: s.Budget.Name, PerMs: s.Budget.PerMs})
		}
	}
	rule.Each, each.Change = each, change
	f := &boardpb.FollowUp{Kind: groupsLeft, Key: rule.Pattern, Pass: renewingHolds}
	if rewritesRecords(each) {
		f.Pass = rewritingRecords
	}
	x.putFollowUp(f)
}

// ChangesGroups tells whether a change of the rule with this pattern has yet to reach some of its groups.
func (x *Txn) ChangesGroups(pattern string) bool { return x.Rule(pattern).GetEach().GetChange() != nil }

// limitsBefore are the default limits that a change replaces.
func limitsBefore(c *boardpb.EachChange) *boardpb.EachLimits {
	return &boardpb.EachLimits{MaxRunning: c.MaxRunning, Rate: c.Rate, Budgets: c.Budgets}
}

// rewritesRecords tells whether a change is under way for which Inherit is not enough.
func rewritesRecords(each *boardpb.EachLimits) bool {
	c := each.GetChange()
	if c == nil {
		return false
	}
	isRemoved := func(s *boardpb.Spending) bool { return boardpb.BudgetIndex(each.Budgets, s.Budget) < 0 }
	changesWindow := c.Rate != nil && c.Rate.PerMs != each.Rate.GetPerMs()
	return changesWindow || len(c.Resets) > 0 || slices.ContainsFunc(c.Budgets, isRemoved)
}

// awaitsRewrite tells whether a group's record is from before a change that must rewrite it.
func awaitsRewrite(of, stored *boardpb.QueueRule) bool {
	return rewritesRecords(of.GetEach()) && stored.EachRev != of.SetRev
}

// rewritten applies the change of a rule to a copy of a group's record, at a board time.
func rewritten(of, stored *boardpb.QueueRule, t int64) *boardpb.QueueRule {
	each := of.Each
	before := withDefaults(stored, limitsBefore(each.Change))
	r := Inherit(before, each)
	CarrySums(t, before.Budgets, r.Budgets)
	for _, s := range r.Budgets {
		isReset := slices.ContainsFunc(each.Change.Resets, func(n *boardpb.BudgetName) bool { return n.Names(s.Budget) })
		if i := boardpb.BudgetIndex(each.Budgets, s.Budget); isReset && i >= 0 {
			ResetSum(s, each.Budgets[i].SinceWallMs)
		}
	}
	r.EachRev = of.SetRev
	if next := nextSlide(r); next != 0 && t >= next { // a window has become shorter
		return slidTo(r, t)
	}
	return r
}

// rewrittenIfDue returns a group's record as the change of its rule leaves it, if one is under way.
func (b *Board) rewrittenIfDue(stored *boardpb.QueueRule) *boardpb.QueueRule {
	if of, _ := ruleTable.in(b.published).get(stored.EachOf, b.at); awaitsRewrite(of, stored) {
		return rewritten(of, stored, b.T())
	}
	return stored
}

// defaultsForHold are the default limits from which the hold of a group is worked out.
func defaultsForHold(each *boardpb.EachLimits, g *turnGroup) *boardpb.EachLimits {
	if c := each.Change; c != nil && g.rule.pattern.firstKeyOf(g.name()) >= c.HoldsFrom {
		return limitsBefore(c)
	}
	return each
}

// endsWithGroup tells whether the name of a group is the last segment of the pattern's keys.
func (p Pattern) endsWithGroup() bool { return p.groupAt()+len("*") == len(p.text) }

// firstKeyOf is the text with which all keys of a group begin.
func (p Pattern) firstKeyOf(name string) string {
	if p.endsWithGroup() {
		return p.Prefix() + name
	}
	return p.Prefix() + name + "/"
}

func (x *Txn) advanceGroups(f *boardpb.FollowUp) {
	of := x.Rule(f.Key)
	switch {
	case of.GetEach().GetChange() == nil:
		x.emptyGroupWindows(f.Key, f.From)
	case f.Pass == rewritingRecords:
		x.rewriteGroups(of, f.From)
	default:
		x.renewHolds(of, f)
	}
}

// someGroupRecords visits those records of a rule's groups that fit into this commit, from a name on. It returns the name with which to
// go on, or "" at the end.
func (x *Txn) someGroupRecords(pattern, from string, each func(stored *boardpb.QueueRule)) (next string) {
	taken := 0
	groupRuleTable.on(x.b).index.Ascend(groupID(pattern, from), func(_ string, rec *Record[*boardpb.QueueRule]) bool {
		stored := rec.newest()
		switch {
		case stored.EachOf != pattern:
			return false
		case !x.takesAnotherItem(taken):
			next = stored.Group
			return false
		}
		taken++
		x.s.budget.Spend(groupRewriteWork)
		each(stored)
		return true
	})
	return next
}

func (x *Txn) rewriteGroups(of *boardpb.QueueRule, from string) {
	index := x.b.rules.get(patternOf(of))
	f := &boardpb.FollowUp{Kind: groupsLeft, Key: of.Pattern}
	f.From = x.someGroupRecords(of.Pattern, from, func(stored *boardpb.QueueRule) {
		if awaitsRewrite(of, stored) {
			x.putGroupRule(index, rewritten(of, stored, x.T()))
		}
	})
	if f.From == "" {
		f.Pass = renewingHolds
	}
	x.putFollowUp(f)
}

// renewHolds finds the groups through the keys of their items, because no index of the groups that have items is in order.
func (x *Txn) renewHolds(of *boardpb.QueueRule, f *boardpb.FollowUp) {
	index := x.b.rules.get(patternOf(of))
	from := max(of.Each.Change.HoldsFrom, index.pattern.Prefix())
	for taken := 0; x.takesAnotherItem(taken); taken++ {
		x.s.budget.Spend(limits.ReadWork)
		var name string
		if name, from = x.nextGroupOfKeys(index.pattern, from); from == "" {
			x.endFollowUp(f)
			x.noteChange(of, nil)
			x.RecheckFeeders() // those who wait for what a trigger will post depend on which groups can run
			return
		}
		if g := index.groups[name]; g != nil {
			x.s.budget.Spend(2 * limits.ReadWork)
			next := x.touchTurnGroup(g).standing
			next.hold = holdUnder(of.Each, x.storedGroupRule(g.id), g.running)
			g.move(next)
		}
	}
	c := of.Each.Change
	x.noteChange(of, &boardpb.EachChange{MaxRunning: c.MaxRunning, Rate: c.Rate, Budgets: c.Budgets, Resets: c.Resets, HoldsFrom: from})
	x.putFollowUp(f)
}

// nextGroupOfKeys looks at the first key with a lease record from a place on. It returns that key's group, or "" if the key has the
// wrong depth for one. next is the place to go on from, or "" behind the last key of the pattern.
func (x *Txn) nextGroupOfKeys(p Pattern, from string) (name, next string) {
	x.s.meter.spend(1)
	key := ""
	x.LeaseKeys(from, func(first string) bool { key = first; return false })
	rest, isUnder := strings.CutPrefix(key, p.Prefix())
	if key == "" || !isUnder {
		return "", ""
	}
	name, _, isDeeper := strings.Cut(rest, "/")
	next = key + behindKey
	if isDeeper {
		next = behindFolder(p.Prefix() + name + "/")
	}
	if isDeeper == p.endsWithGroup() {
		return "", next
	}
	return name, next
}

// noteChange stores how far the change of a rule has got. nil ends it.
func (x *Txn) noteChange(of *boardpb.QueueRule, c *boardpb.EachChange) {
	each := CloneEach(of.Each)
	each.Change = c
	of = CloneRule(of)
	SetEach(of, each)
	x.PutRule(of)
}

// emptyGroupWindows is ForgetGrants for the groups of a rule, from a name on. It leaves to a follow-up what does not fit.
func (x *Txn) emptyGroupWindows(pattern, from string) {
	f := &boardpb.FollowUp{Kind: groupsLeft, Key: pattern}
	f.From = x.someGroupRecords(pattern, from, func(stored *boardpb.QueueRule) { x.slideWindowTo(idOfGroupRule(stored), math.MaxInt64) })
	x.keepFollowUp(f, f.From != "")
}

// groupChange checks that a rule's change, if it has one, is valid and will end.
func (s *soundness) groupChange(r *boardpb.QueueRule) bool {
	c := r.GetEach().GetChange()
	if c == nil {
		return true
	}
	_, goesOn := followUpTable.on(s.b).get(followUpID(groupsLeft, r.Pattern))
	isBounded := len(c.Resets) <= boardpb.MaxBudgets
	return s.must(goesOn && isBounded && areSoundDefaults(limitsBefore(c)), "the change of the groups of %q is not valid", r.Pattern)
}
