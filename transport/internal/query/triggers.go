package query

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

func listTriggers(b *state.Board) *wirepb.TriggersAnswer {
	byRev := map[uint64]*wirepb.TriggerRow{} // a name may have been used again
	b.Triggers(func(t *boardpb.Trigger) bool {
		byRev[t.Rev] = &wirepb.TriggerRow{Trigger: t}
		return true
	})
	b.Firings(func(f *boardpb.Firing) bool {
		for _, t := range f.Triggers {
			if byRev[t.Rev] == nil {
				byRev[t.Rev] = &wirepb.TriggerRow{Trigger: t, Removed: true}
			}
			byRev[t.Rev].Waiting++
		}
		return true
	})
	out := &wirepb.TriggersAnswer{}
	for _, row := range slices.SortedFunc(maps.Values(byRev), func(x, y *wirepb.TriggerRow) int {
		return cmp.Or(cmp.Compare(x.Trigger.Name, y.Trigger.Name), cmp.Compare(x.Trigger.Rev, y.Trigger.Rev))
	}) {
		on, _ := state.ParsePattern(row.Trigger.On) // checked when it was added
		if items, _ := state.ParsePattern(row.Trigger.Post + "*"); b.Scope().Overlaps(on) || b.Scope().Overlaps(items) {
			row.Trigger = proto.CloneOf(row.Trigger)
			row.Trigger.FromKey, row.Trigger.FromNumber = "", 0 // that key may be beyond the scope
			out.Triggers = append(out.Triggers, row)
		}
	}
	return out
}
