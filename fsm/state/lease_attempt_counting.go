package state

import boardpb "raftboard/fsm/pb"

const attemptCountingTag = 14 // the tag of these fields in the encoding of a lease; see attemptInputTag

// writeAttemptCounting encodes two fields of a lease's earlier attempts, for its digest and its stored form: whether an
// attempt was refunded, and how many attempts between it and the next one have left the list. The numbers of the
// attempts follow from these.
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
