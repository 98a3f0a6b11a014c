package platform

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// PipeAtEnd tells, without reading or waiting, whether a pipe is empty and has lost its last writer.
func PipeAtEnd(pipe *os.File) bool {
	peek := windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")
	succeeded, _, err := peek.Call(pipe.Fd(), 0, 0, 0, 0, 0)
	return succeeded == 0 && errors.Is(err, windows.ERROR_BROKEN_PIPE)
}
