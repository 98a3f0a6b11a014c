package program

import (
	"bytes"
	"os"
	"syscall"
)

// Text returns a program's output with the line ends that it would have on Linux. On Windows, Python, cmd and PowerShell
// write each "\n" as "\r\n". Node and Go do not, so an output whose last line break is a bare "\n" stays as it is.
func Text(output []byte) []byte {
	lines := output[:bytes.LastIndexByte(output, '\n')+1]
	if onWindows && bytes.HasSuffix(lines, []byte("\r\n")) {
		return bytes.ReplaceAll(output, []byte("\r\n"), []byte("\n"))
	}
	return output
}

// Status returns the exit status that a shell of Linux would report, and whether the system has ended the program.
func Status(ended *os.ProcessState) (status int, killed bool) {
	if wait, ok := ended.Sys().(syscall.WaitStatus); ok && wait.Signaled() {
		return 128 + int(wait.Signal()), true
	}
	// Only Windows has codes above 255.
	switch uint32(ended.ExitCode()) {
	case 0xC0000005, 0xC00000FD: // an access violation, a stack overflow
		return 128 + int(syscall.SIGSEGV), true
	case 0xC0000409, 0xC0000374: // abort, a corrupt heap
		return 128 + int(syscall.SIGABRT), true
	case 0xC000001D:
		return 128 + int(syscall.SIGILL), true
	case 0xC0000094: // a division by zero
		return 128 + int(syscall.SIGFPE), true
	case 0xC000013A: // Ctrl-C, Ctrl-Break or a closed console
		return 128 + int(syscall.SIGINT), true
	case 9009, 0xC0000135: // cmd has not found a command, or Windows a library
		return 127, false
	case 0xFFFFFFFF: // exit(-1)
		return 255, false
	}
	return ended.ExitCode(), false
}
