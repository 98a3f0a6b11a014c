package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The model of limits for each group is the plain one: each group has a rule of its own, which the walk treats like any other.

const walkWindowMs = 3000

// walkLimits are the default limits of a rule, or those that a group has of its own. A nil field is not set.
type walkLimits struct{ running, rate, cents, perJob *int }

// walkEach is what a rule with limits for each group has beyond that.
type walkEach struct {
	defaults walkLimits
	perMs    int64 // of its budgets
	groups   []*walkRule
}

func TestNoGroupPassesItsLimitOrDelaysAnother(t *testing.T) {
	seen := map[string]int{}
	for seed := range *queueWalks / 4 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkRules(t, seed, seen, (*ruleWalk).addGroups) })
	}
	for _, what := range []string{"passed a group at its running limit", "passed a group at its rate", "passed a group without budget",
		"passed a group with a reserve", "own limits", "forgotten group", "replaced estimate", "nested turns",
		"reset of all groups", "report during a change", "restore during a change", "grant after a change"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

// addGroups gives the walk rules whose groups are further out than, the same as, and further in than those of other rules.
func (w *ruleWalk) addGroups() {
	w.hasGroups = true
	for _, of := range [][]string{{"*/**", "claims", "jobs"}, {"claims/*/**", "a", "b1", "b2"}, {"claims/*/x/*", "a", "b1", "b2"}, {"claims/a/*/*", "x", "y"}} {
		pattern := of[0]
		r := &walkRule{pattern: pattern, segment: slices.Index(strings.Split(pattern, "/"), "*"), each: &walkEach{perMs: anyOf[int64](w, 0, walkWindowMs, walkWindowMs)}}
		w.rules[pattern] = r
		for _, name := range of[1:] {
			g := &walkRule{pattern: strings.Replace(pattern, "*", name, 1), segment: r.segment, of: r, name: name}
			r.each.groups = append(r.each.groups, g)
			w.rules[pattern+" "+name] = g
		}
	}
}

func (w *ruleWalk) eachStep() {
	rules := slices.DeleteFunc(w.patternRules(), func(r *walkRule) bool { return r.each == nil })
	if len(rules) == 0 || w.dice.IntN(3) > 0 {
		return
	}
	r := anyOf(w, rules...)
	scale := 1
	if r.segment == 0 { // its groups hold all the others
		scale = 4
	}
	op, limits := &boardpb.QueueSet{Pattern: r.pattern, Each: true}, &r.each.defaults
	var g *walkRule
	if w.dice.IntN(2) == 0 {
		g = anyOf(w, r.each.groups...)
		op.Group, op.Inherit, limits = g.name, w.dice.IntN(3) > 0, &g.own
		if op.Inherit {
			g.own = walkLimits{}
			r.inherit(g)
		}
	}
	switch n := w.dice.IntN(6); {
	case op.Inherit && w.dice.IntN(2) == 0:
	case n == 0:
		limits.running = new(scale * anyOf(w, 0, 1, 2))
		op.MaxRunning = new(uint32(*limits.running))
	case n == 1:
		limits.rate = new(scale * anyOf(w, 0, 2, 5))
		op.Rate = &boardpb.Rate{Count: uint32(*limits.rate), PerMs: walkWindowMs}
	case n == 2 && g == nil:
		limits.cents = nil
		op.Budgets = []*boardpb.QueueBudget{{Name: "usd", PerMs: r.each.perMs}}
	case n == 3 && g == nil && limits.cents != nil:
		op.ResetBudgets = []*boardpb.QueueBudget{{Name: "usd", PerMs: r.each.perMs}}
		for _, g := range r.each.groups {
			clear(g.budget.rises)
			clear(g.budget.charges)
		}
		w.seen["reset of all groups"]++
	default:
		spent := w.spent(cmp.Or(cmp.Or(g, r.each.groups[0]).budget, &walkBudget{}))
		limits.cents, limits.perJob = new(spent+scale*anyOf(w, 40, 120, 900)), new(anyOf(w, 0, 10, 40, 120))
		op.Budgets = []*boardpb.QueueBudget{{Name: "usd", PerMs: r.each.perMs, Limit: new(float64(*limits.cents) / 100)}}
		op.PerJob = []*boardpb.Count{{Name: "usd", Value: float64(*limits.perJob) / 100}}
	}
	for _, g := range r.each.groups {
		r.inherit(g)
	}
	w.setTurns(r)
	if g == nil && w.dice.IntN(3) > 0 {
		w.limitWork(1) // an entry then reaches one group
	}
	w.send(w.workers[0], &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}})
	w.finishChange()
}

func (w *ruleWalk) limitWork(units int) {
	machineOf(w.fsm).state.Budget().Limit = units
	if w.twin != nil {
		machineOf(w.twin).state.Budget().Limit = units
	}
}

// finishChange lets jobs report and crash, and time pass, while new default limits are on their way to the groups.
func (w *ruleWalk) finishChange() {
	for w.board().Unsettled() {
		switch n, waiting := w.dice.IntN(8), len(w.waiting()); {
		case n == 0:
			w.twin = w.restored()
			w.limitWork(1)
			w.seen["restore during a change"]++
		case n < 3 && len(w.attempts) > 0:
			w.spendStep()
			w.seen["report during a change"]++
		default:
			if w.send(nil, tickCommand()); len(w.waiting()) < waiting {
				w.seen["grant after a change"]++
			}
		}
	}
	w.limitWork(0)
}

