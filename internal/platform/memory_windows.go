package platform

import (
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Memory is how many bytes the machine has.
func Memory() (uint64, error) {
	var status struct { // MEMORYSTATUSEX
		length, _ uint32
		physical  uint64
		_         [6]uint64
	}
	status.length = uint32(unsafe.Sizeof(status))
	query := windows.NewLazySystemDLL("kernel32.dll").NewProc("GlobalMemoryStatusEx")
	if ok, _, err := query.Call(uintptr(unsafe.Pointer(&status))); ok == 0 {
		return 0, os.NewSyscallError(query.Name, err)
	}
	return status.physical, nil
}
