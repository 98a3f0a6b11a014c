package boardpb

// AttemptByHistory returns the number of the running attempt. previous lists the earlier attempts, newest first, and attempts
// is the lease's count of them, this one included. If the list shows that the item was once done and then reopened, only the
// attempts since then count, and the released ones among them do not. Otherwise the number is attempts.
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
