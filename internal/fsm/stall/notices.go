package stall

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// From feature level 6 on, a stall that has had its notice gets another if it has a new cause or new work, and that has
// lasted for the trigger's time. Each cause is reported only once, so causes that alternate post nothing more. Notices
// about new work come at growing intervals, so a trickle of work does not flood the reader.

// longestGapMs is less than a day, so that each night's work gets its notice.
const longestGapMs = 12 * 3_600_000

// NoticesOf returns a copy of what a stall, which may be nil, has reported. It is nil before the first notice.
func NoticesOf(s *boardpb.Stall, nowMs int64) *boardpb.StallNotices {
	if s.GetNotified() && s.Notices == nil { // the notice was posted at feature level 5
		return &boardpb.StallNotices{Causes: []string{s.Cause}, KnownTMs: nowMs}
	}
	return proto.CloneOf(s.GetNotices())
}

// Notify calls post if the present cause of a stall deserves a notice, and records the outcome in the trigger.
func Notify(t *boardpb.Trigger, nowMs int64, post func() bool) {
	s, n := t.Stall, t.Stall.Notices
	if slices.Contains(n.GetCauses(), s.Cause) {
		n.KnownTMs = nowMs
	}
	hasLasted := func(sinceMs int64) bool { return nowMs-sinceMs >= t.StalledForMs }
	next := &boardpb.StallNotices{Causes: []string{s.Cause}, PostedTMs: nowMs, KnownTMs: nowMs}
	switch {
	// The three cases that post are: the first notice, new work that has lasted and whose gap has passed, and a new cause that has
	// lasted.
	case n == nil:
	case n.WorkTMs > 0 && hasLasted(n.WorkTMs) && nowMs-n.PostedTMs >= gapMs(t, n.Repeats):
		next.Repeats = n.Repeats + 1
	case hasLasted(n.KnownTMs):
		next.Causes, next.Repeats = append(next.Causes, n.Causes...), n.Repeats
	default:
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

// WithNotices returns the clock after a commit that has completed nothing. The parameter before is the clock that the commit found, and
// s is what Next has made of it. If Next has restarted the clock for a new run, s lacks the notices, and they are copied over. moreIsDue
// says that the commit has made more work due.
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

// ReportsRounds tells whether an item whose result a reviewer has just sent back once more deserves a notice. The item's
// completions keep restarting the stall's clock, so the time since its first round decides instead. One notice stands for
// all items that were going round by then.
func ReportsRounds(t *boardpb.Trigger, rounds *boardpb.Rounds, wallMs int64) bool {
	if wallMs-rounds.SinceWallMs < t.StalledForMs {
		return false
	}
	quietMs := wallMs - t.RoundsNoticeWallMs
	isNew := rounds.SinceWallMs > t.RoundsNoticeWallMs
	return quietMs >= longestGapMs || isNew && quietMs >= gapMs(t, 1)
}
