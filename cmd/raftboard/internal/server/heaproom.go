package server

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"raftboard/internal/concurrent"
)

// heapRoom is how much garbage a node may make between two collections, even if its state is smaller.
const heapRoom = 128 << 20

// keepHeapRoom spares a small, busy node many collections a second. Whoever sets GOGC decides instead.
func keepHeapRoom() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	if os.Getenv("GOGC") != "" || os.Getenv("H") == "" {
		return stop
	}
	go func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for concurrent.Sleep(ctx, time.Second) == nil {
			metrics.Read(live)
			debug.SetGCPercent(int(min(400, max(100, 100*heapRoom/max(1, live[0].Value.Uint64())))))
		}
	}()
	return stop
}
