package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A rate is a sliding window. Its rule records the grants of the window, so a new leader knows them. To keep that
// record small, the window has rateSlots slots, and all grants of a slot count as made with its last one.
// That can only delay a grant, by one slot at most.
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
		newest, slotMs := &boardpb.Grants{TMs: x.T(), Count: 1}, (r.Rate.PerMs+rateSlots-1)/rateSlots
		if last := len(r.Grants) - 1; last >= 0 && r.Grants[last].TMs/slotMs == x.T()/slotMs {
			newest.Count += r.Grants[last].Count
			r.Grants = r.Grants[:last]
		}
		r.Grants = append(slices.Clip(r.Grants), newest)
		ruleTable.put(x, r.Pattern, r, false)
	}
}

// SlideWindow forgets the grants of a rule that no longer count against its rate.
func (x *Txn) SlideWindow(pattern string) {
	r := x.Rule(pattern)
	if len(r.GetGrants()) == 0 || x.T() < oldestGrantEnd(r) {
		return
	}
	for r = CloneRule(r); len(r.Grants) > 0 && x.T() >= oldestGrantEnd(r); {
		r.Grants = r.Grants[1:]
	}
	x.PutRule(r)
}

// SlideWindows does that for all rules, so that a claim need not wait behind other deadlines.
func (x *Txn) SlideWindows() {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		x.SlideWindow(pattern)
		return true
	})
}

// ForgetGrants empties the windows of a board that closes, so that time no longer changes it.
func (x *Txn) ForgetGrants() {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		if r := x.Rule(pattern); len(r.GetGrants()) > 0 {
			r = CloneRule(r)
			r.Grants = nil
			x.PutRule(r)
		}
		return true
	})
}

// followRate moves the deadline of a rule's oldest grants. Nobody renews it, so no grace delays it.
func (s *State) followRate(b *board, old, r *boardpb.QueueRule) {
	if t := oldestGrantEnd(old); t > 0 {
		d := Deadline{t, b.name, DeadlineRate, old.Pattern}
		s.deadlines.Delete(d)
		s.delays.Delete(d)
		s.usedUpRates.Delete(d)
	}
	if t := oldestGrantEnd(r); t > 0 {
		d := Deadline{t, b.name, DeadlineRate, r.Pattern}
		s.deadlines.Set(d)
		s.delays.Set(d)
		if r.RecentGrants() >= r.Rate.GetCount() {
			s.usedUpRates.Set(d)
		}
	}
}

// RateDeadline is the earliest board time at which a rate that is used up allows grants again, or 0. The leader
// should tick right then, because a queue falls short of its rate by as long as that tick is late.
func (v *View) RateDeadline() int64 { return v.rateDeadline }

// anyRateUsedUp tells whether time alone will let claims through.
func (x *Txn) anyRateUsedUp() (found bool) {
	ruleTable.on(x.b).scan(func(pattern string, _ *Record[*boardpb.QueueRule]) bool {
		found = RuleState{QueueRule: x.Rule(pattern)}.Hold(1, 0).Why == boardpb.FieldRateLimit
		return !found
	})
	return found
}
