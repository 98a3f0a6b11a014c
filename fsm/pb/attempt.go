package boardpb

// AttemptByHistory is the number of the running attempt since its item was last done and reopened, as far as the list
// of earlier attempts tells. A released attempt does not count there. attempts counts all grants of the item, this one included.
func AttemptByHistory(previous []*Previous, attempts uint32) uint32 {
	n := uint32(1)
	for _, p := range previous {
		if p.EndedBy == EndedBy_ENDED_BY_COMPLETED {
			return min(n, attempts)
		}
		if p.EndedBy != EndedBy_ENDED_BY_RELEASED {
			n++
		}
	}
	return attempts
}
