package triggerinfo

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// A stall is a time in which a queue has work but completes nothing. A trigger on stalls posts an item, the notice, once a stall has
// lasted for the trigger's time, StalledForMs.
//
// The same stall can get further notices: for a new cause, or for new work, once that has lasted for the
// trigger's time too. Each cause is reported only once, so causes that alternate post nothing more. Notices about new work come at
// growing intervals, so a trickle of work does not flood the reader.

// longestGapMs is less than a day, so that each night's work gets its notice.
const longestGapMs = 12 * 3_600_000

// NoticesOf returns a copy of what a stall, which may be nil, has reported. It is nil before the first notice.
func NoticesOf(s *boardpb.Stall, nowMs int64) *boardpb.StallNotices {
	if s.GetNotified() && s.Notices == nil { // the notice was posted at feature level 5
		return &boardpb.StallNotices{Causes: []string{s.Cause}, KnownTMs: nowMs}
	}
	return proto.CloneOf(s.GetNotices())
}

// NotifyStall calls post if the present cause of a stall deserves a notice, and records the outcome in the trigger. causeBefore is
// the cause that the previous check found.
func NotifyStall(t *boardpb.Trigger, causeBefore string, nowMs int64, post func() bool) {
	s, n := t.Stall, t.Stall.Notices
	if slices.Contains(n.GetCauses(), s.Cause) {
		n.KnownTMs = nowMs // the last time at which the stall had a cause that was already reported
	}
	hasLasted := func(sinceMs int64) bool { return nowMs-sinceMs >= t.StalledForMs }
	// If the trigger's time is as short as the interval between two checks, it has passed since KnownTMs as soon as a check finds
	// a new cause. But that cause may have only just begun.
	hasJustChanged := slices.Contains(n.GetCauses(), causeBefore)
	next := &boardpb.StallNotices{Causes: []string{s.Cause}, PostedTMs: nowMs, KnownTMs: nowMs}
	switch {
	case n == nil: // this is the first notice
	case n.WorkTMs > 0 && hasLasted(n.WorkTMs) && nowMs-n.PostedTMs >= gapMs(t, n.Repeats): // new work has lasted, and the gap has passed
		next.Repeats = n.Repeats + 1
	case hasLasted(n.KnownTMs) && !hasJustChanged: // a new cause has lasted
		next.Causes = append(next.Causes, n.Causes...)
		next.Repeats = n.Repeats
	default: // the earlier notices still cover the stall
		s.Notified = true
		return
	}
	s.Notified = post()
	if s.Notified {
		s.Notices = next
	}
}

// gapMs is the least time before a notice about new work: twice the trigger's time, then 8 times, 32 times and so on.
func gapMs(t *boardpb.Trigger, repeats uint32) int64 {
	return min(t.StalledForMs<<(1+2*min(repeats, 8)), longestGapMs)
}

// WithNotices updates the notices of a stall after a commit that has completed nothing. The parameter before is the stall that the
// commit found, and s is what NextStall has made of it. moreIsDue says that the commit has made more work due.
//
// It returns a copy of s that has the notices, with now as the time of new work, in two cases. NextStall may have started the stall again
// for a new run, and so dropped the notices. Or this is the first new work since the last notice. Otherwise it returns s.
func WithNotices(before, s *boardpb.Stall, moreIsDue bool, nowMs int64) *boardpb.Stall {
	startedAgain := s.GetNotices() == nil && before.GetNotices() != nil
	firstNewWork := moreIsDue && s.GetNotices().GetWorkTMs() == 0
	if s == nil || !startedAgain && !firstNewWork {
		return s
	}
	n := NoticesOf(before, nowMs)
	if n == nil {
		return s
	}
	n.WorkTMs = nowMs
	s = proto.CloneOf(s)
	s.Notices = n
	return s
}

// ReportsRounds tells whether an item deserves a notice because a reviewer keeps sending its result back. Each time is a round, and
// one has just happened. The item's completions keep restarting the stall's clock, so the time since its first round decides instead.
// One notice stands for all items whose rounds began before it.
func ReportsRounds(t *boardpb.Trigger, rounds *boardpb.Rounds, wallMs int64) bool {
	if wallMs-rounds.SinceWallMs < t.StalledForMs {
		return false
	}
	quietMs := wallMs - t.RoundsNoticeWallMs
	isNew := rounds.SinceWallMs > t.RoundsNoticeWallMs
	return quietMs >= longestGapMs || isNew && quietMs >= gapMs(t, 1)
}
