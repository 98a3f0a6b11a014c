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
}

type walkAttempt struct {
	key        string
	generation uint64
	holder     *walkWorker
	total      int
}

const dearestJob = 30 // cents

func (w *ruleWalk) spent(b *walkBudget) (sum int) {
	for t, n := range b.rises {
		if b.perMs == 0 || w.now < t+b.perMs {
			sum += n
		}
	}
	return sum
}

func (w *ruleWalk) budgetStep() {
	switch n := w.dice.IntN(8); {
	case n < 2 || len(w.attempts) == 0:
		w.setBudget(anyOf(w, w.outermostFirst("")...))
	case n == 2:
		w.now += 1000
		w.send(nil, &boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
	default: // the attempt may have ended, and retention may have removed its item
		a := anyOf(w, w.attempts[max(0, len(w.attempts)-10):]...)
		from := anyOf(w, a.holder, a.holder, anyOf(w, w.workers...))
		w.send(from, &boardpb.Command{Op: &boardpb.Command_Report{Report: w.report(a, from)}})
	}
}

func (w *ruleWalk) setBudget(r *walkRule) {
	if r.budget == nil {
		r.budget = &walkBudget{perMs: anyOf[int64](w, 0, 3000), rises: map[int64]int{}}
	}
	r.budget.limit = w.spent(r.budget) + anyOf(w, 20, 60, 500)
	b := &boardpb.QueueBudget{Name: "usd", PerMs: r.budget.perMs, Limit: new(float64(r.budget.limit) / 100)}
	if w.dice.IntN(3) == 0 {
		r.budget, b.Limit = nil, nil
	}
	w.send(w.workers[0], &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: &boardpb.QueueSet{Pattern: r.pattern, Budgets: []*boardpb.QueueBudget{b}}}})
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
	sums := map[string]float64{}
	for _, r := range w.board().RuleStates() {
		for _, s := range r.Budgets {
			sums[r.Pattern] += s.Sum()
		}
	}
	for _, r := range w.budgetsOf("") {
		if want := float64(w.spent(r.budget)) / 100; sums[r.pattern] != want {
			w.t.Fatalf("after %v, %s has spent %v, want %v", c, r.pattern, sums[r.pattern], want)
		}
	}
	// Only a budget makes the board remember the attempts of a removed item.
	w.attempts = slices.DeleteFunc(w.attempts, func(a *walkAttempt) bool { return !w.board().Lease(a.key).GetPosted() && len(w.budgetsOf(a.key)) == 0 })
}

// mayGet tells whether a worker may get an item, or for nil nothing. The board may or may not hold a budget back whose
// running jobs could spend its rest, so this tries each choice of those.
func (w *ruleWalk) mayGet(worker *walkWorker, item *walkItem) (may, overtakes bool) {
	tight := slices.DeleteFunc(w.budgetsOf(""), func(r *walkRule) bool { return w.spent(r.budget)+w.running(r, "")*dearestJob < r.budget.limit })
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
	return slices.Contains(w.reserved, r)
}
