//go:build !linux

package platform

import "syscall"

// AwaitDrained returns at once, because only Linux tells a pipe's writer how much is unread.
func AwaitDrained(syscall.Conn) error { return nil }
