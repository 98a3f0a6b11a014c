package metrics

import (
	"strconv"

	fsmstate "raftboard/fsm/state"
)

// budgets keeps a budget's limit out of the labels, so that raising it starts no new series.
func (o out) budgets(board string, b *fsmstate.Board) {
	for _, r := range b.RuleStates() {
		for _, s := range r.Budgets {
			labels := []string{"board", board, "pattern", r.Pattern, "name", s.Budget.Name, "per_ms", strconv.FormatInt(s.Budget.PerMs, 10)}
			o.gauge("raftboard_budget_limit", "The amount at which a queue's budget lets no more items start.", s.Budget.GetLimit(), labels...)
			o.gauge("raftboard_budget_reported", "What jobs have reported against a budget.", s.Reported(), labels...)
			o.gauge("raftboard_budget_estimated", "What a budget has charged for crashes and time limits without a report.", s.Estimated(), labels...)
			o.gauge("raftboard_budget_reserved", "What a budget keeps for the running jobs.", s.Reserved(r.Running), labels...)
			o.gauge("raftboard_budget_unreported_jobs", "Jobs whose cost is missing from a budget.", float64(s.Unreported), labels...)
		}
	}
}
