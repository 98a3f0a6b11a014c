package board

import (
	"cmp"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
)

// The values of Result.Field in refusals about steering, which means cancelling, retrying or editing items and setting the
// rules of queues. Each comment begins with the codes of the refusal.
const (
	fieldAfter  = "after"  // not_found, too_large: an entry of after
	fieldCycle  = "cycle"  // bad_request: the item would wait for itself
	fieldPoster = "poster" // forbidden: somebody else posted the item
	// FieldRules is the case of too_large in which a board has no room for another queue rule.
	FieldRules = "rules"
	// FieldRuleVersion is the case of wrong_state in which a queue rule is not at the version that the caller named.
	FieldRuleVersion = "rule_version"
	// FieldItem is the case of not_found in which no item was posted under the key.
	FieldItem = "item"
	// FieldIsQuestion is the case of bad_request in which an edit would change what a job has asked.
	FieldIsQuestion = "is_question"
)

// explainSteering words those refusals. It also words the answer to a claim that got no item because of a queue rule, a
// cancellation or an assignment. It passes any other refusal on to explainTrigger, whose message is empty if it does not know
// the refusal either.
func explainSteering(r *boardpb.Result) (message, hint string) {
	switch {
	case r.Code == boardpb.Code_CODE_UNSPECIFIED:
		return explainKeptFrom(r)
	case r.Code == boardpb.Code_CODE_NO_LEASE && r.Status == boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		return r.Key + " was cancelled, and takes no result", "stop this work; {why $key} says who cancelled it"
	case r.Code == boardpb.Code_CODE_NO_LEASE && r.YourLease.GetCause() == boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		return fmt.Sprintf("the attempt at %s (generation %d) exceeded its time limit", r.Key, r.YourGeneration),
			"stop this work; claim the item again, with a longer limit if it needs one"
	case r.Code == boardpb.Code_CODE_WRONG_STATE && r.Field == boardpb.FieldCancelled:
		return r.Key + " is cancelled, which does not allow this", "put it back into the queue first: {retry-cancelled $key}"
	case r.Code == boardpb.Code_CODE_WRONG_STATE && r.Field == FieldEtag:
		return r.Key + " has changed since it was listed", "see how it stands now: {why $key}"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == FieldIsQuestion:
		return r.Key + " is a question of a job, which would take the answer for one to its own words",
			"leave it out, or edit the input of that job so that it asks anew; {why $key} shows the job"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Field == FieldItem:
		return r.Key + " is not an item on this board", "check its key: {list} shows what is there"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Field == fieldAfter:
		return fmt.Sprintf("nothing can come after %s, which is not an item on this board", r.Key), "check its key, or post it first: {post $key}"
	case r.Code == boardpb.Code_CODE_TOO_LARGE && r.Field == fieldAfter:
		return fmt.Sprintf("%d unfinished items come after %s already, which is the limit", r.Got, r.Key),
			"post the rest when some of them have ended"
	case r.Code == boardpb.Code_CODE_TOO_LARGE && r.Field == FieldRules:
		return fmt.Sprintf("the board has %d queue rules, which is the limit", r.Limit), "lift one that is no longer needed; {queue-list} shows them"
	case r.Code == boardpb.Code_CODE_TOO_LARGE && r.Field == boardpb.FieldBudget:
		return fmt.Sprintf("%s would have %d budgets, and a rule has at most %d", r.Key, r.Got, r.Limit), "remove one; {queue-list} shows them"
	case r.Code == boardpb.Code_CODE_FORBIDDEN && r.Field == boardpb.FieldBudget && r.Got > 0:
		return "an operator has set a budget for a group of " + r.Key + ", so only an operator may reset all groups", "ask an operator, or reset one group at a time"
	case r.Code == boardpb.Code_CODE_FORBIDDEN && r.Field == boardpb.FieldBudget:
		return "an operator set this budget of " + r.Key + ", so only an operator may change or remove it", "ask an operator"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == budgettext.FieldPerJob:
		return "an estimate per job needs a budget of the same name, which the rule of " + r.Key + " does not have",
			"set both together, such as the budget usd=50 and the estimate usd=1; {queue-list} shows the budgets"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Field == budgettext.FieldReset:
		return "the rule of " + r.Key + " has no budget with the name and window to reset",
			"name it with its window, such as usd/d for usd=200/d; {queue-list} shows the budgets"
	case r.Field == FieldRuleVersion && r.Version == 0:
		return "the rule of " + r.Key + " was removed after you read it", "look at the rules again: {queue-list $key}"
	case r.Field == FieldRuleVersion:
		return fmt.Sprintf("the rule of %s was set after you read it, and is at version %d", r.Key, r.Version), "look at it again: {queue-list $key}"
	case r.Code == boardpb.Code_CODE_FORBIDDEN && r.Field == fieldPoster:
		return fmt.Sprintf("%s was posted by %s; only its poster, an orchestrator or an operator may change it", r.Key, r.Holder), "ask one of them"
	case r.Code == boardpb.Code_CODE_BAD_REQUEST && r.Field == fieldCycle:
		return r.Key + " would wait for itself" + cycleText(r), "remove one of these from needs or after, or narrow the pattern in after"
	}
	return explainTrigger(r)
}

