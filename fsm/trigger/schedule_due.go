package trigger

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
	"raftboard/internal/testing/planted"
)

// The leader works out when a schedule is due, and proposes that time as ScheduleDue. The schedule's mark (MarkMs) says
// up to when its times are dealt with. A wrong clock can move the mark too far, so the leader may rewind it. The schedule
// therefore also keeps the spans of time that it has posted, and never posts a time within them again.

// applyDue posts the item of a due time. It repeats the leader's checks, because the leader may have seen an older state.
// The answer has a key if an item was posted.
func applyDue(x *state.Txn, o *boardpb.ScheduleDue) *boardpb.Result {
	r, t := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}, x.Trigger(o.Name)
	switch p := t.GetProgress(); {
	case p == nil, p.PausedBy != "": // the schedule was removed or paused
	case p.ChangedRev != o.ChangedRev, p.MarkMs != o.MarkMs: // the schedule has changed since the leader looked
	case o.Rewind:
		if x.Wall() < p.MarkMs {
			markNow(x, x.EditTrigger(t.Name).Progress)
		}
	case o.DueMs > x.Wall(), p.WaitsFor(x.Lease(p.LastItem)): // too early, or the last item is unfinished
	// The time is new, so post its item. M71 is a bug that fault tests can turn on: it trusts the leader without this check.
	case o.DueMs > p.MarkMs && !wasPosted(p, o.DueMs), planted.Bug("M71"):
		r.Key = postDue(x, t, o)
	}
	return r
}

// postDue posts the item of a due time, and returns its key. If the board has no room, it returns "", and the time stays due.
func postDue(x *state.Txn, t *boardpb.Trigger, o *boardpb.ScheduleDue) string {
	e := &boardpb.Entry{Key: scheduledKey(x, t.Post, o.DueMs), Author: t.Author, Summary: summaryOf(t, triggerinfo.DueText(o.DueMs, o.UtcOffsetS)),
		Depth: 1, Chain: t.Name, Value: scheduledInput(t, o)}
	x.Budget().Spend(4*limits.ChangeWork + 2*len(e.Value)/bytesPerUnit)
	if board.SpaceOfItems(x.Schema(), t) == nil || !x.MakeRoom(e.Key, itemBytes(x, e)) {
		x.Discard() // keep the old history that MakeRoom dropped, since that did not help
		x.EditTrigger(t.Name).Progress.NoRoom = true
		return ""
	}
	x.As(&boardpb.Command{Board: x.BoardName(), Actor: &boardpb.Actor{Principal: t.Author}}, func() { board.PostTriggered(x, e, "") })
	x.TakeNewEvents() // drop the events of this post, so that they fire no triggers
	t = x.EditTrigger(t.Name)
	t.Posted++
	p := t.Progress
	remember(p, o.DueMs, o.Missed == 0)
	p.MarkMs, p.LastItem, p.NoRoom, p.ChangedRev = o.DueMs, e.Key, false, x.Rev()
	if !state.ItemsInheritByKey(x) {
		p.LastPostedPos = x.Lease(e.Key).PostedPos
	}
	return e.Key
}

// scheduledKey names an item after its due time. It adds a number if that key exists, since several schedules may share a
// prefix.
func scheduledKey(x *state.Txn, prefix string, dueMs int64) string {
	stem := prefix + strings.ReplaceAll(triggerinfo.DueText(dueMs, 0), ":", "-")
	key := stem
	for n := 2; x.Key(key) != nil || x.Lease(key) != nil; n++ {
		x.Budget().Spend(limits.ReadWork)
		key = fmt.Sprint(stem, "-", n)
	}
	return key
}

func scheduledInput(t *boardpb.Trigger, o *boardpb.ScheduleDue) []byte {
	out := appendFields([]byte{'{'}, [][2]string{{"trigger", t.Name}, {"event", t.Event.Word()}, {"due", triggerinfo.DueText(o.DueMs, o.UtcOffsetS)}})
	out = fmt.Appendf(out, `"missed":%d,"depth":1`, o.Missed)
	if value := t.Schedule.Value; len(value) > 0 {
		out = append(append(out, `,"value":`...), value...)
	}
	return append(out, '}')
}

func wasPosted(p *boardpb.ScheduleProgress, ms int64) bool {
	return slices.ContainsFunc(p.Posted, func(s *boardpb.DueSpan) bool { return s.FirstMs <= ms && ms <= s.LastMs })
}

// remember adds a time to the spans of posted times. followsMark says that no due time was missed between the mark and ms, so
// a span that ends at the mark may grow. Missed times must stay outside the spans: if the leader's clock was ahead, they are
// still to come.
func remember(p *boardpb.ScheduleProgress, ms int64, followsMark bool) {
	i := len(p.Posted)
	for i > 0 && p.Posted[i-1].FirstMs > ms {
		i--
	}
	if i > 0 && followsMark && p.Posted[i-1].LastMs == p.MarkMs {
		p.Posted[i-1].LastMs = ms
		return
	}
	p.Posted = slices.Insert(p.Posted, i, &boardpb.DueSpan{FirstMs: ms, LastMs: ms})
	if len(p.Posted) > limits.MaxDueSpans {
		p.Posted = closeGap(p.Posted, ms)
	}
}

// closeGap joins two neighbouring spans, which shortens the list without forgetting a posted time. It closes the gap that is
// smallest relative to its distance from now. So it leaves open the large gap that a wrong clock causes, whose times are still
// to come.
func closeGap(spans []*boardpb.DueSpan, nowMs int64) []*boardpb.DueSpan {
	best, bestScore := 0, int64(-1)
	for i := range len(spans) - 1 {
		from, to := spans[i].LastMs, spans[i+1].FirstMs
		if score := max(nowMs-to, from-nowMs) * 1024 / (to - from); score > bestScore {
			best, bestScore = i, score
		}
	}
	spans[best].LastMs = spans[best+1].LastMs
	return slices.Delete(spans, best+1, best+2)
}
