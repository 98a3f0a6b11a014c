//go:build long

package main

import (
	"encoding/json"
	"path"
	"slices"
	"strconv"
	"strings"
)

type nightItem struct {
	Key, Status, Reason, Result string
	Sums                        struct{ Tokens int }
}

func (n *nights) decode(script string, into any) {
	n.t.Helper()
	out := n.run(script)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		n.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (n *nights) items(team string) (items []nightItem) {
	n.t.Helper()
	n.decode(`raftboard results 'claims/team-`+team+`/**' --all -o jsonl | jq -s .`, &items)
	return items
}

// spending returns what a team's budget has counted from reports, and what it has charged for killed jobs without one.
func (n *nights) spending(team string) (reported, estimated int) {
	n.t.Helper()
	var budget struct{ Spent, Estimated int }
	n.decode(`raftboard queue list -o json | jq '.rules[] | select(.pattern == "claims/team-`+team+`/**") | .budgets[0]'`, &budget)
	return budget.Spent - budget.Estimated, budget.Estimated
}

// wantBudgetSpent allows an excess of two jobs: one may always start, and jobs cost a little more than the estimate.
func (n *nights) wantBudgetSpent(team string) {
	n.t.Helper()
	reported, estimated := n.spending(team)
	if excess := reported + estimated - nightBudget; excess < 0 || excess > 2*nightPerJob {
		n.t.Errorf("%s has stopped at %d reported and %d estimated tokens", team, reported, estimated)
	}
}

// wantFinished requires that the bad items are parked with the provider's message, and that all others are done.
func (n *nights) wantFinished(team string, count int) {
	n.t.Helper()
	n.run(`raftboard results 'claims/team-` + team + `/**' --wait 5m --all || [ $? = 4 ]`)
	items := n.items(team)
	if len(items) != count {
		n.t.Errorf("%s has %d items, want %d", team, len(items), count)
	}
	reasons := map[string]string{
		strconv.Itoa(rowWithBadPrompt): `answered 400: { "error": "the prompt is too long: €`,
		strconv.Itoa(rowWithBadDraft):  `answered 400: { "error": "the draft is not allowed" }`,
		strconv.Itoa(rowWithoutText):   `"refusal":"filtered"`,
	}
	for _, item := range items {
		status := "done"
		reason, isBad := reasons[path.Base(item.Key)]
		if isBad {
			status = "parked"
		}
		if item.Status != status || !strings.Contains(item.Reason, reason) {
			n.t.Errorf("got %+v, want it %s with the reason %q", item, status, reason)
		}
	}
}

// checkBill compares a team's items and budget with the provider's bill, while none of its jobs runs. It takes the sum
// that was reported before the budget's reset, and returns the sum of all nights.
func (n *nights) checkBill(team string, beforeReset int) (sum int) {
	n.t.Helper()
	for _, item := range n.items(team) {
		n.checkBillOfItem(item)
		sum += item.Sums.Tokens
	}
	reported, estimated := n.spending(team)
	if reported != sum-beforeReset {
		n.t.Errorf("the budget of %s has counted %d tokens, and its items %d", team, reported, sum-beforeReset)
	}
	n.t.Logf("%s has reported %d tokens tonight, and was charged an estimate of %d", team, reported, estimated)
	return sum
}

func (n *nights) checkBillOfItem(item nightItem) {
	n.t.Helper()
	calls := n.provider.billFor(item.Key)
	certain, uncertain := 0, []int{0} // the second has the sum of each subset of the calls that a kill may have hidden
	for i, call := range calls {
		later, wasAnswered := calls[i+1:], call.answer != ""
		// An answer repeats its prompt, so the result shows which calls it came from.
		wasStored := wasAnswered && strings.HasPrefix(item.Result, call.answer)
		mayBeLost := call.inFlight && !wasStored
		if !mayBeLost && slices.ContainsFunc(later, func(next nightCall) bool { return next.step == call.step }) {
			n.t.Errorf("the stored step %s of %s was paid for again: %+v", call.step, item.Key, calls)
		}
		if !mayBeLost {
			certain += call.tokens
			continue
		}
		n.t.Logf("in flight when %s was killed: the step %s of %s, for %d tokens", call.worker, call.step, item.Key, call.tokens)
		if wasAnswered {
			for _, sum := range uncertain {
				uncertain = append(uncertain, sum+call.tokens)
			}
		}
	}
	if !slices.Contains(uncertain, item.Sums.Tokens-certain) {
		n.t.Errorf("%s has reported %d tokens, and the provider has billed %+v", item.Key, item.Sums.Tokens, calls)
	}
	isLastAnswer := len(calls) >= 2 && strings.TrimSpace(item.Result) == calls[len(calls)-1].answer
	if item.Status == "done" && !isLastAnswer {
		n.t.Errorf("%s has the result %q after the calls %+v", item.Key, item.Result, calls)
	}
}
