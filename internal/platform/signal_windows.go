package platform

import (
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
	call, found := map[os.Signal]string{SIGSTOP: "NtSuspendProcess", SIGCONT: "NtResumeProcess"}[s]
	if !found {
		return child.Signal(s)
	}
	var status uintptr
	err := child.WithHandle(func(handle uintptr) {
		status, _, _ = windows.NewLazySystemDLL("ntdll.dll").NewProc(call).Call(handle)
	})
	if status != 0 {
		return windows.NTStatus(status)
	}
	return err
}
