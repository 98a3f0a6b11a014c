package platform

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// PipeAtEnd tells, without reading or waiting, whether a pipe is empty and has lost its last writer.
func PipeAtEnd(pipe *os.File) bool {
	peek := windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")
	succeeded, _, err := peek.Call(pipe.Fd(), 0, 0, 0, 0, 0)
	return succeeded == 0 && errors.Is(err, windows.ERROR_BROKEN_PIPE)
}

// PipeWouldBlock tells, without reading, whether a pipe is empty and still has a writer.
func PipeWouldBlock(pipe *os.File) bool {
	var available uint32
	peek := windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")
	succeeded, _, _ := peek.Call(pipe.Fd(), 0, 0, 0, uintptr(unsafe.Pointer(&available)), 0)
	return succeeded != 0 && available == 0
}
