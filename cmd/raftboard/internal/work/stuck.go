package work

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
)

// listCauses returns a line for each item that keeps a queue from finishing. On a terminal, where d.folder is set, items
// with the same reason share a line. parkedShown says that the queue's own parked items have been printed already, so they
// are left out.
func (d *workDisplay) listCauses(e *client.StuckError, parkedShown bool) string {
	var reasons []failureText
	var keys []string // keys[i] lists the items that have reasons[i]
	for _, item := range e.Causes {
		if parkedShown && item.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED && keynames.Match(e.Pattern, item.GetKey()) {
			continue
		}
		reason := failureText{Words: cli.StuckReason(item), Names: itemNamesOf(item.GetKey(), nil)}
		same := slices.IndexFunc(reasons, func(listed failureText) bool { return sameReason(listed, reason) })
		if same >= 0 && d.folder != nil {
			keys[same] += ", " + item.GetKey()
		} else {
			reasons = append(reasons, reason)
			keys = append(keys, item.GetKey())
		}
	}
	var list strings.Builder
	for i, reason := range reasons {
		fmt.Fprintf(&list, "\n  %s: %s", keys[i], render.Safe(reason.Words))
	}
	return list.String()
}

// explainStuck names the items that keep a queue from finishing, and what to do about each kind of them.
func (a *app) explainStuck(e *client.StuckError, causes string) error {
	keys := map[boardpb.ItemStatus][]string{}
	var outdated []*boardpb.Lease
	for _, item := range e.Causes {
		if marktext.Standing(item) != "" {
			outdated = append(outdated, item)
		} else {
			keys[item.Status()] = append(keys[item.Status()], item.GetKey())
		}
	}
	var hints []string
	if len(outdated) > 0 {
		hints = append(hints, outdated[0].Key+" is outdated; "+a.console.Worded(marktext.Remedy(outdated[0])))
	}
	parked := keys[boardpb.ItemStatus_ITEM_STATUS_PARKED]
	if len(parked) > 0 || e.Parked > 0 {
		toRetry, toList := parkedHintTargets(e, parked)
		hints = append(hints, a.console.Hint(
			"fix the cause, run {retry $key} (the poster or an operator may), and start work again; {claims-parked $pattern} lists the parked items",
			toRetry, toList))
	}
	if i := slices.IndexFunc(e.Causes, marktext.LacksInput); i >= 0 {
		hints = append(hints, a.console.Hint("to run $key without the input that it lacks: {accept $key}", e.Causes[i].Key))
	}
	if cancelled := keys[boardpb.ItemStatus_ITEM_STATUS_CANCELLED]; len(cancelled) > 0 {
		key := "KEY" // not the worker's pattern, which would also match items that are meant to stay cancelled
		if len(cancelled) == 1 {
			key = cancelled[0]
		}
		hints = append(hints, a.console.Hint("to bring a cancelled item back: {retry-cancelled $key}; to give up those that need it: {cancel-dependents $key}", key))
	}
	if blocked := keys[boardpb.ItemStatus_ITEM_STATUS_BLOCKED]; len(blocked) > 0 {
		hints = append(hints, a.console.Hint("{why $key} shows what it waits for in vain", blocked[0]))
	}
	stuck := "blocked by a parked item"
	if len(parked) == 0 && e.Parked == 0 || len(parked) < len(e.Causes) {
		stuck = "stuck"
	}
	var lines []string
	if e.Parked+e.Stuck > 0 {
		lines = append(lines, fmt.Sprintf("the remaining items of %s cannot succeed: %d parked, %d %s%s", e.Pattern, e.Parked, e.Stuck, stuck, causes))
	}
	if e.Stranded != nil { // some items have files that no worker's disk can hold
		lines = append(lines, advice.Stranded(e.Stranded))
		hints = append(hints, a.console.Hint("start a worker on Linux, or attach the files under other names; {why $key} shows the names", cmp.Or(e.Stranded.Key, "KEY")))
	}
	return &exitcode.Error{Status: exitcode.State, Hint: strings.Join(hints, "; "), Msg: strings.Join(lines, "\n")}
}

// parkedHintTargets returns the key or pattern with which to retry the parked items, and the one with which to list them. parked has
// the keys of the parked items among e.Causes, which may be prerequisites from another queue. e.Parked counts only the parked items
// of the worker's own queue.
func parkedHintTargets(e *client.StuckError, parked []string) (toRetry, toList string) {
	someAreElsewhere := slices.ContainsFunc(parked, func(key string) bool { return !keynames.Match(e.Pattern, key) })
	switch {
	case !someAreElsewhere:
		toList = e.Pattern
	case len(parked) == 1 && e.Parked == 0:
		toList = parked[0]
	default:
		toList = "PATTERN" // no known pattern matches them all, so the user must fill one in
	}
	if len(parked) == 1 && e.Parked <= 1 {
		return parked[0], toList
	}
	return toList, toList
}
