package client

import (
	"context"
	"sync"
)

// windowSize is SPEC F-7: seq s may be sent only while s < floor + 256.
const windowSize = 256

// window hands out the seqs of one loop and knows its floor, the lowest seq whose answer
// is still wanted. A call that leaves raises the floor past its seq, answered or not; the
// server then never runs it.
type window struct {
	mu    sync.Mutex
	next  uint64           // the next seq to give
	floor uint64           // every seq below is finished
	open  [windowSize]bool // given and not finished, by seq modulo windowSize
	moved chan struct{}    // closed when floor rises; nil while nobody waits for that
}

func newWindow() *window { return &window{next: 1, floor: 1} }

// startAt makes seq the first one to be given.
func (w *window) startAt(seq uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next, w.floor = seq, seq
}

// give gives the next seq, if there is room for it.
func (w *window) give() (seq, floor uint64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next >= w.floor+windowSize {
		return 0, 0, false
	}
	seq = w.next
	w.next++
	w.open[seq%windowSize] = true
	return seq, w.floor, true
}

// begin gives the next seq, waiting for room until ctx or the loop ends.
func (w *window) begin(ctx context.Context, ended <-chan struct{}) (seq, floor uint64, err error) {
	for {
		if seq, floor, ok := w.give(); ok {
			return seq, floor, nil
		}
		w.mu.Lock()
		if w.next < w.floor+windowSize {
			w.mu.Unlock()
			continue // it moved since
		}
		if w.moved == nil {
			w.moved = make(chan struct{})
		}
		moved := w.moved
		w.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		case <-ended:
			return 0, 0, ErrLoopEnded
		}
	}
}

// finish says that nobody wants the answer to seq any more.
func (w *window) finish(seq uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if seq < w.floor {
		return // it was finished before
	}
	w.open[seq%windowSize] = false
	was := w.floor
	for w.floor < w.next && !w.open[w.floor%windowSize] {
		w.floor++
	}
	if w.floor > was && w.moved != nil {
		close(w.moved)
		w.moved = nil
	}
}

func (w *window) lowest() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.floor
}
