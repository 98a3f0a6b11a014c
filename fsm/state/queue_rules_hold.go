package state

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// This file decides whether the queue rules hold a grant back: by a pause, a limit on running items, a rate or a budget.

// RuleState is a rule with the number of leases that are held under it.
type RuleState struct {
	*boardpb.QueueRule         // nil if the open Txn has removed the rule
	Matcher            Pattern // the rule's Pattern, parsed
	Running            int     // it may exceed MaxRunning, because a new or lower limit ends no lease

	skipsLearning  bool           // see budgetsSkipLearning and HoldOnAll
	runningByGroup map[string]int // only for a reader, and only if the rule has limits for each group
}

// Hold says that a rule allows no grant now. Its zero value allows one.
type Hold struct {
	Why    string             // boardpb.FieldPaused, FieldRunningLimit, FieldRateLimit, or a field of budgets
	Rule   *boardpb.QueueRule // nil if Why is "" or FieldOtherBudget, which comes from no single rule
	Until  int64              // the board time at which a used-up rate or a spent budget allows more; 0 if there is none
	Budget *boardpb.Spending  // set exactly with FieldBudget and FieldBudgetReserved; it is one of Rule.Budgets
}

// Hold is the one place that decides whether a rule allows a number of grants now. leases is how many of those grants add a
// lease: a takeover of a held key adds none.
func (r RuleState) Hold(grants, leases int) (h Hold) {
	h = r.holdWithoutBudgets(grants, leases)
	for _, s := range r.GetBudgets() {
		h = h.or(r.budgetHold(s, leases))
	}
	return h
}

// holdOnOneFreeKey is Hold for the usual claim, which takes one grant and adds one lease.
func (r RuleState) holdOnOneFreeKey() Hold { return r.Hold(1, 1) }

func (r RuleState) holdWithoutBudgets(grants, leases int) (h Hold) {
	switch {
	case r.GetPaused():
		return Hold{Why: boardpb.FieldPaused, Rule: r.QueueRule}
	case r.GetMaxRunning() > 0 && leases > 0 && r.Running+leases > int(r.MaxRunning):
		h = Hold{Why: boardpb.FieldRunningLimit, Rule: r.QueueRule}
	case r.GetRate() != nil && int(r.RecentGrants())+grants > int(r.Rate.Count):
		h = Hold{Why: boardpb.FieldRateLimit, Rule: r.QueueRule, Until: oldestGrantEnd(r.QueueRule)}
	}
	return h
}

// Stops tells whether the hold lasts until somebody changes the rule.
func (h Hold) Stops() bool {
	return h.Why == boardpb.FieldPaused || h.Why == boardpb.FieldBudget && h.Until == 0
}

// or chooses which of two holds to report. It prefers one that does not end by itself.
// If both do, h wins, unless other is a spent budget that ends later than h.
func (h Hold) or(other Hold) Hold {
	switch {
	case h.Why == "":
		return other
	case h.Stops():
		return h
	case other.Stops(), other.Why == boardpb.FieldBudget && other.Until > h.Until:
		return other
	}
	return h
}

func (x *Txn) ruleState(r *ruleIndex) RuleState {
	state := RuleState{QueueRule: x.Rule(r.pattern.text), Matcher: r.pattern, Running: r.counts.running + r.staged.running,
		skipsLearning: budgetsSkipLearning(x)}
	if planted.Bug("M48") && x.cmd.GetClaimNext().GetWaitMs()+x.cmd.GetClaim().GetWaitMs() > 0 { // the bug: who can wait passes the limit
		state.Running = 0
	}
	if planted.Bug("M49") && state.QueueRule != nil { // the bug: a new leader knows no earlier grants
		since := x.s.cluster.Leaderships[len(x.s.cluster.Leaderships)-1].TMs
		state.QueueRule = CloneRule(state.QueueRule)
		state.Grants = slices.DeleteFunc(slices.Clone(state.Grants), func(g *boardpb.Grants) bool { return g.TMs <= since })
	}
	return state
}

func (x *Txn) holdOf(rules []*ruleIndex, grants, leases int) (h Hold) {
	if !x.fitsBatch(rules) { // the items of one batch must all count against the same budgets
		h.Why = boardpb.FieldOtherBudget
	}
	for _, r := range rules {
		h = h.or(x.ruleState(r).Hold(grants, leases))
	}
	return h
}

// HoldOn is what keeps a free key from being granted now.
func (x *Txn) HoldOn(key string) Hold {
	rules := x.b.rulesOf(key)
	return x.holdByGroups(x.holdOnOneClaim(rules), rules, key)
}

// HoldOnAll is HoldOn for keys that are granted together. If there is a hold, it also returns a key that is held back. A key that
// somebody holds already adds no lease, because its grant is a takeover.
func (x *Txn) HoldOnAll(keys []string) (key string, h Hold) {
	for _, key = range keys {
		for rule := range x.statesOf(key) {
			grants, leases := 0, 0
			for _, other := range keys {
				if rule.Matcher.Match(other) {
					grants++
					if !isHeld(x.Lease(other)) {
						leases++
					}
				}
			}
			if !rule.skipsLearning && rule.Hold(grants, leases).Why == boardpb.FieldBudgetReserved {
				rule.skipsLearning = x.areLocksOfJob(keys, rule.Matcher) // otherwise the job would wait for its own end
			}
			h = h.or(rule.Hold(grants, leases))
		}
		if h.Why != "" {
			break
		}
	}
	return key, h
}

