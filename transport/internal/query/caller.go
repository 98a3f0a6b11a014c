package query

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
)

// A caller is the reader of a query, for deciding which records it wrote itself. It is a name, or one job under that name: a
// worker's jobs share its name, but know nothing of each other.
type caller struct {
	name  string
	isJob bool
	item  *boardpb.Lease // of a job; nil once a later attempt has begun
	loop  string         // the worker's session in which the job runs
}

// callerOf takes the job that an inbox.Reader has found, which may be nil.
func callerOf(b *state.Board, name string, job *boardpb.AttemptRef) caller {
	c := caller{name: name, isJob: job != nil}
	if job == nil {
		return c
	}
	if l := b.Lease(job.Key); l.GetGeneration() == job.Generation {
		if c.item, c.loop = l, l.Loop; l.State != boardpb.LeaseState_LEASE_STATE_HELD && len(l.Previous) > 0 {
			c.loop = l.Previous[0].Loop
		}
	}
	return c
}

// written is an entry, an event or an invalidation.
type written interface {
	GetAuthor() string
	GetLoop() string
	GetRev() uint64
	GetWallMs() int64
	GetTMs() int64
}

// wrote tells whether the caller wrote a record. A job's records are those that its loop has written since the item was granted,
// because a loop runs one job at a time.
func (c caller) wrote(w written) bool {
	if w.GetAuthor() != c.name {
		return false
	}
	if !c.isJob {
		return true
	}
	return c.item != nil && w.GetLoop() == c.loop && isSinceGrant(c.item, w)
}

func isSinceGrant(l *boardpb.Lease, w written) bool {
	return w.GetRev() > l.Rev || leaseinfo.SinceGrant(l, w.GetWallMs(), w.GetTMs())
}
