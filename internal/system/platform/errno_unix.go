//go:build unix

package platform

import "syscall"

func otherNumbers(syscall.Errno) []syscall.Errno { return nil }

// IsInUse is false, because an open file can be renamed and removed.
func IsInUse(error) bool { return false }
