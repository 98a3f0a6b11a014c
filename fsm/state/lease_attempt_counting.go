package state

import boardpb "raftboard/fsm/pb"

const attemptCountingTag = 14 // the tag of these fields in the encoding of a lease; see attemptInputTag

// writeAttemptCounting encodes two fields of each earlier attempt in l.Previous, for the lease's digest and its stored form.
// Refunded says that the attempt does not count against the item's limit of attempts. DroppedAfter is how many counted attempts
// between this one and the next were dropped from l.Previous. The number of each attempt follows from these two fields.
func (e *encoder) writeAttemptCounting(l *boardpb.Lease) {
	for i, p := range l.Previous {
		if p.Refunded || p.DroppedAfter > 0 {
			e.added(attemptCountingTag, uint64(i+1))
			e.flag(p.Refunded)
			e.u64(uint64(p.DroppedAfter))
		}
	}
}

func (r *reader) attemptCounting(l *boardpb.Lease) {
	for r.has(attemptCountingTag) {
		if i := r.u64() - 1; i < uint64(len(l.Previous)) {
			l.Previous[i].Refunded, l.Previous[i].DroppedAfter = r.flag(), r.u32()
		} else {
			r.fail()
		}
	}
}
