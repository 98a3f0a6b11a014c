package client

import "time"

// RetryAfterAttempts is [Lease.RetryAfter] for a caller that has only the number of an item's attempts.
func RetryAfterAttempts(attempts uint32) time.Duration {
	failed := min(max(attempts, 1)-1, 16)
	return min(firstRetry<<failed, longestRetry)
}
