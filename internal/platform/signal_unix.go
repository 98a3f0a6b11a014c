//go:build unix

package platform

import "os"

// Signal sends a signal to a child. os.Kill, SIGSTOP and SIGCONT work on every system.
func Signal(child *os.Process, s os.Signal) error { return child.Signal(s) }
