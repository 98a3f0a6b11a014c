// Package scratch reuses large buffers that live only during one call. A new one would have to be cleared, fetched into the
// processor's cache and collected, which costs more than filling it.
package scratch

import "sync"

const (
	leastBytes = 4 << 10 // a smaller buffer is as cheap to allocate
	mostBytes  = 2 << 20 // a larger one is rare, and would only hold memory
)

// A Pool keeps buffers until the garbage collector takes them. The zero value is ready, and any goroutine may use it.
type Pool struct{ free sync.Pool }

// Get returns an empty buffer with room for at least size bytes.
func (p *Pool) Get(size int) []byte {
	if size >= leastBytes {
		if kept, _ := p.free.Get().(*[]byte); kept != nil && cap(*kept) >= size {
			return (*kept)[:0]
		}
	}
	return make([]byte, 0, size)
}

// Put takes a buffer to which nothing refers any more.
func (p *Pool) Put(buffer []byte) {
	if cap(buffer) >= leastBytes && cap(buffer) <= mostBytes {
		p.free.Put(new(buffer))
	}
}
