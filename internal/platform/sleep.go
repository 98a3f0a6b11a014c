package platform

import "time"

// SleptSince returns how long the machine was suspended since the call of time.Now that t derives from; t may have
// been moved with Add. Go's monotonic clock and its timers leave that time out.
func SleptSince(t time.Time) time.Duration {
	now := time.Now()
	// Round(0) drops the monotonic reading, so the first difference is by the wall clock, and the second by the monotonic clock.
	return slept(now.Round(0).Sub(t)-now.Sub(t), sleptSinceBoot)
}

// slept returns how much of the wall clock's lead over the monotonic clock is due to sleep. Somebody may also have set the
// clock, so the result is at most the total sleep that the kernel reports.
func slept(wallAhead time.Duration, total func() time.Duration) time.Duration {
	const noise = 100 * time.Millisecond // two clocks are never read at the same instant
	if wallAhead < noise {
		return 0
	}
	return max(min(wallAhead, total()), 0)
}
