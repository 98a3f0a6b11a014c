package platform

import (
	"os"
	"syscall"
)

// Memory is how many bytes this process may use: the machine's, or the limit of its cgroup if that is lower.
func Memory() (uint64, error) {
	var info syscall.Sysinfo_t
	if err := syscall.Sysinfo(&info); err != nil {
		return 0, os.NewSyscallError("sysinfo", err)
	}
	memory := uint64(info.Totalram) * uint64(info.Unit) //nolint:unconvert // it has 32 bits on some systems
	if limit := cgroupLimit(os.DirFS("/")); limit > 0 {
		memory = min(memory, limit)
	}
	return memory, nil
}
