package work

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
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

// explainStuck adds the lines of listCauses to the board's message, and this command's flags to the commands of its hint.
func (a *app) explainStuck(e *client.StuckError, causes string) error {
	var hints []string
	for _, wording := range e.Advice.GetHintWordings() {
		hints = append(hints, a.console.Worded(wording))
	}
	return &exitcode.Error{Status: exitcode.State, Msg: e.Advice.GetMessage() + causes, Hint: strings.Join(hints, "; ")}
}
