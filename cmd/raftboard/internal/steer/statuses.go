package steer

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

const (
	ready     = boardpb.ItemStatus_ITEM_STATUS_READY
	delayed   = boardpb.ItemStatus_ITEM_STATUS_DELAYED
	blocked   = boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	held      = boardpb.ItemStatus_ITEM_STATUS_HELD
	parked    = boardpb.ItemStatus_ITEM_STATUS_PARKED
	cancelled = boardpb.ItemStatus_ITEM_STATUS_CANCELLED
	done      = boardpb.ItemStatus_ITEM_STATUS_DONE
)

type statuses []boardpb.ItemStatus

func (list statuses) words() (words []string) {
	for _, s := range list {
		words = append(words, s.Word())
	}
	return words
}

// String lists the statuses as a sentence does: "ready, held or parked".
func (list statuses) String() string {
	words := list.words()
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}

// everyStatus is in the order in which counts are shown.
func everyStatus() statuses { return statuses{ready, held, delayed, blocked, parked, cancelled, done} }

func countOf(c *boardpb.NamespaceCounts, status boardpb.ItemStatus) uint64 {
	return map[boardpb.ItemStatus]uint64{ready: c.GetReady(), held: c.GetHeld(), delayed: c.GetDelayed(), blocked: c.GetBlocked(),
		parked: c.GetParked(), cancelled: c.GetCancelled(), done: c.GetDone()}[status]
}

// describeCounts lists the statuses that some item has: "2 ready, 12 cancelled".
func describeCounts(c *boardpb.NamespaceCounts) string {
	var parts []string
	for _, status := range everyStatus() {
		if n := countOf(c, status); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, status.Word()))
		}
	}
	return strings.Join(parts, ", ")
}

// present returns those of the statuses that some item has.
func (list statuses) present(c *boardpb.NamespaceCounts) statuses {
	return slices.DeleteFunc(slices.Clone(list), func(s boardpb.ItemStatus) bool { return countOf(c, s) == 0 })
}
