package state

import (
	"math"
	"slices"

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
		if r.GetRate() == nil {
			continue
		}
		r = CloneRule(r)
		newest := &boardpb.Grants{TMs: x.T(), Count: 1}
		slotMs := (r.Rate.PerMs + rateSlots - 1) / rateSlots
		// If the last grants fall into the same time slot, merge them into the new one.
		if last := len(r.Grants) - 1; last >= 0 && r.Grants[last].TMs/slotMs == x.T()/slotMs {
			newest.Count += r.Grants[last].Count
			r.Grants = r.Grants[:last]
		}
		r.Grants = append(slices.Clip(r.Grants), newest)
		const drop = false
		ruleTable.put(x, r.Pattern, r, drop)
	}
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

// SlideWindow forgets what no longer counts against the rate and the budgets of a rule.
func (x *Txn) SlideWindow(pattern string) {
	if r := x.Rule(pattern); nextSlide(r) != 0 && x.T() >= nextSlide(r) {
		x.PutRule(slidTo(r, x.T()))
	}
}

// SlideWindows is SlideWindow for all rules. A claim then need not wait until the board has handled other deadlines and reaches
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
		if r := x.Rule(pattern); nextSlide(r) != 0 {
			x.PutRule(slidTo(r, math.MaxInt64))
		}
		return true
	})
}

// followRate runs when a rule changes from old to r. It moves the deadline at which the rule's windows next slide. The grace
// period after an election does not delay this deadline, because no client has to renew it.
//
// The deadline is kept in s.deadlines and in s.delays. It is in s.usedUpRates too if the rule may be holding claims back.
func (s *State) followRate(b *board, old, r *boardpb.QueueRule) {
	if t := nextSlide(old); t > 0 {
		d := Deadline{t, b.name, DeadlineRate, old.Pattern}
		s.deadlines.Delete(d)
		s.delays.Delete(d)
		s.usedUpRates.Delete(d)
	}
	if t := nextSlide(r); t > 0 {
		d := Deadline{t, b.name, DeadlineRate, r.Pattern}
		s.deadlines.Set(d)
		s.delays.Set(d)
		if r.RecentGrants() >= r.Rate.GetCount() || len(r.Budgets) > 0 {
			s.usedUpRates.Set(d)
		}
	}
}

// RateDeadline is the earliest board time at which a window slides in a rule with a used-up rate or a budget, or 0. The leader
// should tick right then, because a queue falls short of its rate by as long as that tick is late.
func (v *View) RateDeadline() int64 { return v.rateDeadline }

// anyRateUsedUp tells whether some rule holds claims back only until its window slides, so that time alone will let them through.
func (x *Txn) anyRateUsedUp() (found bool) {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		found = RuleState{QueueRule: x.Rule(pattern)}.Hold(1, 0).Until > 0
		return !found
	})
	return found
}
