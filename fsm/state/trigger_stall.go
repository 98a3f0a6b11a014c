package state

import (
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// A trigger on stalls posts an item when the items of its pattern have made no progress for some time. This file keeps the
// counts and the deadline that such a trigger needs. Package triggerinfo has the rules.

const onStalled = boardpb.TriggerEvent_TRIGGER_EVENT_STALLED

// stallWatch is what a board derives for a trigger on stalls.
type stallWatch struct {
	trigger   *Record[*boardpb.Trigger]
	on        Pattern                // the trigger's On, parsed
	items     triggerinfo.StallItems // of the committed items that match on; its AskingWaits is how many waits in asked are active
	dueBefore int                    // the value of dueOrAsked before the current commit; math.MaxInt in a new watch
	asked     map[string]int         // by the id of a job's wait: how many of its unfinished items match and have an assignee; no zeros
}

// dueOrAsked grows when there is new work, for a worker or a person.
func (w *stallWatch) dueOrAsked() int { return w.items.Due() + w.items.Questions }

// countAsked adds an item of a wait to w.asked, or with sign -1 takes it away. It ignores the key "". It also keeps AskingWaits,
// the number of active waits that have such items.
func (w *stallWatch) countAsked(b *board, wait, key string, sign int) {
	if key == "" || !w.on.Match(key) {
		return
	}
	before := w.asked[wait]
	w.asked[wait] += sign
	if w.asked[wait] == 0 {
		delete(w.asked, wait)
	}
	isFirstOrLast := before == 0 || before+sign == 0
	if record, _ := jobWaitTable.on(b).get(wait); isFirstOrLast && isActiveWait(record) {
		w.items.AskingWaits += sign
	}
}

// followWait runs when a wait becomes active, or stops being so.
func (w *stallWatch) followWait(id string, isActive bool) {
	switch {
	case w.asked[id] == 0:
	case isActive:
		w.items.AskingWaits++
	default:
		w.items.AskingWaits--
	}
}

// watchStalls makes the watch for a trigger, with the counts of its pattern's items. It reuses the counts of an earlier watch of
// that pattern if there is one. With recounting it leaves them at zero, because the caller is about to count all items.
func (b *board) watchStalls(trigger *Record[*boardpb.Trigger], on Pattern, recounting bool) *stallWatch {
	// dueBefore starts at its maximum, so that the first count does not look like new work.
	w := &stallWatch{trigger: trigger, on: on, asked: map[string]int{}, dueBefore: math.MaxInt}
	earlier := b.triggers.stalls
	// same is the earlier watch of this very trigger. alike may belong to another trigger, so its map must be copied.
	same := slices.IndexFunc(earlier, func(old *stallWatch) bool { return old.trigger == trigger && old.on.text == on.text })
	alike := slices.IndexFunc(earlier, func(old *stallWatch) bool { return old.on.text == on.text })
	switch {
	case recounting:
	case same >= 0:
		w.items, w.asked = earlier[same].items, earlier[same].asked
	case alike >= 0:
		w.items, w.asked = earlier[alike].items, maps.Clone(earlier[alike].asked)
	default:
		b.eachMatching(on, func(l *boardpb.Lease) { w.items.Add(l, +1) })
		eachPair(&b.suspend.asked.pairs, on.Prefix(), func(key, wait string) bool {
			w.countAsked(b, wait, key, +1)
			return true
		})
	}
	return w
}

// commitStall updates the stall that a trigger is timing. It runs after the tables are committed, because it needs their counts.
func (x *Txn) commitStall(at uint64, w *stallWatch) {
	var news triggerinfo.StallNews
	for _, ev := range x.events {
		if ev.Surface != boardpb.Surface_SURFACE_LEASE || !w.on.Match(ev.Key) {
			continue
		}
		switch ev.Kind {
		case boardpb.Kind_KIND_COMPLETE:
			news.Completed = true
		case boardpb.Kind_KIND_PARK:
			news.Parked = true
		case boardpb.Kind_KIND_RELEASE:
			news.Ended = true
		case boardpb.Kind_KIND_FAIL, boardpb.Kind_KIND_LEASE_EXPIRED:
			news.Ended = true
			// Count the failure if it ended the item's first attempt since it was last reopened. The item may have been granted
			// again after the event. Each such grant has raised its generation by one, so that difference is subtracted.
			if l := x.Lease(ev.Key); l.GetPosted() && l.Attempts-l.EarlierAttempts-uint32(l.Generation-ev.Generation) == 1 {
				news.FirstFailures++
			}
		}
	}
	t := w.trigger.newest()
	next := triggerinfo.NextStall(t, &w.items, news, x.T(), x.Wall())
	if !stallsForgetNotices(x) && !news.Completed {
		next = triggerinfo.WithNotices(t.Stall, next, w.dueOrAsked() > w.dueBefore, x.T())
	}
	if x.head.closedRev > 0 {
		next = nil
	}
	if next != t.Stall {
		t = withStall(t, next)
		sum := x.s.enc.trigger(x.b.name, t)
		x.account(triggerTable.on(x.b).put(at, t.Name, t, sum), sum)
		x.b.unpublished |= 1 << triggerTable.position
	}
}

func withStall(t *boardpb.Trigger, s *boardpb.Stall) *boardpb.Trigger {
	t = proto.CloneOf(t)
	t.Stall = s
	return t
}

// followStalls moves the board's deadline for stalls, which keeps the leader ticking when no command arrives.
func (s *State) followStalls(b *board) {
	var next int64
	for _, w := range b.triggers.stalls {
		if t := w.trigger.newest().Stall.GetCheckTMs(); t > 0 && (next == 0 || t < next) {
			next = t
		}
	}
	if next != b.stallCheck {
		s.deadlines.Delete(Deadline{b.stallCheck, b.name, deadlineStall, ""})
		b.stallCheck = next
		if next > 0 {
			s.deadlines.Set(Deadline{next, b.name, deadlineStall, ""})
		}
	}
}

// Stalled calls each for the triggers whose clocks have run out, by name. What this Txn staged does not show.
func (x *Txn) Stalled(each func(name string, on Pattern, items triggerinfo.StallItems) bool) {
	for _, w := range x.b.triggers.stalls {
		if t := w.trigger.newest(); t.Stall != nil && x.Passed(t.Stall.CheckTMs) && !each(t.Name, w.on, w.items) {
			return
		}
	}
}

// HasItemsOf tells whether the pattern matches any key that a trigger posts under prefix. The prefix must be valid.
func (p Pattern) HasItemsOf(prefix string) bool { return postsInto(prefix, p) }

func hasSoundStall(t *boardpb.Trigger) bool {
	if t.Event != onStalled {
		return t.StalledForMs == 0 && t.Stall == nil
	}
	if n := t.Stall.GetNotices(); proto.Size(n) > triggerinfo.MaxStallTextBytes || t.RoundsNoticeWallMs < 0 {
		return false
	}
	hasSoundTime := t.StalledForMs >= triggerinfo.StallGrainMs && t.StalledForMs <= MaxDelayMs
	textsFit := len(t.Stall.GetCause())+len(t.Stall.GetReason()) <= triggerinfo.MaxStallTextBytes
	return hasSoundTime && !t.CatchingUp && textsFit
}
