package server

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
)

func peakMemory(t *testing.T) int {
	t.Helper()
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(peak, &kib); err != nil {
		t.Fatal(err)
	}
	return kib << 10
}

func TestAskingForLargePagesTouchesNoMemory(t *testing.T) {
	// This leaves used pages at the end of the heap, where the next large allocation begins.
	runtime.KeepAlive(make([]byte, 64<<20))
	runtime.GC()

	before := peakMemory(t)
	largePages()
	if grown := peakMemory(t) - before; grown > 256<<20 {
		t.Errorf("the process touched %d MiB", grown>>20)
	}
}
