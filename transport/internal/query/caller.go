package query

import (
	"slices"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A caller is the reader of a query. The type serves to decide which records that reader wrote itself. A caller is either
// everybody with a certain name, or one job with that name. The jobs of a worker share the worker's name, but know nothing of each
// other.
type caller struct {
	name  string
	isJob bool
	item  *boardpb.Lease // the job's item; nil once a later attempt has begun
	loop  string         // the worker's session in which the job runs
	// beforeWaits has the item's earlier attempts that ended in a wait. The job goes on from them, so their writes are its own.
	beforeWaits []attemptSpan
}

// attemptSpan says in which loop, and between which revs, an attempt ran.
type attemptSpan struct {
	loop        string
	from, until uint64
}

// attemptsBeforeWaits lists those since the item was last posted or done.
func attemptsBeforeWaits(states []*boardpb.Lease) (spans []attemptSpan) {
	var running attemptSpan
	var generation uint64
	for _, l := range states {
		isHeld := l.State == boardpb.LeaseState_LEASE_STATE_HELD
		wait, waited := leaseinfo.LastWait(l)
		switch {
		case !l.Posted || l.State == boardpb.LeaseState_LEASE_STATE_DONE:
			spans = nil
		case isHeld && l.Generation != generation:
			running, generation = attemptSpan{loop: l.Loop, from: l.Rev}, l.Generation
		case wait != "" && waited == generation && running.loop != "":
			spans = append(spans, attemptSpan{running.loop, running.from, l.Rev})
		}
		if !isHeld {
			running = attemptSpan{}
		}
	}
	return spans
}

// callerOf returns the caller with this name. job is the attempt that the caller is running, or nil if the caller is no job.
func callerOf(b *state.Board, name string, job *boardpb.AttemptRef) caller {
	c := caller{name: name, isJob: job != nil}
	if job == nil {
		return c
	}
	if l := b.Lease(job.Key); l.GetGeneration() == job.Generation {
		// The item has the job's loop while it is held. After the attempt has ended, the loop is found in the list of earlier
		// attempts.
		c.item, c.loop = l, l.Loop
		if len(l.Previous) > 0 {
			c.beforeWaits = attemptsBeforeWaits(b.LeaseHistory(job.Key))
		}
		if l.State != boardpb.LeaseState_LEASE_STATE_HELD && len(l.Previous) > 0 {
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
	isDuring := func(a attemptSpan) bool { return w.GetLoop() == a.loop && a.from < w.GetRev() && w.GetRev() <= a.until }
	if slices.ContainsFunc(c.beforeWaits, isDuring) { // a worker of another name may have run that attempt
		return true
	}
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
