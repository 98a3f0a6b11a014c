package state

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// timeShift turns the board times of a saved board into those of this cluster. Each cluster has its own clock for board time,
// so a restored deadline would mean nothing without the shift. by is the amount to add, and now is this cluster's board time.
type timeShift struct {
	by, now  int64
	earliest int64 // of the times in a sliding window
	saved    *Board
}

// shiftFrom relates the board times of the two clusters through wall time. The newest event of the saved board has both times.
func (s *State) shiftFrom(saved *Board) timeShift {
	if saved.changes.len() == 0 {
		return timeShift{now: s.T(), saved: saved} // nothing has happened on it
	}
	newest := saved.changes.at(saved.changes.next - 1)
	elapsed := max(0, s.Wall()-max(0, newest.WallMs))
	c := timeShift{by: s.T() - elapsed - newest.TMs, now: s.T(), earliest: earliestInWindow, saved: saved}
	if windowsBeginWithCluster(s) {
		c.earliest = 0
	}
	return c
}

// deadline shifts a deadline, and keeps it at most mostMs ahead. 0 means no deadline, so a deadline that passed long ago becomes
// 1.
func (c timeShift) deadline(t, mostMs int64) int64 {
	if t == 0 {
		return 0
	}
	return max(1, min(t+c.by, c.now+mostMs))
}

// past shifts a time that has passed. Board time is never negative, so a time before this cluster began becomes 0.
func (c timeShift) past(t int64) int64 { return max(0, min(t+c.by, c.now)) }

// earliestInWindow is negative, because a restored window may have begun before this cluster. No window is longer than that.
const earliestInWindow = -MaxDelayMs

// inWindow shifts the time of something that counts against a rate or a budget.
func (c timeShift) inWindow(t int64) int64 { return max(c.earliest, min(t+c.by, c.now)) }

// areWindowTimes is within for such times.
func areWindowTimes(times ...int64) bool {
	return !slices.ContainsFunc(times, func(t int64) bool { return t < earliestInWindow || !within(max(t, 0)) })
}

// rule shifts the windows in a copy of the rule of a pattern or a group.
func (c timeShift) rule(saved *boardpb.QueueRule) *boardpb.QueueRule {
	nowOnSavedClock := c.now - c.by
	rule := proto.CloneOf(slidTo(saved, nowOnSavedClock))
	for _, s := range rule.Budgets {
		s.RunningCost = 0 // a restore ends all leases
		for _, part := range s.Spent {
			part.TMs = c.inWindow(part.TMs)
		}
	}
	for _, g := range rule.Grants {
		g.TMs = c.inWindow(g.TMs)
	}
	return rule
}

// apply shifts those times in a record on which later decisions of the board depend.
func (c timeShift) apply(r *boardpb.SnapshotRecord) {
	switch v := r.Record.(type) {
	case *boardpb.SnapshotRecord_Lease: // earlier states too, since a fork can go back to them
		v.Lease.FreeTMs = c.deadline(v.Lease.FreeTMs, MaxDelayMs)
	case *boardpb.SnapshotRecord_AttemptLog:
		v.AttemptLog = proto.CloneOf(v.AttemptLog)
		v.AttemptLog.RetryTMs = c.deadline(v.AttemptLog.RetryTMs, MaxDelayMs)
		v.AttemptLog.KeepsOutputTMs = c.deadline(v.AttemptLog.KeepsOutputTMs, MaxDelayMs)
	// A trigger on stalls starts its clock again, so workers get its whole period to come back after the restore.
	case *boardpb.SnapshotRecord_Trigger:
		v.Trigger = proto.CloneOf(v.Trigger)
		if v.Trigger.Stall != nil {
			v.Trigger.Stall.CheckTMs = c.now + v.Trigger.StalledForMs
			v.Trigger.Stall.EndedTMs = 0
			if n := v.Trigger.Stall.Notices; n != nil {
				n.PostedTMs, n.KnownTMs = c.now, c.now
				if n.WorkTMs != 0 {
					n.WorkTMs = c.now
				}
			}
		}
	case *boardpb.SnapshotRecord_JobWait:
		v.JobWait = proto.CloneOf(v.JobWait)
		v.JobWait.UntilTMs = c.deadline(v.JobWait.UntilTMs, MaxDelayMs)
	case *boardpb.SnapshotRecord_Kept:
		v.Kept.KeptTMs = c.past(v.Kept.KeptTMs)
	case *boardpb.SnapshotRecord_QueueRule:
		v.QueueRule = c.rule(v.QueueRule)
	case *boardpb.SnapshotRecord_GroupRule:
		v.GroupRule = c.rule(c.saved.rewrittenIfDue(v.GroupRule)) // or a window that is about to grow would lose its older parts
	case *boardpb.SnapshotRecord_Usage:
		v.Usage = proto.CloneOf(v.Usage)
		for _, list := range v.Usage.Backlogs {
			// A backlog that is not fully posted yet has a different longest lifetime than a complete one.
			if max(list.Offset, list.Sent) < list.Total {
				list.UntilTMs = c.deadline(list.UntilTMs, BacklogIdleMs)
			} else {
				list.UntilTMs = c.deadline(list.UntilTMs, BacklogKeptMs)
			}
		}
	case *boardpb.SnapshotRecord_Member:
		m := proto.CloneOf(v.Member)
		for i, t := range m.WritesTMs {
			m.WritesTMs[i] = c.inWindow(t)
		}
		m.RefusedTMs = c.inWindow(m.RefusedTMs)
		m.LastTMs = c.past(m.LastTMs)
		v.Member = m
	}
}
