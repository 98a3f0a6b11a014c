//go:build linux || darwin

package platform

import (
	"time"

	"golang.org/x/sys/unix"
)

// sleptSinceBoot returns how long the machine was suspended: the difference between a clock that counts sleep and one that does not.
// The second clock is read a moment later, so the result is slightly low, and never positive on a machine that has not slept.
func sleptSinceBoot() time.Duration {
	var with, without unix.Timespec
	if unix.ClockGettime(clockWithSleep, &with) != nil || unix.ClockGettime(clockWithoutSleep, &without) != nil {
		return 0
	}
	return time.Duration(with.Nano() - without.Nano())
}
