package fsm

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// walkBudget counts in cents, where the board adds up decimals.
type walkBudget struct {
	limit int
	perMs int64
	rises map[int64]int // by board time

	completed int // at most the number of jobs from which the budget has learned the price

	perJob  int
	charges map[*walkAttempt]walkCharge // of the attempts that crashed; without an estimate, only until they report
}

type walkCharge struct {
	t     int64
	cents int
}

type walkAttempt struct {
	key        string
	generation uint64
	holder     *walkWorker
	total      int
	reported   bool
}

const dearestJob = 30 // cents

func (w *ruleWalk) spent(b *walkBudget) (sum int) {
	for t, n := range b.rises {
		if b.perMs == 0 || w.now < t+b.perMs {
			sum += n
		}
	}
	return sum + w.estimated(b)
}

func (w *ruleWalk) estimated(b *walkBudget) (sum int) {
	for a, c := range b.charges {
		if b.perMs == 0 || w.now < c.t+b.perMs {
			sum += max(0, c.cents-a.total)
		}
	}
	return sum
}

func (w *ruleWalk) crash(a *walkAttempt) {
	for _, r := range w.budgetsOf(a.key) {
		if !a.reported || r.budget.perJob > 0 {
			r.budget.charges[a] = walkCharge{w.now, r.budget.perJob}
		}
	}
	kind := anyOf(w, boardpb.FailureKind_FAILURE_KIND_CRASH, boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT)
	w.send(a.holder, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: a.key, Generation: a.generation, Kind: kind}}})
}

func (w *ruleWalk) replaceCharges(a *walkAttempt) {
	a.reported = true
	for _, r := range w.budgetsOf(a.key) {
		if r.budget.charges[a].cents > 0 {
			w.seen["replaced estimate"]++
		} else {
			delete(r.budget.charges, a)
		}
	}
}

func (w *ruleWalk) budgetStep() {
	if w.dice.IntN(9) < 2 || len(w.attempts) == 0 {
		w.setBudget(anyOf(w, w.patternRules()...))
	} else {
		w.spendStep()
	}
}

// spendStep needs an attempt that may still report.
func (w *ruleWalk) spendStep() {
	held := w.those(func(i *walkItem) bool { return i.holder != nil })
	switch n := w.dice.IntN(7); {
	case n == 0:
		w.now += 1000
		w.send(nil, &boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	case n == 1 && len(held) > 0:
		w.crash(anyOf(w, held...).attempt)
	default: // the attempt may have ended, and retention may have removed its item
		a := anyOf(w, w.attempts[max(0, len(w.attempts)-10):]...)
		from := anyOf(w, a.holder, a.holder, anyOf(w, w.workers...))
		w.send(from, &boardpb.Command{Op: &boardpb.Command_Report{Report: w.report(a, from)}})
	}
}

func (w *ruleWalk) setBudget(r *walkRule) {
	if r.budget == nil {
		r.budget = &walkBudget{perMs: anyOf[int64](w, 0, 3000), rises: map[int64]int{}, charges: map[*walkAttempt]walkCharge{}}
	}
	r.budget.limit = w.spent(r.budget) + anyOf(w, 5, 20, 60, 500)
	b := &boardpb.QueueBudget{Name: "usd", PerMs: r.budget.perMs, Limit: new(float64(r.budget.limit) / 100)}
	op := &boardpb.QueueSet{Pattern: r.pattern, Budgets: []*boardpb.QueueBudget{b}}
	choice := w.dice.IntN(3)
	if w.hasGroups && w.dice.IntN(4) > 0 { // or the budgets for all would seldom leave the groups a choice
		choice = 0
	}
	switch choice {
	case 0:
		r.budget, b.Limit = nil, nil
	case 1:
		r.budget.perJob = anyOf(w, 0, 7, 10, 40)
		op.PerJob = []*boardpb.Count{{Name: "usd", Value: float64(r.budget.perJob) / 100}}
	}
	w.send(w.workers[0], &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}})
}

func (w *ruleWalk) budgetsOf(key string) []*walkRule {
	return slices.DeleteFunc(w.outermostFirst(key), func(r *walkRule) bool { return r.budget == nil })
}

// report makes up a total, which may be a repeat or lie below an earlier one, and counts it.
func (w *ruleWalk) report(a *walkAttempt, from *walkWorker) *boardpb.Report {
	total := anyOf(w, a.total, 1+w.dice.IntN(dearestJob), 1+w.dice.IntN(dearestJob))
	if len(w.budgetsOf(a.key)) == 0 {
		total = max(total, a.total)
	}
	if from == a.holder {
		w.replaceCharges(a)
	}
	if from == a.holder && total > a.total {
		for _, r := range w.budgetsOf(a.key) {
			if r.budget.rises[w.now] += total - a.total; !w.board().Lease(a.key).GetPosted() {
				w.seen["count of a removed item"]++
			}
		}
		a.total = total
	}
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: a.key, Generation: a.generation, Counts: []*boardpb.Count{{Name: "usd", Value: float64(total) / 100}}}}}
}

func (w *ruleWalk) checkSums(c *boardpb.Command) {
	sums := map[string]*boardpb.Spending{}
	for _, r := range w.board().RuleStates() {
		for _, s := range r.Budgets {
			sums[r.Pattern] = s
		}
	}
	for _, r := range w.budgetsOf("") {
		if r.of != nil {
			continue
		}
		s, unreported := sums[r.pattern], 0.0
		for _, charge := range r.budget.charges {
			if charge.cents == 0 {
				unreported++
			}
		}
		got := [...]float64{s.Sum(), s.Estimated(), float64(s.UnreportedLost)}
		want := [...]float64{float64(w.spent(r.budget)) / 100, float64(w.estimated(r.budget)) / 100, unreported}
		if got != want {
			w.t.Fatalf("after %v, %s has the sum, estimates and unreported crashes %v, want %v", c, r.pattern, got, want)
		}
	}
	// Only a budget makes the board remember the attempts of a removed item.
	w.attempts = slices.DeleteFunc(w.attempts, func(a *walkAttempt) bool { return !w.board().Lease(a.key).GetPosted() && len(w.budgetsOf(a.key)) == 0 })
}

// mayGet tells whether a worker may get an item, or for nil nothing. The board may or may not hold a budget back whose
// running jobs could spend its rest, or which is learning their price, so this tries each choice of those.
// An estimate leaves it no choice.
func (w *ruleWalk) mayGet(worker *walkWorker, item *walkItem) (may, overtakes bool) {
	tight := slices.DeleteFunc(w.budgetsOf(""), func(r *walkRule) bool {
		return r.budget.perJob > 0 || w.running(r, "") == 0 || w.running(r, "") <= r.budget.completed && w.spent(r.budget)+w.running(r, "")*dearestJob < r.budget.limit
	})
	for choice := range 1 << len(tight) {
		w.reserved = nil
		for i, r := range tight {
			if choice>>i&1 == 1 {
				w.reserved = append(w.reserved, r)
			}
		}
		if want, urgent := w.next(worker); want == item {
			return true, want != urgent
		}
	}
	return false, false
}

func (w *ruleWalk) overBudget(r *walkRule) bool {
	if r.budget != nil && w.spent(r.budget) >= r.budget.limit {
		w.seen[map[bool]string{true: "spent budget", false: "spent window"}[r.budget.perMs == 0]]++
		return true
	}
	if r.budget != nil && w.spent(r.budget)+w.running(r, "")*r.budget.perJob >= r.budget.limit {
		w.seen["reserved estimate"]++
		return true
	}
	return slices.Contains(w.reserved, r)
}
