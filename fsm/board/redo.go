package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// stoppedBy begins the reason of an attempt that Redo has ended.
const stoppedBy = "stopped by "

// Redo puts a done or held item back into the queue, because it has used a result that was sent back. A held attempt
// ends as a cancelled one, which is the cause at which every worker stops its job, and it does not count.
func Redo(x *state.Txn, l *boardpb.Lease, note string) {
	if l.State == done {
		Requeue(x, l, note)
	} else {
		endLease(x, refunded(x, l), free, boardpb.EndedBy_ENDED_BY_CANCELLED, Because(stoppedBy+Caller(x), note))
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_RELEASE, Surface: leaseSurface, Key: l.Key, Generation: l.Generation,
			Holder: l.Owner, To: l.Owner, Cause: boardpb.EndedBy_ENDED_BY_CANCELLED, Reason: note})
		lastLease(x, l.Loop)
	}
	next := x.CloneLease(x.Lease(l.Key))
	if next.Reason = ""; next.Retried == nil { // an earlier note still says what to do better
		next.Retried = retried(x, next, note)
	}
	next.Previous = slices.Clone(next.Previous)
	for i, p := range next.Previous {
		next.Previous[i] = withOutdatedWork(p)
	}
	x.PutLease(next)
}

// withOutdatedWork returns a copy of an attempt from whose partial work nobody will resume.
func withOutdatedWork(p *boardpb.Previous) *boardpb.Previous {
	if p = state.ClonePrevious(p); len(p.PartialRefs) > 0 {
		p.OutdatedRefs, p.PartialRefs = p.PartialRefs, nil
	}
	return p
}

// isOutdated tells that what an attempt still writes is made from an input or a result that has been replaced.
func isOutdated(p *boardpb.Previous) bool {
	return p.InputRef != "" || len(p.OutdatedRefs) > 0 || p.EndedBy == boardpb.EndedBy_ENDED_BY_CANCELLED && strings.HasPrefix(p.Reason, stoppedBy)
}
