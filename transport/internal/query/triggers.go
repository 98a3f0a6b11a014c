package query

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/schedule"
	wirepb "raftboard/transport/pb"
)

// holdsUpNotices returns a warning or "". Some triggers post an item, called a notice, when a queue stalls. The warning says that
// t is such a trigger, and that the limits of the queue rule r could keep workers from claiming its notices.
func holdsUpNotices(b *state.Board, r state.RuleState, t *boardpb.Trigger) string {
	limits := r.Paused || r.MaxRunning > 0 || r.Rate != nil || len(r.Budgets) > 0
	if !limits || t.Event != boardpb.TriggerEvent_TRIGGER_EVENT_STALLED {
		return ""
	}
	if !r.Matcher.HasItemsOf(t.Post) || !b.Scope().Overlaps(r.Matcher) {
		return ""
	}
	return fmt.Sprintf("the rule of %s covers %s*, so it can hold up the notices of the trigger %s; move the rule to a pattern that leaves them out", r.Pattern, t.Post, t.Name)
}

func listTriggers(b *state.Board) *wirepb.TriggersAnswer {
	// Triggers are told apart by the rev that added them, because a new trigger may have the name of a removed one.
	byRev := map[uint64]*wirepb.TriggerRow{}
	rules := b.RuleStates()
	b.Triggers(func(t *boardpb.Trigger) bool {
		s := schedule.StatusOf(b, t, time.Now().UnixMilli())
		byRev[t.Rev] = &wirepb.TriggerRow{Trigger: t, Next: s.Next, HeldUp: s.HeldUp, HeldUpSinceMs: s.HeldUpSinceMs}
		if owesNotice := t.Stall.GetCause() != "" && !t.Stall.Notified; owesNotice {
			byRev[t.Rev].Waiting = 1
		}
		for _, r := range rules {
			byRev[t.Rev].Warning = cmp.Or(byRev[t.Rev].Warning, holdsUpNotices(b, r, t))
		}
		return true
	})
	// A firing is an event for which some triggers have yet to post their items. Such a trigger may have been removed since.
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
		// The caller sees a trigger if its credential covers some of the keys that the trigger watches, or some that it posts.
		if items, _ := state.ParsePattern(row.Trigger.Post + "*"); b.Scope().Overlaps(on) || b.Scope().Overlaps(items) {
			row.Trigger = proto.CloneOf(row.Trigger)
			row.Trigger.FromKey, row.Trigger.FromNumber = "", 0 // the caller may not be allowed to see the key in FromKey
			// A schedule is judged by the key of its last item. If it has none yet, a made-up key under its prefix stands in.
			if s := row.Trigger.Schedule; s != nil && !b.Scope().Reaches(cmp.Or(row.Trigger.Progress.LastItem, row.Trigger.Post+"1")) {
				s.Value = nil // the schedule's value is the input of items that the caller may not read
			}
			out.Triggers = append(out.Triggers, row)
		}
	}
	return out
}
