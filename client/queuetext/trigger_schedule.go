package queuetext

import (
	"strings"

	"raftboard/fsm/triggerinfo"
	wirepb "raftboard/transport/pb"
)

// TriggerNamed finds the row of a trigger that exists, or returns nil.
func TriggerNamed(rows []*wirepb.TriggerRow, name string) *wirepb.TriggerRow {
	for _, row := range rows {
		if row.GetTrigger().GetName() == name && !row.Removed {
			return row
		}
	}
	return nil
}

// TriggerHeldUp says why a schedule that is due posts nothing, or returns "".
func TriggerHeldUp(row *wirepb.TriggerRow) string {
	begin := "the schedule " + row.GetTrigger().GetName() + " is held up, because "
	switch row.GetHeldUp() {
	case triggerinfo.HeldUpByLastItem:
		return begin + "its last item " + row.Trigger.GetProgress().GetLastItem() + " still waits or runs"
	case triggerinfo.HeldUpByFullBoard:
		return begin + "the board or the cluster has no room for its item"
	case triggerinfo.HeldUpUnreadable:
		return begin + "this node cannot read its expression or time zone"
	}
	return ""
}

// PausedTriggers says which schedules are paused, or returns "".
func PausedTriggers(rows []*wirepb.TriggerRow) string {
	var names []string
	for _, row := range rows {
		if row.GetTrigger().GetProgress().GetPausedBy() != "" {
			names = append(names, row.Trigger.Name)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return "the schedule " + names[0] + " is paused, and posts nothing until you resume it"
	}
	return "the schedules " + strings.Join(names, ", ") + " are paused, and post nothing until you resume them"
}
