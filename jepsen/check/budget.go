package check

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/paidwork"
)

// budget follows the only budget of a rule. The workload gives it no window, never removes it, and reports whole numbers.
type budget struct {
	limit, sum float64
	totals     map[leaseName]float64
	sums       map[string]float64 // by call: the sum when its report had first been applied
}

// count follows a report, which in the workload always comes from the holder.
func (q *queueModel) count(r *history.Applied) {
	for _, a := range r.Command.GetReport().Attempts {
		for _, rule := range q.rules {
			b, attempt := rule.budget, leaseName{a.Key, a.Generation}
			if b == nil || len(a.Counts) == 0 || !matchesAny(a.Key, rule.pattern) {
				continue
			}
			if len(r.Result.Results) > 0 {
				q.report(r, violation("Q18", "the count of generation %d of %s was refused", a.Generation, a.Key))
			}
			if rise := a.Counts[0].Value - b.totals[attempt]; rise > 0 {
				b.sum, b.totals[attempt] = b.sum+rise, a.Counts[0].Value
			}
			b.sums[r.Command.CallId] = cmp.Or(b.sums[r.Command.CallId], b.sum)
		}
	}
}

// checkSums is Q18: a read of a budget has every count that was acknowledged before it began, and none that was sent after it ended.
func (q *queueModel) checkSums(ops []history.Op) (found []Finding) {
	reports := slices.DeleteFunc(slices.Clone(ops), func(op history.Op) bool { return op.Kind != paidwork.Report })
	for _, rule := range q.rules {
		for _, read := range ops {
			if read.Kind != paidwork.ReadBudget || read.Outcome != history.OK || read.Key != rule.pattern || rule.budget == nil {
				continue
			}
			var least, most float64
			for _, op := range reports {
				if sum := rule.budget.sums[op.CallID()]; op.Began < read.Ended {
					if most = max(most, sum); op.Outcome == history.OK && op.Ended < read.Began {
						least = max(least, sum)
					}
				}
			}
			if sum, err := strconv.ParseFloat(read.Result.Value, 64); err != nil || sum < least || sum > most {
				found = append(found, violation("Q18", "%s had spent %s, but its reports add up to between %v and %v", read.Key, read.Result.Value, least, most).of(read.ID))
			}
		}
	}
	return found
}

// overtaking says that one group got a grant while another waited, which has had none since.
type overtaking struct{ granted, waiting string }

// checkTurn is Q19 for a grant under a fair rule.
func (q *queueModel) checkTurn(r *history.Applied, rule *queueRule, granted *queuedItem) {
	prefix, _, _ := strings.Cut(rule.pattern, "*")
	groupOf := func(key string) string { return strings.Split(key, "/")[strings.Count(prefix, "/")] }
	own, running, waiting := groupOf(granted.key), map[string]int{}, map[string]bool{}
	for _, it := range q.items {
		switch {
		case !matchesAny(it.key, rule.pattern):
		case q.held[it.key]:
			running[groupOf(it.key)]++
		case q.claimable(it) && groupOf(it.key) != own && matchesAny(it.key, r.Command.GetClaimNext().GetPattern()):
			waiting[groupOf(it.key)] = true
		}
	}
	for _, other := range slices.Sorted(maps.Keys(waiting)) {
		if running[other] < running[own] || running[other] == running[own] && rule.overtaken[overtaking{own, other}] {
			q.report(r, violation("Q19", "%s was granted while %d items of its group ran, although it was the turn of %s with %d", granted.key, running[own], other, running[other]))
		}
		rule.overtaken[overtaking{own, other}] = true
		q.met[paidwork.TookTurns]++
	}
	maps.DeleteFunc(rule.overtaken, func(o overtaking, _ bool) bool { return o.waiting == own })
}
