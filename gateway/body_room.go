package gateway

import (
	"bytes"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"raftboard/internal/jsonscan"
)

// The bodies above smallBodyBytes share two bounds. The smaller ones need none, because each takes less memory than its
// connection, and heartbeats must never wait behind a large post.
const (
	// heldBytes bounds the bodies of all running requests. A request waits for roomWait to get its share, and is then refused.
	heldBytes = 32 << 20
	roomWait  = 5 * time.Second
	// slowAfter is when a body that is still arriving may have to make room for a request that waits.
	slowAfter = 10 * time.Second

	// decodedBytes bounds the bodies that are being decoded, which takes many times their size. Each JSON value adds valueBytes.
	decodedBytes, valueBytes = 8 << 20, 64
	// decodeTime is when a request gives its turn up even if it still runs. It is then waiting, as for a result, and not decoding.
	decodeTime = 2 * time.Second
)

// bodyRoom enforces these bounds.
type bodyRoom struct {
	held, decoded *semaphore.Weighted

	mu       sync.Mutex
	arriving map[*arrival]bool
}

func newBodyRoom() *bodyRoom {
	return &bodyRoom{held: semaphore.NewWeighted(heldBytes), decoded: semaphore.NewWeighted(decodedBytes), arriving: map[*arrival]bool{}}
}

// A heldBody is a body in memory. A handler that goes on to wait closes it first, which gives its room to other requests.
type heldBody struct {
	bytes.Reader
	whole    []byte
	room     *bodyRoom
	reserved int64
	endTurn  func() // nil if it has no turn to be decoded
}

// Bytes implements caller.BufferedBody.
func (b *heldBody) Bytes() []byte { return b.whole }

func (b *heldBody) Close() error {
	b.release()
	return nil
}

func (b *heldBody) release() {
	b.Reset(nil)
	b.whole = nil
	b.room.held.Release(b.reserved)
	b.reserved = 0
	if b.endTurn != nil {
		b.endTurn()
	}
}

// An arrival is a body that has its room, and is being read.
type arrival struct {
	*pacedBody
	began    time.Time
	received atomic.Int64
	cut      atomic.Bool // it must give up its room
}

func (a *arrival) Read(p []byte) (int, error) {
	if a.cut.Load() {
		return 0, http.ErrAbortHandler
	}
	n, err := a.pacedBody.Read(p)
	a.received.Add(int64(n))
	return n, err
}

// reserve tells whether it got room for a body. If there is none, the slowest sender loses its own.
func (r *bodyRoom) reserve(ctx context.Context, size int64) bool {
	if r.held.TryAcquire(size) {
		return true
	}
	r.cutSlowest()
	ctx, cancel := context.WithTimeout(ctx, roomWait)
	defer cancel()
	return r.held.Acquire(ctx, size) == nil
}

// cutSlowest spares the bodies that have got furthest, so that some of many slow senders finish.
func (r *bodyRoom) cutSlowest() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var slowest *arrival
	for a := range r.arriving {
		if time.Since(a.began) >= slowAfter && (slowest == nil || a.received.Load() < slowest.received.Load()) {
			slowest = a
		}
	}
	if slowest != nil {
		delete(r.arriving, slowest)
		slowest.cut.Store(true)
		_ = slowest.control.SetReadDeadline(time.Now()) // this ends a Read that blocks; on a closed connection, none does
	}
}

// track lets cutSlowest find a body until arrived is called.
func (r *bodyRoom) track(body *pacedBody) (a *arrival, arrived func()) {
	a = &arrival{pacedBody: body, began: time.Now()}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arriving[a] = true
	return a, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.arriving, a)
	}
}

// awaitTurn waits until a body may be decoded. It fails only if the request ends first.
func (r *bodyRoom) awaitTurn(ctx context.Context, size, values int) (done func(), _ error) {
	// Beyond that number, the values are either refused or stored without being decoded.
	weight := int64(size + valueBytes*min(values, jsonscan.MaxToolValues))
	if err := r.decoded.Acquire(ctx, weight); err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() { r.decoded.Release(weight) })
	timer := time.AfterFunc(decodeTime, release)
	return func() {
		timer.Stop()
		release()
	}, nil
}
