package client

import (
	"time"

	boardpb "raftboard/fsm/pb"
)

// A lease is in doubt if its deadline has passed without an answer from the board. Either the cluster is down, and the lease will
// still hold when it is back. Or this client is cut off, and another holder may get the key. Work that cannot be paused must assume
// the worse case, so as a rule such a lease counts as lost.

// KeepInDoubt is for a holder that pauses its work whenever [Lease.Deadline] has passed. Until stop is called, the lease is not lost
// at its deadline. The client goes on asking the board, which either confirms the lease or says that it is lost. After a
// confirmation the deadline lies ahead again, and the pause does not count against the time limit.
func (l *Lease) KeepInDoubt() (stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mayDoubt = true
	return func() {
		l.mu.Lock()
		l.mayDoubt = false
		inDoubt := l.inDoubt()
		l.mu.Unlock()
		if inDoubt {
			l.expire()
		}
	}
}

// Expire ends the lease as if its deadline had passed without an answer from the board. Call it to give up on a lease that is in doubt.
func (l *Lease) Expire() {
	switch {
	case !l.lose(boardpb.EndedBy_ENDED_BY_EXPIRED, 0, true):
	case l.hasJob.Load():
		l.renewWhileJobRuns()
	default:
		l.loop.addLetGo(l.For()) // the work stops: should the lease still live, it is not renewed
	}
}

// inDoubt is called with l.mu held.
func (l *Lease) inDoubt() bool { return !l.doubtedAt.IsZero() }

// staysInDoubt tells whether a lease lives on although its time is up. ranOut says that its deadline has passed before its time
// limit. Called with l.mu held.
func (l *Lease) staysInDoubt(ranOut bool) bool {
	if l.stage != leaseLive || !l.mayDoubt {
		return false
	}
	if ranOut && !l.inDoubt() {
		l.doubtedAt = time.Now()
	}
	return l.inDoubt()
}

// endDoubt is called with l.mu held, after a renewal has moved the deadline.
func (l *Lease) endDoubt() {
	if !l.inDoubt() || time.Until(l.deadline) <= 0 {
		return
	}
	// The board's clock has stood still in the outage, so its own limit has moved too.
	if !l.limit.IsZero() {
		l.limit = l.limit.Add(time.Since(l.doubtedAt))
	}
	l.doubtedAt = time.Time{}
}
