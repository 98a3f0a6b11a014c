//go:build !linux && !darwin

package platform

import "time"

// On Windows, Go's monotonic clock counts sleep already.
func sleptSinceBoot() time.Duration { return 0 }
