package state

import (
	"slices"
	"sort"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
)

const (
	blockSize   = 256
	firstBlock  = 4  // events that the first block of a log has room for; it grows: most boards say little
	blocksAlive = 16 // of which events that were read are kept as read: readers are nearly always near the end
)

// eventLog is an append-only list of events with a moving start. An event has an
// ordinal, counted from 0 for ever; blocks are shared with every View, which reads only
// below the `next` it was published with. Events stand in them as the text that their digest is of: a
// fifth of the memory, and nothing for the garbage collector to follow. Whoever reads one first makes it
// for all.
type eventLog struct {
	blocks      []*eventBlock
	first, next uint64
	bytes       uint64 // of the texts of its events
}

type eventBlock struct {
	base uint64
	put  []eventPut
	text atomic.Pointer[[]byte]                          // with room for more; replaced when that is used up
	read atomic.Pointer[[]atomic.Pointer[boardpb.Event]] // what was read; nil in older blocks
}

// eventPut is what is asked of an event more often than the event itself.
type eventPut struct {
	rev uint64
	sub uint32
	end uint32 // in text
	tMs int64
	sum Sum
}

func newBlock(base uint64, size, room int) *eventBlock {
	b := &eventBlock{base: base, put: make([]eventPut, size)}
	text, read := make([]byte, room), make([]atomic.Pointer[boardpb.Event], size)
	b.text.Store(&text)
	b.read.Store(&read)
	return b
}

// grown is a copy with room for the place at: Views go on reading the one it was made from.
func (b *eventBlock) grown(at uint64) *eventBlock {
	size := max(len(b.put), firstBlock)
	for uint64(size) <= at {
		size = min(4*size, blockSize)
	}
	next := newBlock(b.base, size, 0)
	copy(next.put, b.put)
	if text := b.text.Load(); text != nil {
		next.text.Store(text)
	}
	for i := range b.put {
		(*next.read.Load())[i].Store((*b.read.Load())[i].Load())
	}
	return next
}

// append adds an event, which is not kept, and answers its digest.
func (l *eventLog) append(e *encoder, board string, ev *boardpb.Event) Sum {
	sum := e.event(board, ev)
	n, at := len(l.blocks), l.next%blockSize
	switch {
	case n == 0:
		l.blocks = []*eventBlock{(&eventBlock{base: l.next - at}).grown(at)}
		n++
	case l.next == l.blocks[n-1].base+blockSize:
		if old := n - blocksAlive; old >= 0 {
			l.blocks[old].read.Store(nil)
		}
		used := int(l.blocks[n-1].end(blockSize))
		l.blocks = append(l.blocks, newBlock(l.next, blockSize, used+used/16))
		n++
	case at >= uint64(len(l.blocks[n-1].put)):
		l.blocks = append(slices.Clone(l.blocks[:n-1]), l.blocks[n-1].grown(at))
	}
	b := l.blocks[n-1]
	b.put[at] = eventPut{ev.Rev, ev.Sub, b.write(at, e.written()), ev.TMs, sum}
	l.next++
	l.bytes += uint64(len(e.written()))
	return sum
}

// write puts the text of an event behind that of the one before, and answers where it ends.
func (b *eventBlock) write(at uint64, ev []byte) (end uint32) {
	room := *b.text.Load()
	text := append(room[:b.end(at)], ev...)
	if cap(text) != cap(room) {
		b.text.Store(new(text[:cap(text)]))
	}
	return uint32(len(text))
}

// end is where the text of those before a place ends.
func (b *eventBlock) end(at uint64) uint32 {
	if at == 0 {
		return 0
	}
	return b.put[at-1].end
}

func (b *eventBlock) textAt(i uint64) []byte { return (*b.text.Load())[b.end(i):b.put[i].end] }

func (b *eventBlock) at(i uint64) *boardpb.Event {
	read := b.read.Load()
	if read != nil {
		if ev := (*read)[i].Load(); ev != nil {
			return ev
		}
	}
	ev := readEvent(b.textAt(i))
	if read != nil && !(*read)[i].CompareAndSwap(nil, ev) {
		return (*read)[i].Load() // all have the same
	}
	return ev
}

func (l *eventLog) block(ordinal uint64) *eventBlock {
	return l.blocks[(ordinal-l.blocks[0].base)/blockSize]
}

// at is an event; one of an older block is made anew for each call.
func (l *eventLog) at(ordinal uint64) *boardpb.Event { return l.block(ordinal).at(ordinal % blockSize) }

// oldest tells the rev of the first event and the board time at which it was put.
func (l *eventLog) oldest() (rev uint64, tMs int64) {
	put := l.block(l.first).put[l.first%blockSize]
	return put.rev, put.tMs
}

// dropFirst gives up the oldest event and returns its rev and its sum.
func (l *eventLog) dropFirst() (rev uint64, sum Sum) {
	b := l.block(l.first)
	put := b.put[l.first%blockSize]
	l.bytes -= uint64(len(b.textAt(l.first % blockSize)))
	l.first++
	if l.first == b.base+blockSize {
		l.blocks = slices.Clone(l.blocks[1:]) // or the array would keep the block
	}
	return put.rev, put.sum
}

func (l *eventLog) len() uint64 { return l.next - l.first }

// seek returns the ordinal of the first event at (rev, sub) or behind it.
func (l *eventLog) seek(rev uint64, sub uint32) uint64 {
	n := sort.Search(int(l.len()), func(i int) bool {
		o := l.first + uint64(i)
		put := l.block(o).put[o%blockSize]
		return put.rev > rev || put.rev == rev && put.sub >= sub
	})
	return l.first + uint64(n)
}

func (l *eventLog) export(kind recordKind, out *exporter) {
	for o := l.first; o < l.next && out.err == nil; o++ {
		out.putText(kind, l.block(o).textAt(o%blockSize))
	}
}
