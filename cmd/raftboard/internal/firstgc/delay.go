package firstgc

import (
	"os"
	"runtime"
	"runtime/debug"
)

// startPercent moves the first collection to a heap of 12 MB.
const startPercent = 300

var _ = delay()

// delay raises the collector's percentage at start-up. It ties restore to a piece of garbage, so that the first
// collection runs it.
func delay() runtime.Cleanup {
	if os.Getenv("GOGC") != "" {
		return runtime.Cleanup{}
	}
	// The object holds a pointer, because Go may pack tiny objects without pointers into one allocation, which would keep it alive.
	garbage := new(*byte)
	return runtime.AddCleanup(garbage, restore, debug.SetGCPercent(startPercent))
}

// restore runs after the first collection. A command that has chosen its own percentage keeps it.
func restore(usual int) {
	if chosen := debug.SetGCPercent(usual); chosen != startPercent {
		debug.SetGCPercent(chosen)
	}
}
