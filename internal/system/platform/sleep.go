package platform

import "time"

// SleptSince returns how long the machine was suspended since the call of time.Now that t derives from; t may have
// been moved with Add. Go's monotonic clock and its timers leave that time out.
func SleptSince(t time.Time) time.Duration {
	now := time.Now()
	return slept(now.Round(0).Sub(t)-now.Sub(t), sleptSinceBoot)
}

// slept explains why the wall clock ran ahead of the monotonic one. Somebody may also have set it, so no more counts
// than the kernel's total.
func slept(wallAhead time.Duration, total func() time.Duration) time.Duration {
	const noise = 100 * time.Millisecond // two clocks are never read at the same instant
	if wallAhead < noise {
		return 0
	}
	return max(min(wallAhead, total()), 0)
}
