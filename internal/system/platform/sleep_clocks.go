//go:build linux || darwin

package platform

import (
	"time"

	"golang.org/x/sys/unix"
)

// sleptSinceBoot errs on the low side, so it is not positive on a machine that never slept.
func sleptSinceBoot() time.Duration {
	var with, without unix.Timespec
	if unix.ClockGettime(clockWithSleep, &with) != nil || unix.ClockGettime(clockWithoutSleep, &without) != nil {
		return 0
	}
	return time.Duration(with.Nano() - without.Nano())
}
