package work

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/work/internal/repeats"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/keys/keyset"
	"raftboard/internal/worker/diskname"
)

// listCauses returns a line for each item that keeps a queue from finishing. On a terminal, where d.folder is set, items
// with the same reason share a line. parkedShown says that the queue's own parked items have been printed already, so they
// are left out.
func (d *workDisplay) listCauses(e *client.StuckError, parkedShown bool) string {
	var reasons []repeats.Text
	var keys []string // keys[i] lists the items that have reasons[i]
	for _, item := range e.Causes {
		if parkedShown && item.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED && keyset.Match(e.Pattern, item.GetKey()) {
			continue
		}
		reason := repeats.Text{Words: cli.StuckReason(item), Names: repeats.NamesOf(item.GetKey(), nil)}
		same := slices.IndexFunc(reasons, func(listed repeats.Text) bool { return repeats.SameReason(listed, reason) })
		if same >= 0 && d.folder != nil {
			keys[same] += ", " + item.GetKey()
		} else {
			reasons, keys = append(reasons, reason), append(keys, item.GetKey())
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
	for _, item := range e.Causes {
		keys[item.Status()] = append(keys[item.Status()], item.GetKey())
	}
	var hints []string
	parked := keys[boardpb.ItemStatus_ITEM_STATUS_PARKED]
	if len(parked) > 0 || e.Parked > 0 {
		// The hint needs a pattern that lists all the parked items. The worker's own pattern will not do if one of them is a
		// prerequisite from another queue. The hint then has that item's key if it is the only one, and otherwise a
		// placeholder.
		pattern := e.Pattern
		if slices.ContainsFunc(parked, func(key string) bool { return !keyset.Match(e.Pattern, key) }) {
			pattern = "PATTERN"
			if len(parked) == 1 && e.Parked == 0 {
				pattern = parked[0]
			}
		}
		retry := pattern
		if len(parked) == 1 && e.Parked <= 1 {
			retry = parked[0]
		}
		hints = append(hints, a.console.Hint("fix the cause, run {retry $key}, and start work again; {claims-parked $pattern} lists the parked items", retry, pattern))
	}
	if cancelled := keys[boardpb.ItemStatus_ITEM_STATUS_CANCELLED]; len(cancelled) > 0 {
		key := "KEY" // not the worker's pattern, which would also match items that are meant to stay cancelled
		if len(cancelled) == 1 {
			key = cancelled[0]
		}
		hints = append(hints, a.console.Hint("to bring a cancelled item back: {retry-cancelled $key}; to give up those that need it: {cancel-dependents $key}", key))
	}
	if blocked := keys[boardpb.ItemStatus_ITEM_STATUS_BLOCKED]; len(blocked) > 0 {
		hints = append(hints, a.console.Hint("{why $key} shows the pattern that has no item yet", blocked[0]))
	}
	stuck := "blocked by a parked item"
	if len(parked) < len(e.Causes) {
		stuck = "stuck"
	}
	var lines []string
	if e.Parked+e.Stuck > 0 {
		lines = append(lines, fmt.Sprintf("the remaining items of %s cannot succeed: %d parked, %d %s%s", e.Pattern, e.Parked, e.Stuck, stuck, causes))
	}
	if e.Stranded != nil { // some items have files that no worker's disk can hold
		lines = append(lines, diskname.StrandedText(e.Stranded))
		hints = append(hints, a.console.Hint("start a worker on Linux, or attach the files under other names; {why $key} shows the names", cmp.Or(e.Stranded.Key, "KEY")))
	}
	return &exitcode.Error{Status: exitcode.State, Hint: strings.Join(hints, "; "), Msg: strings.Join(lines, "\n")}
}
