package queuetext

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// TriggerWarning returns the first of these warnings that applies to the named trigger, or "":
//   - The node warns that a queue's rule can hold up the items that the trigger posts.
//   - The trigger is a paused schedule.
//   - The trigger's own items fire it again. This warning names a shortest cycle of triggers.
func TriggerWarning(rows []*wirepb.TriggerRow, name string) string {
	rows = slices.DeleteFunc(slices.Clone(rows), (*wirepb.TriggerRow).GetRemoved)
	first := slices.IndexFunc(rows, func(row *wirepb.TriggerRow) bool { return row.Trigger.GetName() == name })
	if first < 0 {
		return ""
	}
	if rows[first].Warning != "" {
		return rows[first].Warning
	}
	if paused := PausedTriggers(rows[first : first+1]); paused != "" {
		return paused
	}
	// This is a breadth-first search. For each trigger that it has reached, ways holds the chain of names that leads there.
	ways := map[int]string{first: name}
	for todo := []int{first}; len(todo) > 0; todo = todo[1:] {
		current := todo[0]
		for next, row := range rows {
			switch {
			case !fires(rows[current].Trigger, row.Trigger):
			case next == first:
				return fmt.Sprintf("the trigger %s feeds itself (%s -> %[1]s), so each event leads to more items until one is parked for its depth; "+
					"if you do not want that, remove it, and post under a prefix that these triggers do not match", name, ways[current])
			case ways[next] == "":
				ways[next] = ways[current] + " -> " + row.Trigger.Name
				todo = append(todo, next)
			}
		}
	}
	return ""
}

// fires tells whether posting or ending an item of the trigger from is an event of the trigger to.
// The key of such an item is from.Post followed by a number, so fires tries each first digit.
func fires(from, to *boardpb.Trigger) bool {
	// The events up to PARKED are write, done and parked, which are those that an item causes.
	return to.Event <= boardpb.TriggerEvent_TRIGGER_EVENT_PARKED &&
		strings.ContainsFunc("123456789", func(digit rune) bool { return keynames.Match(to.On, from.Post+string(digit)) })
}