// areLocksOfJob tells whether no item has one of these keys, and the caller holds an item of a pattern. Only the caller's name shows
// that the claim comes from a job, because a job may open loops of its own.
func (x *Txn) areLocksOfJob(keys []string, p Pattern) (runsJob bool) {
	if slices.ContainsFunc(keys, func(key string) bool { return x.Lease(key).GetPosted() }) {
		return false
	}
	var peek leasePeek
	caller := Principal(x.cmd.GetActor())
	x.s.holdingsOf(x.b).Scan(func(h holding) bool {
		if p.Match(h.key) {
			l := peek.of(x.b.packedLease(h.key))
			runsJob = l.Posted && l.Owner == caller
		}
		return !runsJob
	})
	return runsJob
}

// HoldOn is what keeps a free key from being granted now.
func (b *Board) HoldOn(key string) Hold { return b.holdOn(key, RuleState.holdOnOneFreeKey) }

// HoldBesideBudgets is HoldOn for an item that needs no room in a budget.
func (b *Board) HoldBesideBudgets(key string) Hold {
	const newGrants, newLeases = 1, 1 // what a claim of the item would add
	return b.holdOn(key, func(r RuleState) Hold { return r.holdWithoutBudgets(newGrants, newLeases) })
}

func (b *Board) holdOn(key string, holdOf func(RuleState) Hold) (h Hold) {
	for _, r := range b.RuleStates() {
		if !r.Matcher.Match(key) {
			continue
		}
		h = h.or(holdOf(r))
		if r.Each != nil {
			h = h.or(holdOf(b.GroupState(r, r.GroupOf(key))))
		}
	}
	return h
}

// EasedRules lists the patterns of the rules that allow more grants after this Txn than before. It lists only those that a
// waiting claim may profit from.
func (x *Txn) EasedRules() (eased []Pattern) {
	if len(x.rules) == 0 || waitTable.on(x.b).len() == 0 {
		return nil
	}
	for _, r := range x.rules {
		if (x.eases(r) || x.easesGroups(r)) && x.awaited(r.pattern) {
			eased = append(eased, r.pattern)
		}
	}
	return eased
}

// eases tells whether the limits that all keys of a rule share allow more grants after this Txn than before.
func (x *Txn) eases(r *ruleIndex) bool {
	old, _ := ruleTable.on(x.b).get(r.pattern.text)
	before, after := RuleState{QueueRule: old, Running: r.counts.running, skipsLearning: budgetsSkipLearning(x)}, x.ruleState(r)
	opened := before.holdOnOneFreeKey().Why != "" && after.holdOnOneFreeKey().Why == ""
	freesLease := old.GetMaxRunning() > 0 && r.staged.running < 0
	// opened covers only claims of one free key. A waiting claim of several keys or for a takeover (see isUneven) may fit
	// after any change of the rule, or after any lease has ended.
	mayFitNow := x.b.wanted.uneven > 0 && (old != after.QueueRule || freesLease)
	return opened || mayFitNow
}

// AsIfFull runs f as if the rules with these patterns had reached their running limits, and had reserved the rest of their
// budgets. The caller passes rules that this Txn has eased, to keep the new room for claims that are already waiting.
func (x *Txn) AsIfFull(patterns []Pattern, f func()) {
	if len(patterns) == 0 {
		f()
		return
	}
	defer x.keepOpenedGroups(patterns)()
	patterns = slices.DeleteFunc(slices.Clone(patterns), func(p Pattern) bool {
		r := x.b.rules.get(p)
		return r.limitsGroups && !x.eases(r) // only groups have new room, which is no reason to keep the others waiting
	})
	fill := func(sign int) {
		for _, p := range patterns {
			r := x.Rule(p.text)
			pretendedJobs := int(r.GetMaxRunning())
			if len(r.GetBudgets()) > 0 {
				pretendedJobs += MaxRate // each running job reserves a part of a budget, so a huge number of them reserves it all
			}
			x.b.rules.get(p).staged.running += sign * pretendedJobs
		}
	}
	fill(+1)
	f()
	fill(-1)
}

// MayGrantUnder tells whether one of the rules with these patterns may still allow a waiting claim.
func (x *Txn) MayGrantUnder(patterns []Pattern) bool {
	return x.b.wanted.uneven > 0 || slices.ContainsFunc(patterns, func(p Pattern) bool {
		r := x.b.rules.get(p)
		if r == nil {
			return true
		}
		someGroupMayStart := !r.limitsGroups || r.openGroups > 0 || x.awaitedByName(p)
		return someGroupMayStart && x.ruleState(r).holdOnOneFreeKey().Why == ""
	})
}

// isUneven tells whether a claim differs from the usual one, which takes one grant and adds one lease.
func isUneven(o *boardpb.Claim) bool { return len(o.GetKeys()) > 1 || o.GetTakeover() }

// awaited tells whether a waiting claim may take a key of a pattern.
func (x *Txn) awaited(p Pattern) bool { return x.awaitedByName(p) || x.b.wanted.byPattern.overlaps(p) }

// awaitedByName tells whether a waiting claim names a key of a pattern.
func (x *Txn) awaitedByName(p Pattern) (found bool) {
	// wanted indexes the waiting claims. Each element of wanted.keys begins with a key that a claim names, and a NUL.
	x.b.wanted.keys.Ascend(p.Prefix(), func(at string) bool {
		key, _, _ := strings.Cut(at, "\x00")
		found = p.Match(key)
		return !found && strings.HasPrefix(key, p.Prefix())
	})
	return found
}
