package state

import (
	"sort"
	"sync/atomic"
)

// itemBlock is how many items a block of an order has room for.
const itemBlock = 128

// order is the current items of a board by rev, in blocks that Views share: an item that is replaced
// is marked in its place, so nothing is copied for that. The apply goroutine alone changes it. It is
// derived: Commit keeps it, a restore makes it anew.
type order struct {
	blocks blockMap    // by the rev of the first item; all items of one rev are in one
	last   *orderBlock // of them; items come behind all others
	shared *blockMap   // the copy that Views hold; nil: a block came or went
}

type orderBlock struct {
	items []orderItem // never longer or shorter
	n     int         // of them are filled
	live  int         // and neither replaced
}

type orderItem struct {
	entry  atomic.Pointer[packed] // set last; nil: none yet, or no View shows it any more
	gone   atomic.Uint64          // one more than the log index at which it was replaced; 0: it was not
	rev    uint64
	head   uint64
	space  int32
	author uint32
}

// forget lets the entry of a replaced item go, once no View can show it.
func (i *orderItem) forget() { i.entry.Store(nil) }

// add puts an item behind all others: its rev is that of the last one, or above.
func (o *order) add(c Current) {
	o.blockFor(c.stored.Rev).fill(c.stored, c.stored.Rev, c.Head, c.Space, c.Author)
}

// blockFor returns the last block, with room for an item of that rev.
func (o *order) blockFor(rev uint64) *orderBlock {
	if b := o.last; b != nil && b.n < len(b.items) {
		return b
	}
	return o.next(rev)
}

// next begins a block behind the last one, which is full. A rev is in one block: items that are there
// already move, and no View shows them yet.
func (o *order) next(rev uint64) *orderBlock {
	var moved []orderItem
	if b := o.last; b != nil {
		from := sort.Search(b.n, func(i int) bool { return b.items[i].rev >= rev })
		moved, b.n = b.items[from:b.n], from
		for i := range moved {
			if moved[i].gone.Load() == 0 {
				b.live--
			}
		}
		switch {
		case from == 0:
			o.blocks.Delete(rev)
		case b.live*2 <= b.n:
			o.thin(b)
		}
	}
	next := &orderBlock{items: make([]orderItem, max(itemBlock, 2*len(moved)))}
	for i := range moved {
		if item := &moved[i]; item.gone.Load() == 0 {
			next.fill(item.entry.Load(), rev, item.head, item.space, item.author)
			item.forget()
		}
	}
	o.put(rev, next)
	return next
}

func (b *orderBlock) fill(e *packed, rev, head uint64, space int32, author uint32) {
	i := &b.items[b.n]
	i.rev, i.head, i.space, i.author = rev, head, space, author
	i.entry.Store(e)
	b.n++
	b.live++
}

func (o *order) put(first uint64, b *orderBlock) {
	o.blocks.Set(first, b)
	o.shared = nil
	if _, o.last, _ = o.blocks.Max(); o.last == nil {
		panic("state: an order without a last block")
	}
}

// remove marks an item as replaced at a log index, and answers the number of its author.
func (o *order) remove(at uint64, e *packed, g *garbage) (author uint32) {
	b := o.last
	if b == nil || e.Rev < b.items[0].rev {
		b = nil
		o.blocks.Descend(e.Rev, func(_ uint64, found *orderBlock) bool { b = found; return false })
	}
	if b == nil {
		return 0
	}
	for i := sort.Search(b.n, func(i int) bool { return b.items[i].rev >= e.Rev }); i < b.n && b.items[i].rev == e.Rev; i++ {
		item := &b.items[i]
		if item.gone.Load() > 0 || item.entry.Load() != e {
			continue
		}
		item.gone.Store(at + 1)
		g.add(at, item)
		b.live--
		if b != o.last && b.live*2 <= b.n {
			o.thin(b)
		}
		return item.author
	}
	return 0
}

// thin keeps a walk from passing many items that are gone: a block of which half is left gives way to a
// smaller one, or to one with what is left of the block before it.
func (o *order) thin(b *orderBlock) {
	if b.live == 0 {
		o.blocks.Delete(b.items[0].rev)
		o.shared = nil
		return
	}
	var before *orderBlock
	o.blocks.Descend(b.items[0].rev-1, func(_ uint64, found *orderBlock) bool { before = found; return false })
	if before != nil && before.live+b.live > itemBlock*3/4 {
		before = nil
	}
	o.replace(b, before)
}

// replace puts what is left of a block, and of the one before it, into a new one.
func (o *order) replace(b, before *orderBlock) {
	old := []*orderBlock{b}
	if before != nil {
		old = []*orderBlock{before, b}
	}
	live := 0
	for _, b := range old {
		o.blocks.Delete(b.items[0].rev)
		live += b.live
	}
	next := &orderBlock{items: make([]orderItem, live)}
	for _, b := range old {
		for i := range b.items[:b.n] {
			if item := &b.items[i]; item.gone.Load() == 0 {
				next.fill(item.entry.Load(), item.rev, item.head, item.space, item.author)
			}
		}
	}
	o.put(next.items[0].rev, next)
}

// publish is the order as a View may hold it.
func (o *order) publish() *blockMap {
	if o.shared == nil {
		o.shared = o.blocks.Copy()
	}
	return o.shared
}

// newest calls each for the items that a View shows, backwards: that of a log index and a rev.
func newest(blocks *blockMap, at, rev uint64, each func(c Current) bool) {
	blocks.Reverse(func(_ uint64, b *orderBlock) bool {
		for i := len(b.items) - 1; i >= 0; i-- {
			item := &b.items[i]
			if gone := item.gone.Load(); gone > 0 && gone <= at+1 {
				continue
			}
			e := item.entry.Load()
			if e == nil || item.rev > rev {
				continue // it came later
			}
			if !each(Current{stored: e, Head: item.head, Space: item.space, Author: item.author}) {
				return false
			}
		}
		return true
	})
}