// cycleText lists the keys of a cycle. It is empty in the answer to a retried command, because the board does not store them.
func cycleText(r *boardpb.Result) string {
	if len(r.Missing) == 0 {
		return ""
	}
	text := ", in the cycle " + strings.Join(r.Missing, " -> ")
	if hidden := r.Got - uint64(len(r.Missing)); hidden > 0 {
		text += fmt.Sprintf(" -> (%d more)", hidden)
	}
	return text + " -> " + r.Key
}

func explainKeptFrom(r *boardpb.Result) (message, hint string) {
	if r.Outcome != boardpb.Outcome_OUTCOME_NOT_READY && r.Outcome != boardpb.Outcome_OUTCOME_TIMEOUT {
		return "", ""
	}
	lead := r.Key + " cannot be claimed now: "
	if r.Counts != nil || strings.Contains(r.Key, "*") {
		lead = "nothing to claim: "
	}
	queue := cmp.Or(r.Rule, "its queue") // the answer to a retried claim may lack the rule's pattern
	switch r.Field {
	case boardpb.FieldPaused:
		if r.Rule == "" {
			return lead + "the queue is paused", "wait for it; {queue-list} shows the rules"
		}
		return lead + queue + " is paused", "wait for it, or end the pause: {queue-resume $rule}"
	case boardpb.FieldRunningLimit:
		return lead + queue + " has as many items running as its limit allows", "claim with a wait; {queue-list} shows the limit"
	case boardpb.FieldRateLimit:
		return lead + queue + " has reached its rate limit", "claim with a wait; {queue-list} shows the limit"
	case boardpb.FieldBudget:
		return lead + queue + " " + budgettext.HeldBack(r.Field), "claim with a wait, or have the budget raised; {queue-list} shows it"
	case boardpb.FieldBudgetReserved:
		return lead + queue + " " + budgettext.HeldBack(r.Field),
			"claim with a wait; more items run at once if the budget has an estimate per job, and room for them; {queue-list} shows it"
	case boardpb.FieldOtherBudget:
		return "the batch ends here, because the other items have other budgets", "claim again in the next batch"
	case boardpb.FieldFinished:
		return "nothing to claim: the queue is finished, and all its items have ended", "stop waiting for work"
	case boardpb.FieldCancelled:
		return r.Key + " was cancelled", "take other work; {why $key} says who cancelled it"
	case boardpb.FieldAssigned:
		if r.Holder == "" {
			return lead + "the ready items are assigned to others", "try again later; {claims} shows whose they are"
		}
		return fmt.Sprintf("%s is assigned to %s", r.Key, r.Holder), "take other work; unless it is a question, its poster can open it to all: {unassign $key}"
	}
	return "", ""
}

// timeLimitReason is the reason that the board records when it ends an attempt at its time limit. It formats the limit like a
// time.Duration, so that the text is the same as when a worker's own clock ends the attempt.
func timeLimitReason(l *boardpb.Lease) string {
	ms := l.TimeLimitMs
	limit := fmt.Sprintf("%gs", float64(ms%60_000)/1000)
	switch {
	case ms < 1000:
		limit = fmt.Sprintf("%dms", ms)
	case ms >= 3_600_000:
		limit = fmt.Sprintf("%dh%dm", ms/3_600_000, ms/60_000%60) + limit
	case ms >= 60_000:
		limit = fmt.Sprintf("%dm", ms/60_000) + limit
	}
	return "the attempt exceeded its time limit of " + limit
}

// RateText writes a rate as people type it: "100/m", "5/10s".
func RateText(rate *boardpb.Rate) string {
	n, unit := rate.PerMs, "ms"
	for _, next := range []struct {
		factor int64
		unit   string
	}{{1000, "s"}, {60, "m"}, {60, "h"}, {24, "d"}} {
		if n%next.factor != 0 {
			break
		}
		n, unit = n/next.factor, next.unit
	}
	if n == 1 {
		return fmt.Sprintf("%d/%s", rate.Count, unit)
	}
	return fmt.Sprintf("%d/%d%s", rate.Count, n, unit)
}

// holdText says why a queue rule allows no grant now.
func holdText(h state.Hold) string {
	switch h.Why {
	case boardpb.FieldRunningLimit:
		return fmt.Sprintf("%s runs at most %d items at a time", h.Rule.Pattern, h.Rule.MaxRunning)
	case boardpb.FieldRateLimit:
		return fmt.Sprintf("%s has reached its rate limit of %s", h.Rule.Pattern, RateText(h.Rule.Rate))
	case boardpb.FieldBudget:
		return h.Rule.Pattern + " has " + budgettext.Spent(h.Budget)
	case boardpb.FieldBudgetReserved:
		return h.Rule.Pattern + " has " + budgettext.Spent(h.Budget) + ", and " + budgettext.Reserved(h.Budget)
	}
	return h.Rule.Pattern + " is paused" + quoted(h.Rule.Reason)
}
