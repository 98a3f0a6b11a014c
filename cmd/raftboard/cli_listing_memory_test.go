//go:build medium || long

package main

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// heapWatcher discards a command's output. With the first byte and after every few MiB, it notes how much memory is still in use.
type heapWatcher struct {
	written, nextLook int
	peak              int64
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // a pool keeps its buffers for one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func (w *heapWatcher) Write(p []byte) (int, error) {
	if w.written >= w.nextLook {
		w.peak = max(w.peak, liveHeap())
		w.nextLook = w.written + 4<<20
	}
	w.written += len(p)
	return len(p), nil
}

// The test is not parallel, because it measures the heap of the whole process. The node has its own.
func TestLongListingsDoNotHoldTheirRows(t *testing.T) {
	const (
		keys, values = 60_000, 600
		valueBytes   = 50_000
		most         = 18 << 20 // each listing would need over 30 MB to hold its rows
	)
	n := newCommandNode(t)
	n.run(0, strings.Repeat("x\n", keys), "post --from - --key claims/small/"+strings.Repeat(strings.Repeat("k", 50)+"/", 4)+"{@row}")
	n.run(0, strings.Repeat("x\n", values), "post --from - --key claims/large/{@row}")
	value := fmt.Appendf(nil, "%q", strings.Repeat("x", valueBytes))
	times(t, values, func(int) error {
		return send(t, n.board, &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/log", Value: value}}})
	})
	err := n.board.Work(t.Context(), client.WorkOptions{Pattern: "claims/large/*", Concurrency: 32, UntilEmpty: true},
		func(context.Context, *client.Lease) (client.Done, error) { return client.Done{Result: value}, nil })
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"list", "list -o json", "list claims/ facts/ --sort rev -o name", "claims --free", "diff claims/small/ -o jsonl",
		"history facts/log", "history facts/log -o yaml", "history facts/log --text",
		"results claims/large/*", "results claims/large/* -o csv", "results claims/large/* --order posted -o json",
	} {
		watcher, before := &heapWatcher{}, liveHeap()
		n.stdout = watcher
		n.run(0, "", line)
		if used := watcher.peak - before; used > most || watcher.written < 10<<20 {
			t.Errorf("%s held %d MiB while it printed %d MiB", line, used>>20, watcher.written>>20)
		} else {
			t.Logf("%s held %d MiB", line, used>>20)
		}
	}
}
