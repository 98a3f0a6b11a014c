package platform

import (
	"os"
	"syscall"
)

// Only nodes and the programs that start them use this file, and CheckNodeSupport stops those first.

// Windows neither sends nor delivers these signals.
const (
	SIGUSR1 = syscall.Signal(32 + iota)
	SIGSTOP
	SIGCONT
)

func Lock(*os.File) error             { return CheckNodeSupport() }
func LockShared(*os.File) error       { return CheckNodeSupport() }
func Unlock(*os.File) error           { return CheckNodeSupport() }
func DiskFree(string) (uint64, error) { return 0, CheckNodeSupport() }
func OnDisk(string) bool              { return true }
func ReadNow(uintptr, []byte) int     { return -1 }
