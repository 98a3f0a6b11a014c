package state

import (
	"sync/atomic"

	"github.com/tidwall/btree"
)

// Record is one thing over time: values, newest first, each stamped with the log index at which it
// was put. The apply goroutine alone adds; readers take the newest value at or below the index of
// their View, without a lock.
type Record[V any] struct {
	head atomic.Pointer[version[V]]
}

type version[V any] struct {
	at    uint64
	gone  bool
	value V
	sum   Sum // its digest, of records that have none of their own
	older atomic.Pointer[version[V]]
}

// at returns the value a View of that index shows.
func (r *Record[V]) at(index uint64) (V, bool) {
	for v := r.head.Load(); v != nil; v = v.older.Load() {
		if v.at <= index {
			return v.value, !v.gone
		}
	}
	var none V
	return none, false
}

func (r *Record[V]) newest() V { return r.head.Load().value }

// push adds a version. One of the same entry was never shown, and is left out.
func (r *Record[V]) push(v *version[V]) {
	old := r.head.Load()
	if old != nil && old.at == v.at {
		old = old.older.Load()
	}
	v.older.Store(old)
	r.head.Store(v)
}

// forget lets go what no View can show any more that shows this version or a newer one.
func (v *version[V]) forget() { v.older.Store(nil) }

// Table is all records of one kind: a map for the apply goroutine and an ordered
// index for readers, which changes only when a key comes or goes.
type Table[V any] struct {
	records   map[string]*Record[V]
	index     *btree.Map[string, *Record[V]]
	published Index[V]
	dirty     bool
	garbage   *garbage
	meter     *meter
	last      struct { // what was asked for last, or put: a command asks for it many times
		key    string
		record *Record[V] // nil: there is none
	}
}

func newTable[V any](g *garbage, m *meter) *Table[V] {
	return &Table[V]{
		records: map[string]*Record[V]{},
		index:   btree.NewMap[string, *Record[V]](32),
		dirty:   true,
		garbage: g,
		meter:   m,
	}
}

// record is that of a key, or nil.
func (t *Table[V]) record(key string) *Record[V] {
	if t.last.key != key {
		t.meter.spend(1)
		t.last.key, t.last.record = key, t.records[key]
	}
	return t.last.record
}

func (t *Table[V]) get(key string) (V, bool) {
	if r := t.record(key); r != nil {
		return r.newest(), true
	}
	var none V
	return none, false
}

// put gives a record a value, and returns the digest of the one before.
func (t *Table[V]) put(at uint64, key string, value V, sum Sum) (was Sum) {
	if r := t.record(key); r != nil {
		newest := r.head.Load()
		was = newest.sum
		if newest.at == at { // no View shows it, so no reader looks at more than its index
			newest.value, newest.sum = value, sum
			return was
		}
	}
	t.link(key, &version[V]{at: at, value: value, sum: sum})
	return was
}

// link is put for a version that the caller has allocated, together with its value.
func (t *Table[V]) link(key string, v *version[V]) {
	r := t.record(key)
	if r == nil {
		r = &Record[V]{}
		t.records[key], t.last.record = r, r
		if v.at == 0 {
			t.index.Load(key, r) // a snapshot brings the keys in order
		} else {
			t.index.Set(key, r)
		}
		t.dirty = true
	}
	if r.push(v); v.older.Load() != nil {
		t.garbage.add(v.at, v)
	}
}

// drop ends a record, and returns the digest it had. Views that still hold it in their index go on
// showing it.
func (t *Table[V]) drop(at uint64, key string) (was Sum) {
	r := t.record(key)
	if r == nil {
		return Sum{}
	}
	t.last.record = nil
	was = r.head.Load().sum
	r.push(&version[V]{at: at, gone: true})
	delete(t.records, key)
	t.index.Delete(key)
	t.dirty = true
	return was
}

// scan calls each for the records in order, until it answers false.
func (t *Table[V]) scan(each func(key string, r *Record[V]) bool) {
	t.index.Scan(func(key string, r *Record[V]) bool {
		t.meter.spend(1)
		return each(key, r)
	})
}

func (t *Table[V]) len() int { return len(t.records) }

// publish returns the index as readers may hold it for any time.
func (t *Table[V]) publish() Index[V] {
	if t.dirty {
		t.published, t.dirty = Index[V]{}, false
		if t.index.Len() > 0 { // most tables of most boards are empty
			t.published.tree = t.index.Copy()
		}
	}
	return t.published
}

// Index is the ordered index of a Table as it was when a View was published.
type Index[V any] struct {
	tree *btree.Map[string, *Record[V]]
}

func (x Index[V]) get(key string, at uint64) (V, bool) {
	var none V
	if x.tree == nil {
		return none, false
	}
	r, ok := x.tree.Get(key)
	if !ok {
		return none, false
	}
	return r.at(at)
}

// ascend calls each for the keys from `from` on, in order, until it answers false.
func (x Index[V]) ascend(from string, at uint64, each func(key string, v V) bool) {
	if x.tree == nil {
		return
	}
	x.tree.Ascend(from, func(key string, r *Record[V]) bool {
		v, ok := r.at(at)
		return !ok || each(key, v)
	})
}

// descend is ascend for the keys from `from` down.
func (x Index[V]) descend(from string, at uint64, each func(key string, v V) bool) {
	if x.tree == nil {
		return
	}
	x.tree.Descend(from, func(key string, r *Record[V]) bool {
		v, ok := r.at(at)
		return !ok || each(key, v)
	})
}

func (x Index[V]) len() int {
	if x.tree == nil {
		return 0
	}
	return x.tree.Len()
}

// garbage remembers which versions made older ones obsolete, in the order of the log, so that those
// are freed once no View can show them any more: without it a record that was hot once would keep
// what it held for ever.
type garbage struct {
	blocks []*obsoleteBlock // the last has room
	head   int              // in the first: what is before it was freed
	added  int              // since the last collection
	spare  *obsoleteBlock
}

// obsoleteBlock is a piece of the queue. Whole pieces are used again, so that a queue that goes on
// costs no memory for what it says.
type obsoleteBlock struct {
	items [1024]obsolete
	n     int
}

const collectAtLeast = 1024

type obsolete struct {
	at uint64
	by interface{ forget() }
}

func (g *garbage) add(at uint64, by interface{ forget() }) {
	n := len(g.blocks)
	if n == 0 || g.blocks[n-1].n == len(g.blocks[n-1].items) {
		next := g.spare
		if g.spare = nil; next == nil {
			next = &obsoleteBlock{}
		}
		g.blocks = append(g.blocks, next)
		n++
	}
	last := g.blocks[n-1]
	last.items[last.n] = obsolete{at, by}
	last.n++
	g.added++
}

// collect frees what a bounded number of versions made obsolete, and more than were added since
// the last time: an entry may hold thousands of commands, and the queue must not trail behind.
// floor is the lowest index of a View that may still be read.
func (g *garbage) collect(floor uint64) {
	limit := collectAtLeast + g.added
	g.added = 0
	for n := 0; n < limit && len(g.blocks) > 0; n++ {
		first := g.blocks[0]
		if g.head == first.n || first.items[g.head].at > floor {
			return
		}
		first.items[g.head].by.forget()
		first.items[g.head] = obsolete{}
		if g.head++; g.head == len(first.items) {
			first.n, g.head = 0, 0
			g.spare, g.blocks = first, g.blocks[1:]
		}
	}
}