// inherit works out the limits of a group.
func (r *walkRule) inherit(g *walkRule) {
	value := func(own, byDefault *int) int { return *cmp.Or(own, byDefault, new(0)) }
	d := r.each.defaults
	g.limit, g.rate = value(g.own.running, d.running), value(g.own.rate, d.rate)
	if g.rate == 0 {
		g.grants = nil
	}
	if cents := value(g.own.cents, d.cents); cents == 0 {
		g.budget = nil
	} else {
		g.budget = cmp.Or(g.budget, &walkBudget{perMs: r.each.perMs, rises: map[int64]int{}, charges: map[*walkAttempt]walkCharge{}})
		g.budget.limit, g.budget.perJob = cents, value(g.own.perJob, d.perJob)
	}
}

func (r *walkRule) limitsGroups() bool {
	return r.each != nil && slices.ContainsFunc(r.each.groups, func(g *walkRule) bool {
		return g.own != walkLimits{} || g.limit+g.rate > 0 || g.budget != nil
	})
}

func (w *ruleWalk) recentGrants(r *walkRule) (n int) {
	for _, t := range r.grants {
		if w.now < t+walkWindowMs {
			n++
		}
	}
	return n
}

// atLimit names what keeps a group from starting an item, or is "".
func (w *ruleWalk) atLimit(g *walkRule) string {
	switch {
	case g.of == nil:
	case g.limit > 0 && w.running(g, "") >= g.limit:
		return "at its running limit"
	case g.rate > 0 && w.recentGrants(g) >= g.rate:
		return "at its rate"
	case g.budget != nil && w.spent(g.budget) >= g.budget.limit:
		return "without budget"
	case g.budget != nil && w.spent(g.budget)+w.running(g, "")*g.budget.perJob >= g.budget.limit:
		return "with a reserve"
	}
	return ""
}

// countGrant checks that no group passes its limit. That a group at its limit delays no other follows from ruleWalk.send, which
// wants the very item that the model would grant, and no worker waiting while there is one.
func (w *ruleWalk) countGrant(item *walkItem) {
	for _, g := range w.outermostFirst("") {
		why := w.atLimit(g)
		switch {
		case g.group(item.key) != "" && why != "":
			w.t.Fatalf("%s was granted, although %s is %s", item.key, g.pattern, why)
		case g.group(item.key) != "" && g.rate > 0:
			g.grants = append(g.grants, w.now)
		case why != "" && len(w.those(func(i *walkItem) bool { return i.ready() && g.group(i.key) != "" })) > 0:
			w.seen["passed a group "+why]++
		}
	}
}

// checkGroups compares what a reader sees of the groups, and that the board keeps none that has nothing to remember.
func (w *ruleWalk) checkGroups(c *boardpb.Command) {
	b := w.board()
	for _, r := range b.RuleStates() {
		isChanging := r.Each.GetChange() != nil
		if !isChanging && (r.Each != nil) != w.rules[r.Pattern].limitsGroups() {
			w.t.Fatalf("after %v, %s has the limits %v for each group", c, r.Pattern, r.Each)
		}
		if r.Each == nil {
			continue
		}
		var want []string
		for _, g := range w.rules[r.Pattern].each.groups {
			if w.checkGroup(c, g, b.GroupState(r, g.name)) {
				want = append(want, g.name)
			}
		}
		if got := b.GroupNames(r, "", 10, func(string) bool { return true }); !isChanging && !slices.Equal(got, want) {
			w.t.Fatalf("after %v, %s has the groups %v, want %v", c, r.Pattern, got, want)
		}
	}
}

func (w *ruleWalk) checkGroup(c *boardpb.Command, g *walkRule, got state.RuleState) (isKept bool) {
	var spent, estimated, limit float64
	for _, s := range got.Budgets {
		spent, estimated, limit = s.Sum(), s.Estimated(), s.Budget.GetLimit()
	}
	b := cmp.Or(g.budget, &walkBudget{})
	have := fmt.Sprint(got.MaxRunning, got.Running, got.Rate.GetCount(), got.RecentGrants(), limit, spent, estimated)
	want := fmt.Sprint(g.limit, w.running(g, ""), g.rate, w.recentGrants(g), float64(b.limit)/100, float64(w.spent(b))/100, float64(w.estimated(b))/100)
	if have != want {
		w.t.Fatalf("after %v, %s has the limits and sums %s, want %s", c, g.pattern, have, want)
	}
	hasItems := len(w.those(func(i *walkItem) bool { return i.needs == "" && g.group(i.key) != "" })) > 0
	hasOwn := g.own != walkLimits{}
	isKept = hasItems || hasOwn || w.recentGrants(g)+w.spent(b) > 0
	if hasOwn {
		w.seen["own limits"]++
	}
	if !isKept && len(g.grants)+len(b.rises) > 0 {
		w.seen["forgotten group"]++
	}
	return isKept
}
