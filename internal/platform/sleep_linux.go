package platform

import "golang.org/x/sys/unix"

// The first clock goes on while the machine sleeps, and the second stands still.
const clockWithSleep, clockWithoutSleep = unix.CLOCK_BOOTTIME, unix.CLOCK_MONOTONIC
