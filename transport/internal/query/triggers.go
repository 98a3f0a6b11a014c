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
	"raftboard/node/schedule"
	wirepb "raftboard/transport/pb"
)

// holdsUpNotices returns a warning or "". Some triggers post an item, called a notice, when a queue stalls. The warning says that
// t is such a trigger, and that the limits of the queue rule r could keep workers from claiming its notices.
func holdsUpNotices(b *state.Board, r state.RuleState, t *boardpb.Trigger) string {
	limits := r.Paused || r.MaxRunning > 0 || r.Rate != nil || len(r.Budgets) > 0 || r.Each != nil
	if !limits || t.Event != boardpb.TriggerEvent_TRIGGER_EVENT_STALLED {
		return ""
	}
	if !r.Matcher.HasItemsOf(t.Post) || !b.Scope().Overlaps(r.Matcher) || !showsTrigger(b, t) {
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
		if t.Schedule != nil && b.AtLevel(state.Level7) {
			byRev[t.Rev].Version = t.Version()
		}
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
		row.Trigger = proto.CloneOf(row.Trigger)
		row.Trigger.FromKey, row.Trigger.FromNumber = "", 0 // the caller may not be allowed to see the key in FromKey
		narrowTrigger(b.Scope(), row)
		if hasEnded := row.Removed && row.Waiting == 0; showsTrigger(b, row.Trigger) && !hasEnded {
			out.Triggers = append(out.Triggers, row)
		}
	}
	return out
}
