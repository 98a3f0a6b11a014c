package needs

import "testing"

// FIFO skips the test. On Unix it creates a named pipe.
func FIFO(t testing.TB, _ string) {
	t.Helper()
	Unix(t, "it puts a named pipe into a folder")
}
