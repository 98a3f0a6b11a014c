//go:build unix

package needs

import (
	"syscall"
	"testing"
)

// FIFO creates a named pipe. On Windows it skips the test.
func FIFO(t testing.TB, path string) {
	t.Helper()
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
}
