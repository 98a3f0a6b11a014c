package check

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// This file is the part of queueModel that checks the sums of budgets (rule Q18) and the turns of a fair queue (Q19).

// budget models the spending limit of a queue rule. It can be this simple because the workload gives a rule only one
// budget, sets no time window on it, never removes it, and reports whole numbers.
type budget struct {
	limit, sum float64
	totals     map[leaseName]float64 // the highest total that each attempt has reported
	sums       map[string]float64    // by call ID: the sum just after that call's report was first applied
}

// countAttachedReport adds the costs that were sent along with another command, such as a completion.
// The board adds them before it runs the command, even if it then refuses the command.
func (q *queueModel) countAttachedReport(r *history.Applied) {
	whole := cmp.Or(r.Batch, r) // if the command is part of a batch, the batch carries the report
	if whole.Result.GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		q.count(r, whole.Command.GetWithReport())
	}
}

// count adds a report to the budgets. A report has an attempt's total so far, so only a rise counts.
// The workload sends reports only from the attempt's holder, so the board must not refuse any.
func (q *queueModel) count(r *history.Applied, report *boardpb.Report) {
	for _, a := range report.GetAttempts() {
		for _, rule := range q.rules {
			b, attempt := rule.budget, leaseName{a.Key, a.Generation}
			if b == nil || len(a.Counts) == 0 || !matchesAny(a.Key, rule.pattern) {
				continue
			}
			if r.Command.GetReport() != nil && len(r.Result.Results) > 0 { // the answer to a report lists only refusals
				q.report(r, violation("Q18", "the count of generation %d of %s was refused", a.Generation, a.Key))
			}
			if rise := a.Counts[0].Value - b.totals[attempt]; rise > 0 {
				b.sum += rise
				b.totals[attempt] = a.Counts[0].Value
			}
			b.sums[r.Command.CallId] = cmp.Or(b.sums[r.Command.CallId], b.sum)
		}
	}
}

// payment says how much an attempt had paid in total, according to a report or to the value of a step.
type payment struct {
	op        *history.Op
	attempt   leaseName
	total     float64
	confirmed bool // the board has acknowledged the report, or has stored the step
}

// paymentsIn lists the payments that clients recorded. A step that was skipped returns the receipt of an earlier
// attempt. That confirms the earlier payment, even if its worker crashed before it heard an answer.
func paymentsIn(ops []history.Op) (bill []payment) {
	for i := range ops {
		op := &ops[i]
		if op.Kind == terms.Sync {
			bill = append(bill, syncCallOf(op).payments()...)
		}
		if op.Kind != terms.Report && op.Kind != terms.Step {
			continue
		}
		if generation, total, ok := terms.ParseReceipt(cmp.Or(op.Args.Value, op.Result.Value)); ok {
			bill = append(bill, payment{op, leaseName{op.Key, generation}, float64(total), op.Outcome == history.OK})
		}
	}
	return bill
}

// bounds returns the lowest and the highest sum that a read may show. The sum must include all that was confirmed
// before the read began, and nothing that was paid after the read ended.
func (b *budget) bounds(bill []payment, read *history.Op) (least, most float64) {
	paid := map[leaseName]float64{}      // each attempt's highest total that was sent before the read ended
	confirmed := map[leaseName]float64{} // each attempt's highest total that was confirmed before the read began
	applied := 0.0                       // the highest sum that the model had reached at one of those confirmed reports
	for _, p := range bill {
		if p.op.Began <= read.Ended {
			paid[p.attempt] = max(paid[p.attempt], p.total)
		}
		if p.confirmed && p.op.Ended < read.Began {
			confirmed[p.attempt] = max(confirmed[p.attempt], p.total)
			applied = max(applied, b.sums[p.op.CallID()])
		}
	}
	for attempt, total := range paid {
		least += confirmed[attempt]
		most += total
	}
	// The log shows what became of the calls that got no answer, so it narrows both bounds.
	return max(least, applied), min(most, b.sum)
}

// checkSums is Q18: each read of a budget agrees with what the jobs have paid.
func (q *queueModel) checkSums(ops []history.Op) (found []Finding) {
	bill := paymentsIn(ops)
	for _, rule := range q.rules {
		for _, read := range ops {
			answered := read.Kind == terms.ReadBudget && read.Outcome == history.OK
			if !answered || read.Key != rule.pattern || rule.budget == nil {
				continue
			}
			least, most := rule.budget.bounds(bill, &read)
			if sum, err := strconv.ParseFloat(read.Result.Value, 64); err != nil || sum < least || sum > most {
				found = append(found, violation("Q18", "%s had spent %s, but must show at least %v and at most %v", read.Key, read.Result.Value, least, most).of(read.ID))
			}
		}
	}
	return found
}

// overtaking says that one group of a fair queue got a grant while another group waited, and that the waiting group
// has had no grant since.
type overtaking struct{ granted, waiting string }

// checkTurn checks Q19 for a grant under a fair rule. A waiting group should have come first if it has fewer running
// items than the granted group, or as many and that group has already overtaken it.
// An item's group is the segment of its key at which the rule's pattern has its first star.
func (q *queueModel) checkTurn(r *history.Applied, rule *queueRule, granted *queuedItem) {
	prefix, _, _ := strings.Cut(rule.pattern, "*")
	groupOf := func(key string) string { return strings.Split(key, "/")[strings.Count(prefix, "/")] }
	own := groupOf(granted.key)
	running := map[string]int{}  // how many items of each group are held
	waiting := map[string]bool{} // the other groups with an item that this claim could have got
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
		q.met[terms.TookTurns]++
	}
	maps.DeleteFunc(rule.overtaken, func(o overtaking, _ bool) bool { return o.waiting == own })
}
