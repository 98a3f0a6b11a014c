package insight

import (
	"cmp"
	"math"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// ruleBound is the least time that the pauses, rate limits and budgets of a queue impose on its items, however fast the
// workers are.
type ruleBound struct {
	rule     string
	heldBack string  // as Forecast.HeldBack
	stops    bool    // the rule allows no claim until somebody changes it
	partly   bool    // no such rule governs some of the waiting items
	ms       float64 // the time until that rule lets the last waiting item be claimed
	usedUp   bool    // a rate limit or budget allows no claim now, which explains idle workers
}

// ruleBound finds the rule that holds the selected items back longest. counts are those of the selection, and nowT is the
// board time.
func (s selection) ruleBound(counts *boardpb.NamespaceCounts, nowT int64) (bound ruleBound) {
	var rules []waitingUnder
	for _, r := range s.b.RuleStates() {
		if mayHold := r.Paused || r.Rate != nil || len(r.Budgets) > 0; mayHold && r.Matcher.Overlaps(s.pattern) {
			rules = append(rules, waitingUnder{RuleState: r, items: waiting(s.countUnder(r.Matcher, counts))})
		}
	}
	rules = append(rules, s.waitingGroups(nowT)...)
	if bound = s.stoppingRule(rules, counts); bound.stops {
		return bound
	}
	for _, r := range rules {
		if r.Stops() || r.items == 0 {
			continue
		}
		bound.usedUp = bound.usedUp || isUsedUp(r.RuleState, nowT)
		// Each waiting item still needs one grant, which is a successful claim.
		if ms, heldBack := timeOfStart(r.RuleState, r.items, nowT); ms > bound.ms {
			bound.rule, bound.heldBack, bound.ms = r.Pattern, heldBack, ms
		}
	}
	return bound
}

// isUsedUp tells whether a rate limit or a budget delays the next grant.
func isUsedUp(r state.RuleState, nowT int64) bool {
	ms, _ := timeOfStart(r, 1, nowT)
	return ms > 0
}

// stoppingRule finds the rule whose pause or spent budget stops most of the selected items, if there is one.
func (s selection) stoppingRule(rules []waitingUnder, counts *boardpb.NamespaceCounts) (bound ruleBound) {
	var stopping int
	var most, stopped uint64
	for _, r := range rules {
		if !r.Stops() || r.items == 0 && !r.Matcher.Covers(s.pattern) {
			continue
		}
		stopping++
		stopped = max(stopped, r.items, r.inStoppedGroups)
		if r.items > most || !bound.stops {
			bound, most = ruleBound{rule: r.Pattern, heldBack: r.Hold(1, 0).Why, stops: true}, r.items
		}
	}
	bound.partly = bound.stops && stopped < waiting(counts)
	if bound.partly && stopping > 1 { // together, the rules may stop all
		isFree := func(key string) bool { return s.pattern.Match(key) && !s.b.IsStopped(key) }
		bound.partly = waiting(s.b.CountStatuses(s.prefix, isFree)) > 0
	}
	return bound
}

// countUnder counts the selected items that a rule governs. all is the counts of the selection.
func (s selection) countUnder(rule state.Pattern, all *boardpb.NamespaceCounts) *boardpb.NamespaceCounts {
	switch {
	case rule.Covers(s.pattern):
		return all
	case s.pattern.Covers(rule):
		return countItems(s.b, rule)
	}
	return s.b.CountStatuses(max(s.prefix, rule.Prefix()), func(key string) bool { return rule.Match(key) && s.pattern.Match(key) })
}

// timeOfStart is how long the budgets and the rate limit of a rule delay the n-th grant from now, if jobs cost as much as
// recent ones. heldBack says which of the two delays it longer.
func timeOfStart(r state.RuleState, n uint64, nowT int64) (ms float64, heldBack string) {
	for _, s := range r.Budgets {
		// Each time that the n-1 earlier jobs use up the budget, the n-th waits for one more period of PerMs.
		if cost := cmp.Or(s.MeanCost(), s.PerJob); cost > 0 && !s.Stops() {
			ms = max(ms, math.Floor(float64(n-1)*min(1, cost/s.Budget.GetLimit()))*float64(s.Budget.PerMs))
		}
	}
	// If a budget is spent right now, even the first grant has to wait.
	if h := r.Hold(1, 0); h.Why == boardpb.FieldBudget {
		ms += float64(max(0, h.Until-nowT))
	}
	if r.Rate != nil {
		if byRate := timeOfGrant(r.QueueRule, n, nowT); byRate > ms {
			return byRate, boardpb.FieldRateLimit
		}
	}
	return ms, boardpb.FieldBudget
}

// timeOfGrant is how long a rate limit delays the n-th grant from now. Think of the limit as Rate.Count places, each of which
// a grant occupies for Rate.PerMs. New grants take the free places first, then those of earlier grants as they expire, and
// then go round again.
func timeOfGrant(r *boardpb.QueueRule, n uint64, nowT int64) float64 {
	places := uint64(r.Rate.Count)
	rounds, place := (n-1)/places, (n-1)%places
	var freeInMs int64
	newer := uint64(0) // the newest grants hold the last places
	for _, v := range slices.Backward(r.Grants) {
		newer += uint64(v.Count)
		if place+newer >= places {
			freeInMs = max(0, v.TMs+r.Rate.PerMs-nowT)
			break
		}
	}
	return float64(freeInMs) + float64(rounds)*float64(r.Rate.PerMs)
}
