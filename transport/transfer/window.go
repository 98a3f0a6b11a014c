package transfer

import (
	"sync"
	"time"
)

const (
	// largestPiece is the most that Flow.Next allows at once. With its framing, it fits a buffer of gRPC's pool.
	largestPiece  = 1<<20 - 64
	smallestPiece = 4 << 10

	smallestWindow, largestWindow = 32 << 10, 16 << 20
	// queueTarget is how much delay uploads may add to a link.
	queueTarget = 100 * time.Millisecond
)

// Window bounds the bytes that the uploads of one connection have under way. TCP alone fills every buffer on a thin
// link, and small calls then wait for seconds. The zero value is ready for use.
type Window struct {
	mu       sync.Mutex
	extra    int64 // beyond smallestWindow
	flows    int64
	underWay int64
	quickest time.Duration // the shortest wait for a confirmation so far; it stands for the delay of the empty link
	usedAt   time.Time
}

// Flow is one upload's share of a Window.
type Flow struct {
	window          *Window
	sent, confirmed int64
	pieces          []piece
}

type piece struct {
	end    int64
	sentAt time.Time
}

// Open begins an upload at an offset of its file. Close must follow.
func (w *Window) Open(offset int64) *Flow {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.flows == 0 && time.Since(w.usedAt) > 10*time.Second { // the machine may be on another network by now
		w.extra, w.quickest = 0, 0
	}
	w.flows++
	return &Flow{window: w, sent: offset, confirmed: offset}
}

// Close leaves the flow's share to the others.
func (f *Flow) Close() {
	w := f.window
	w.mu.Lock()
	defer w.mu.Unlock()
	w.flows--
	w.usedAt = time.Now()
	w.underWay -= f.sent - f.confirmed
}

// Next says how many bytes to send now, given how many are left. If it returns 0, wait for a confirmation.
func (f *Flow) Next(left int64) int64 {
	w := f.window
	w.mu.Lock()
	defer w.mu.Unlock()
	share := (smallestWindow + w.extra) / w.flows
	// A flow waits if it has used up its share, or if the whole window is full. But it may always have one piece under way, so
	// that a flow which hangs does not stop the others.
	if own := f.sent - f.confirmed; own >= share || own > 0 && w.underWay >= smallestWindow+w.extra {
		return 0
	}
	n := min(max(share/4, smallestPiece), largestPiece, left)
	f.sent += n
	w.underWay += n
	f.pieces = append(f.pieces, piece{f.sent, time.Now()})
	return n
}

// Confirm notes that the file has arrived up to an offset. The window doubles with each round trip while confirmations come
// quickly, and halves while they are late.
func (f *Flow) Confirm(offset int64) {
	w := f.window
	w.mu.Lock()
	defer w.mu.Unlock()
	// The window grows only while a good part of it is in use, because many small files prove nothing about a larger window.
	inUse := w.underWay
	for ; len(f.pieces) > 0 && f.pieces[0].end <= offset; f.pieces = f.pieces[1:] {
		took := max(time.Since(f.pieces[0].sentAt), 1) // never 0, which in w.quickest means "not measured"
		bytes := f.pieces[0].end - f.confirmed
		f.confirmed += bytes
		w.underWay -= bytes
		if w.quickest == 0 || took < w.quickest {
			w.quickest = took
		}
		if took > w.quickest+max(queueTarget, w.quickest/2) {
			w.extra = max(w.extra-bytes/2, 0)
		} else if w.extra < 4*inUse {
			w.extra = min(w.extra+bytes, largestWindow)
		}
	}
}
