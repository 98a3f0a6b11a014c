package triggertext

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/keys/keyset"
	wirepb "raftboard/transport/pb"
)

// Warning says that a rule can hold up the notices of a trigger or that a schedule is paused, or names
// a shortest way on which the items of a trigger fire it again.
func Warning(rows []*wirepb.TriggerRow, name string) string {
	rows = slices.DeleteFunc(slices.Clone(rows), (*wirepb.TriggerRow).GetRemoved)
	first := slices.IndexFunc(rows, func(row *wirepb.TriggerRow) bool { return row.Trigger.GetName() == name })
	if first < 0 {
		return ""
	}
	if rows[first].Warning != "" {
		return rows[first].Warning
	}
	if paused := Paused(rows[first : first+1]); paused != "" {
		return paused
	}
	ways := map[int]string{first: name}
	for todo := []int{first}; len(todo) > 0; todo = todo[1:] {
		for next, row := range rows {
			switch {
			case !fires(rows[todo[0]].Trigger, row.Trigger):
			case next == first:
				return fmt.Sprintf("the trigger %s feeds itself (%s -> %[1]s), so each event leads to more items until one is parked for its depth; "+
					"if you do not want that, remove it, and post under a prefix that these triggers do not match", name, ways[todo[0]])
			case ways[next] == "":
				ways[next], todo = ways[todo[0]]+" -> "+row.Trigger.Name, append(todo, next)
			}
		}
	}
	return ""
}

// fires tells whether posting or ending an item of one trigger is an event of another. The keys of items go on with a number.
func fires(from, to *boardpb.Trigger) bool {
	return to.Event <= boardpb.TriggerEvent_TRIGGER_EVENT_PARKED &&
		strings.ContainsFunc("123456789", func(digit rune) bool { return keyset.Match(to.On, from.Post+string(digit)) })
}
