package boardpb

// AttemptByHistory is the number of a grant since its item was last reopened, as far as the earlier
// holders tell. attempts counts all grants of the item, this one included.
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
