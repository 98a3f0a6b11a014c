package platform

import "golang.org/x/sys/unix"

// Memory is how many bytes the machine has.
func Memory() (uint64, error) { return unix.SysctlUint64("hw.memsize") }
