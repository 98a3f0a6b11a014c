package client

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// StuckError ends a Board.Work with UntilEmpty when only items remain that cannot succeed.
type StuckError struct {
	Pattern string
	Parked  uint64 // items of the pattern that are parked
	Stuck   uint64 // items of the pattern that are blocked until somebody acts
	// Causes are up to 10 of the items to act on. Status tells their kinds apart: parked ones, cancelled ones that
	// others need, and blocked ones that come after a pattern which no item has matched.
	Causes []*boardpb.Lease
}

func (e *StuckError) Error() string {
	keys := map[boardpb.ItemStatus][]string{}
	for _, item := range e.Causes {
		keys[item.Status()] = append(keys[item.Status()], item.GetKey())
	}
	text := fmt.Sprintf("the remaining items of %s cannot succeed: %d parked, %d stuck", e.Pattern, e.Parked, e.Stuck)
	step := func(status boardpb.ItemStatus, format string) {
		if len(keys[status]) > 0 {
			text += fmt.Sprintf(format, strings.Join(keys[status], ", "))
		}
	}
	step(boardpb.ItemStatus_ITEM_STATUS_PARKED, "; fix and retry or unpark %s") // below feature level 3 there is only unpark
	step(boardpb.ItemStatus_ITEM_STATUS_CANCELLED, "; retry the cancelled %s, or cancel the dependents too")
	step(boardpb.ItemStatus_ITEM_STATUS_BLOCKED, "; no item matches an after pattern of %s, so post one or finish that queue")
	return text
}
