package testgc

import (
	"os"
	"runtime/debug"
)

// Relax lets the heap grow further between two collections, unless the environment says otherwise. Tests keep little
// and allocate much, so the default spends a large part of their time collecting.
func Relax() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(400)
		debug.SetMemoryLimit(2 << 30)
	}
}
