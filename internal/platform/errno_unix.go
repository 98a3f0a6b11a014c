//go:build unix

package platform

import "syscall"

// otherNumbers lists what the system returns in place of a Unix error number. Only Windows has such numbers.
func otherNumbers(syscall.Errno) []syscall.Errno { return nil }

// IsInUse is false, because an open file can be renamed and removed.
func IsInUse(error) bool { return false }
