package state

import (
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A rate limits the grants within a sliding window of time. The rule records the grants of the window, so a new leader knows
// them. To keep that record small, the window is divided into rateSlots time slots, and all grants in a slot count as made at the
// time of the last one. That can only delay a grant, by one slot at most. The window of a budget works in the same way.
const rateSlots = 32

// oldestGrantEnd is when the oldest grants of a rule stop counting, or 0 if it has none.
func oldestGrantEnd(r *boardpb.QueueRule) int64 {
	if len(r.GetGrants()) == 0 {
		return 0
	}
	return r.Grants[0].TMs + r.Rate.GetPerMs()
}

// CountGrant counts a grant against the rates of its key.
func (x *Txn) CountGrant(key string) {
	for _, index := range x.b.rulesOf(key) {
		r := x.Rule(index.pattern.text)
		if r.GetRate() != nil {
			const drop = false
			ruleTable.put(x, r.Pattern, withGrant(r, x.T()), drop)
		}
		if mayHaveRate := r.GetEach().GetRate() != nil || r.GetEach().GetOverrides() > 0; mayHaveRate && index.limitsGroups {
			if group := x.groupRuleOfKey(index, key); group.Rate != nil {
				x.putGroupRule(index, withGrant(group, x.T()))
			}
		}
	}
}

// withGrant copies a rule that has a rate, with one more grant at a board time.
func withGrant(r *boardpb.QueueRule, t int64) *boardpb.QueueRule {
	r = CloneRule(r)
	newest := &boardpb.Grants{TMs: t, Count: 1}
	slotMs := (r.Rate.PerMs + rateSlots - 1) / rateSlots
	// If the last grants fall into the same time slot, merge them into the new one.
	if last := len(r.Grants) - 1; last >= 0 && r.Grants[last].TMs/slotMs == t/slotMs {
		newest.Count += r.Grants[last].Count
		r.Grants = r.Grants[:last]
	}
	r.Grants = append(slices.Clip(r.Grants), newest)
	return r
}

// nextSlide is when the oldest part of any window of a rule stops counting, or 0 if they are all empty.
func nextSlide(r *boardpb.QueueRule) int64 {
	t := oldestGrantEnd(r)
	for _, s := range r.GetBudgets() {
		per := s.Budget.GetPerMs()
		if per <= 0 || len(s.Spent) == 0 {
			continue
		}
		if end := s.Spent[0].TMs + per; t == 0 || end < t {
			t = end
		}
	}
	return t
}

// slidTo copies a rule without the grants and the spending that no longer count at a board time.
func slidTo(r *boardpb.QueueRule, t int64) *boardpb.QueueRule {
	r = withBudgets(r, func(s *boardpb.Spending) {
		for per := s.Budget.GetPerMs(); per > 0 && len(s.Spent) > 0 && t >= s.Spent[0].TMs+per; {
			s.Spent = s.Spent[1:]
		}
	})
	for len(r.Grants) > 0 && t >= oldestGrantEnd(r) {
		r.Grants = r.Grants[1:]
	}
	return r
}

// SlideWindow forgets what no longer counts against the rate and the budgets of a rule. id is its pattern, or the id of a group.
func (x *Txn) SlideWindow(id string) { x.slideWindowTo(id, x.T()) }

func (x *Txn) slideWindowTo(id string, t int64) {
	pattern, group, isOfGroup := strings.Cut(id, " ")
	r, put := x.Rule(pattern), x.PutRule
	if isOfGroup && r != nil {
		r, put = x.GroupRule(r, group), x.PutGroupRule
	}
	isDue := func(r *boardpb.QueueRule) bool { return nextSlide(r) != 0 && t >= nextSlide(r) }
	if isDue(r) || isOfGroup && r != nil && isDue(x.storedGroupRule(id)) { // a record that awaits its rewrite has its old deadline
		put(slidTo(r, t))
	}
}

// SlideWindows is SlideWindow for all rules, but not for their groups, which may be very many. A claim then need not wait until the board has handled other deadlines and reaches
// those of the windows.
func (x *Txn) SlideWindows() {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		x.SlideWindow(pattern)
		return true
	})
}

// ForgetGrants empties the windows of a board that closes, so that time no longer changes it.
func (x *Txn) ForgetGrants() {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		x.slideWindowTo(pattern, math.MaxInt64)
		x.emptyGroupWindows(pattern, "")
		return true
	})
}

// followWindows runs when the rule with an id changes from old to r. It moves the deadline at which the rule's windows next slide. The grace
// period after an election does not delay this deadline, because no client has to renew it.
//
// The deadline is kept in s.deadlines and in s.delays. It is in s.usedUpRates too if the rule may be holding claims back.
func (s *State) followWindows(b *board, id string, old, r *boardpb.QueueRule) {
	was, is := Deadline{nextSlide(old), b.name, DeadlineRate, id}, Deadline{nextSlide(r), b.name, DeadlineRate, id}
	if was.T > 0 && was.T != is.T {
		s.deadlines.Delete(was)
		s.delays.Delete(was)
	}
	if is.T > 0 && was.T != is.T {
		s.deadlines.Set(is)
		s.delays.Set(is)
	}
	if was.T > 0 && mayWaitForWindow(old) {
		s.usedUpRates.Delete(was)
	}
	if is.T > 0 && mayWaitForWindow(r) {
		s.usedUpRates.Set(is)
	}
}

// mayWaitForWindow tells whether the next slide of a rule's windows may let a claim through. A group's budget counts only once it is
// spent, or thousands of them would keep the leader ticking.
func mayWaitForWindow(r *boardpb.QueueRule) bool {
	if r.Rate != nil && r.RecentGrants() >= r.Rate.Count {
		return true
	}
	return len(r.Budgets) > 0 && (r.Group == "" || !r.HasBudgetLeft())
}

// RateDeadline is the earliest board time at which a window slides in a rule with a used-up rate or a budget, or 0. The leader
// should tick right then, because a queue falls short of its rate by as long as that tick is late.
func (v *View) RateDeadline() int64 { return v.rateDeadline }

// anyRateUsedUp tells whether some rule holds claims back only until its window slides, so that time alone will let them through.
func (x *Txn) anyRateUsedUp() (found bool) {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		r := x.Rule(pattern)
		found = RuleState{QueueRule: r}.Hold(1, 0).Until > 0 || r.GetEach() != nil && x.b.rules.get(patternOf(r)).timedGroups > 0
		return !found
	})
	return found
}
