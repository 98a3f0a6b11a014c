package platform

import (
	"os"

	"golang.org/x/sys/windows"
)

// SameStream tells whether two outputs lead to one place, as after 2>&1.
// os.SameFile takes all pipes, consoles and NUL for one file, so those are compared by their handles.
func SameStream(a, b *os.File) bool {
	if first, err := a.Stat(); err == nil && first.Mode().IsRegular() {
		second, _ := b.Stat() // SameFile is false for nil
		return os.SameFile(first, second)
	}
	same, _, _ := windows.NewLazySystemDLL("kernelbase.dll").NewProc("CompareObjectHandles").Call(a.Fd(), b.Fd())
	return uint32(same) != 0
}
