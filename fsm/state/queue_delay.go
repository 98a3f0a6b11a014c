package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// After an election, deadlines are extended by a grace period, which protects holders who could not renew their leases. The
// grace does not extend the delays of items or the timeouts of waits, because nobody renews those. So a delay or a wait may be
// over while an earlier deadline of a lease is still extended. To find them, State.delays lists delays and waits a second time,
// without the leases.

// DelayEnd is the board time at which the delay of an item is over.
func DelayEnd(c *boardpb.ClusterRecord, l *boardpb.Lease) int64 {
	if graceExtendsDelays(c) {
		return when(c, l.FreeTMs)
	}
	return l.FreeTMs
}

// TimeLimitEnd is the board time at which the attempt under a held lease fails, however often it is renewed.
func TimeLimitEnd(l *boardpb.Lease) int64 {
	if l.TimeLimitMs == 0 {
		return math.MaxInt64
	}
	return l.AcquiredTMs + l.TimeLimitMs
}

// WaitIsOver tells whether the time of a wait has run out.
func (x *Txn) WaitIsOver(w *boardpb.Wait) bool {
	if graceExtendsDelays(x.s.cluster) {
		return x.Passed(w.UntilTMs)
	}
	return x.Passed(w.UntilTMs) || x.T() >= w.UntilTMs
}

// delaysInGrace calls each for the deadlines of delays, waits and the windows of queue rules that are over, but that Passed does
// not report yet because it adds the grace.
func (s *State) delaysInGrace(each func(Deadline) bool) {
	if s.T() < s.cluster.GraceUntilMs && !graceExtendsDelays(s.cluster) {
		s.delays.Ascend(Deadline{T: s.T() - GraceCapMs + 1}, func(d Deadline) bool { return d.T <= s.T() && each(d) })
	}
}

// DueItems calls each for the leases and delays of this board that are over, the oldest first.
// What this Txn staged does not show.
func (x *Txn) DueItems(each func(Deadline) bool) {
	more := true
	visit := func(d Deadline) bool {
		isOfOwnItem := d.Board == x.b.name && d.Kind != DeadlineWait && d.Kind != DeadlineRate
		more = more && (!isOfOwnItem || each(d))
		return more
	}
	x.s.sortDueGrants()
	x.b.due.Scan(func(d Deadline) bool { return x.Passed(d.T) && visit(d) })
	x.s.delaysInGrace(visit)
}

// GraceLeft is how long the grace after an election still keeps a lease that has lapsed, or 0.
func GraceLeft(c *boardpb.ClusterRecord, expiry, now int64) int64 {
	if expiry > now {
		return 0
	}
	return max(0, when(c, expiry)-now)
}
