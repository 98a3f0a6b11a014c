package server

import (
	"context"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// This file tunes Go's garbage collector for a node. Most of a node's heap is state, which every collection
// walks through. So a busy node collects less often than Go would, and an idle one with a large heap not at
// all. Go's memory limit applies all the time.
const (
	usualPercent = 100       // Go's default for GOGC
	rarePercent  = 400       // the GOGC that a busy node aims for
	sharedExtra  = 256 << 20 // the most extra heap for a node that was not told how much memory is its own
	besideState  = 48 << 20  // what a busy node keeps beside its boards, such as the cache of its log

	busyBytes  = 32 << 20 // a node is busy if it allocates so much within busyWindow
	busyWindow = 30 * time.Second
	paceEvery  = 250 * time.Millisecond

	collectorOff   = -1
	restAfter      = 5 * time.Minute // time for two periodic collections, which free what the last write has replaced
	largeHeapBytes = 32 << 20
)

// extraHeap is how much more heap than usual a busy node may take. It is capped unless --memory or GOMEMLIMIT says how much memory the
// node has. Call it before fitToMemory sets a limit.
func extraHeap(memoryFlag uint64) uint64 {
	if limit := os.Getenv("GOMEMLIMIT"); limit == "off" || limit == "" && memoryFlag == 0 {
		return sharedExtra
	}
	return math.MaxUint64
}

// pace chooses the collector's percentage (GOGC) by how fast the node allocates.
type pace struct {
	extra     uint64
	busy      bool
	since     time.Time // the start of the current busyWindow
	allocated uint64    // the bytes that had been allocated by then
}

// percent returns the percentage to set. allocated is all that the process has allocated so far, live is the
// bytes to which Go applies the percentage, and boards is the memory that the boards account for.
//
// The goal for the heap follows boards, because live alone would mislead. A replaced record stays until a
// collection has shown that no View, a reader's snapshot of the state, needs it. So rarer collections find
// more of the heap alive, and a fixed percentage would let it grow up to the limit.
func (p *pace) percent(now time.Time, allocated, live, boards uint64) int {
	if enough := allocated-p.allocated >= busyBytes; enough || now.Sub(p.since) >= busyWindow {
		p.busy = enough
		p.since, p.allocated = now, allocated // a new window begins
	}
	if !p.busy {
		return usualPercent
	}
	live = max(live, 1)
	// lasting is the part of the live heap that will stay. GOGC=100 would let the heap grow to twice that, and the goal adds the further
	// room of rarePercent, up to p.extra.
	lasting := min(live, boards+besideState)
	goal := 2*lasting + min(lasting*(rarePercent-usualPercent)/100, p.extra)
	return max(usualPercent, int(100*goal/live)-100)
}

// restWatch tells when the collector can be switched off. Go collects every two minutes even if there is hardly any
// garbage, so an idle node would otherwise use more CPU time the more it stores.
type restWatch struct {
	boards     uint64
	lastActive time.Time
}

// mayRest tells whether the node has been idle long enough, with a large heap that needs no collection. boards
// is the memory that the boards account for, live is what the last collection found alive, and heap is the
// heap's size now.
func (r *restWatch) mayRest(now time.Time, busy bool, boards, live, heap uint64) bool {
	if busy || boards != r.boards {
		r.boards, r.lastActive = boards, now
	}
	unchanged := now.Sub(r.lastActive) >= restAfter
	collectionIsDue := heap >= live+live*usualPercent/100
	return unchanged && live >= largeHeapBytes && !collectionIsDue
}

// paceCollector sets the collector's percentage until stop is called, unless the user has set GOGC. The caller calls started once the
// node has loaded its state. Until then the percentage is rarePercent, without the cap of extra: nearly all that a start allocates is
// state, so a collection would free little.
func paceCollector(extra uint64) (started func(boards func() uint64), stop func()) {
	if os.Getenv("GOGC") != "" {
		return func(func() uint64) {}, func() {}
	}
	was := debug.SetGCPercent(rarePercent)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	started = func(boards func() uint64) { running.Go(func() { (&pace{extra: extra}).run(ctx, boards) }) }
	return started, func() {
		cancel()
		running.Wait()
		debug.SetGCPercent(was)
	}
}

func (p *pace) run(ctx context.Context, boards func() uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}}
	rest := restWatch{lastActive: time.Now()}
	tick := time.Tick(paceEvery)
	current := rarePercent
	for {
		metrics.Read(s)
		allocated := s[0].Value.Uint64()
		live := s[1].Value.Uint64() + s[2].Value.Uint64() // Go applies the percentage to the stacks too
		heap := s[3].Value.Uint64()
		now, stored := time.Now(), boards()
		want := p.percent(now, allocated, live, stored)
		if rest.mayRest(now, p.busy, stored, live, heap) {
			want = collectorOff
		}
		if want != current { // SetGCPercent stops the world, so call it only for a change
			current = want
			debug.SetGCPercent(current)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}
