package platform

import (
	"cmp"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// Windows does not deliver these signals. Signal gives the last two their effect.
const (
	SIGUSR1 = syscall.Signal(32 + iota)
	SIGSTOP
	SIGCONT
)

// Signal kills, pauses or resumes a child. Each SIGSTOP needs a SIGCONT of its own.
func Signal(child *os.Process, s os.Signal) error {
	if s != SIGSTOP && s != SIGCONT {
		return child.Signal(s)
	}
	var refused error
	err := child.WithHandle(func(handle uintptr) { refused = suspendOrResume(handle, s) })
	return cmp.Or(refused, err)
}

func suspendOrResume(process uintptr, s os.Signal) error {
	call := map[os.Signal]string{SIGSTOP: "NtSuspendProcess", SIGCONT: "NtResumeProcess"}[s]
	if status, _, _ := windows.NewLazySystemDLL("ntdll.dll").NewProc(call).Call(process); status != 0 {
		return windows.NTStatus(status)
	}
	return nil
}
