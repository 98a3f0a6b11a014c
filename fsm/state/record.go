package state

import (
	"sync/atomic"

	"raftboard/fsm/journal"
	"raftboard/fsm/ordered"
)

// Record is one thing over time: values, newest first, each stamped with the log index at which it
// was put. The apply goroutine alone adds; readers take the newest value at or below the index of
// their View, without a lock.
type Record[V any] struct {
	head atomic.Pointer[version[V]]
}

type version[V any] struct {
	stamp uint64 // the log index, with goneFlag if the record ended there
	older atomic.Pointer[version[V]]
	value V
}

const goneFlag = 1 << 63

func (v *version[V]) at() uint64 { return v.stamp &^ goneFlag }
func (v *version[V]) gone() bool { return v.stamp&goneFlag != 0 }

// at returns the value a View of that index shows.
func (r *Record[V]) at(index uint64) (V, bool) {
	for v := r.head.Load(); v != nil; v = v.older.Load() {
		if v.at() <= index {
			return v.value, !v.gone()
		}
	}
	var none V
	return none, false
}

func (r *Record[V]) newest() V { return r.head.Load().value }

// live and value are for a record that may never have had a value, or have lost it.
func (r *Record[V]) live() bool { v := r.head.Load(); return v != nil && !v.gone() }

func (r *Record[V]) value() (value V) {
	if v := r.head.Load(); v != nil {
		value = v.value
	}
	return value
}

// push adds a version. One of the same entry was never shown, and is left out.
func (r *Record[V]) push(v *version[V]) {
	old := r.head.Load()
	if old != nil && old.at() == v.at() {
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
	*tableHost
	records   map[string]*summed[V]
	part      func(*keyRecords) *Record[V] // of this table, if its host has keys
	index     ordered.Tree[*Record[V]]
	published Index[V] // empty after a change of the index
	last      struct { // what was asked for last, or put: a command asks for it many times
		key    string
		record *summed[V] // nil: there is none
	}
}

// summed is a record with the digest of its newest value.
type summed[V any] struct {
	Record[V]
	sum Sum
}

// tableHost is what a table uses of its state and its board. Those without a journal share one, which keeps an empty board small.
type tableHost struct {
	garbage *garbage
	meter   *meter
	journal *journal.Journal
	name    journal.Table
	keys    *keyDirectory // takes the place of records for entries and leases, which hold their own digests
}

// find is the record of a key in a table without a directory, or nil.
func (t *Table[V]) find(key string) *summed[V] {
	if t.last.key != key {
		t.meter.spend(1)
		t.last.key, t.last.record = key, t.records[key]
	}
	return t.last.record
}

// record is that of a key, or nil.
func (t *Table[V]) record(key string) *Record[V] {
	if t.keys != nil {
		if all := t.keys.find(key); all != nil && t.part(all).live() {
			return t.part(all)
		}
	} else if r := t.find(key); r != nil {
		return &r.Record
	}
	return nil
}

func (t *Table[V]) get(key string) (V, bool) {
	if r := t.record(key); r != nil {
		return r.newest(), true
	}
	var none V
	return none, false
}

// unshown is the version that a record got at this log index, or nil. No reader looks at more than its
// stamp, so its value may still be changed.
func (t *Table[V]) unshown(at uint64, key string) *version[V] {
	if r := t.record(key); r != nil && r.head.Load().stamp == at {
		return r.head.Load()
	}
	return nil
}

// put gives a record a value, and returns the digest of the one before.
func (t *Table[V]) put(at uint64, key string, value V, sum Sum) (was Sum) {
	if v := t.unshown(at, key); v != nil {
		v.value = value
	} else {
		t.link(key, &version[V]{stamp: at, value: value})
	}
	r := t.find(key)
	was, r.sum = r.sum, sum
	return was
}

// link adds a version that the caller has allocated, together with its value. It leaves the digest as it is.
func (t *Table[V]) link(key string, v *version[V]) {
	t.journal.Note(t.name, key)
	r := t.record(key)
	if r == nil {
		if t.keys != nil {
			all := t.keys.findOrAdd(key)
			key, r = all.key, t.part(all)
		} else {
			t.last.record = new(summed[V])
			if t.records == nil { // most tables of a board stay empty
				t.records = map[string]*summed[V]{}
			}
			t.records[key], r = t.last.record, &t.last.record.Record
		}
		t.index.Add(key, r)
		t.published = Index[V]{}
	}
	t.push(r, v)
}

func (t *Table[V]) push(r *Record[V], v *version[V]) {
	if r.push(v); v.older.Load() != nil {
		t.garbage.add(v.at(), v)
	}
}

// drop ends a record, and returns the digest it had. Views that still hold it in their index go on
// showing it.
func (t *Table[V]) drop(at uint64, key string) (was Sum) {
	r := t.record(key)
	if r == nil {
		return Sum{}
	}
	t.journal.Note(t.name, key)
	if end := (&version[V]{stamp: at | goneFlag}); t.keys != nil {
		t.push(r, end) // the key's other record may keep this one reachable
		t.keys.dropIfEmpty(key)
	} else {
		r.push(end)
		was, t.last.record = t.last.record.sum, nil
		delete(t.records, key)
	}
	t.index.Remove(key)
	t.published = Index[V]{}
	return was
}

// scan calls each for the records in order, until it answers false.
func (t *Table[V]) scan(each func(key string, r *Record[V]) bool) {
	t.index.Scan(func(key string, r *Record[V]) bool {
		t.meter.spend(1)
		return each(key, r)
	})
}

func (t *Table[V]) len() int { return t.index.Len() }

// publish returns the index as readers may hold it for any time.
func (t *Table[V]) publish() Index[V] {
	if t.published.tree == nil && t.index.Len() > 0 { // most tables of most boards are empty
		t.published.tree = new(t.index.Copy())
	}
	return t.published
}

// Index is the ordered index of a Table as it was when a View was published.
type Index[V any] struct {
	tree *ordered.Tree[*Record[V]]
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
// floor is the lowest index of a View that may still be read. It tells whether there may be more.
func (g *garbage) collect(floor uint64) (more bool) {
	limit := collectAtLeast + g.added
	g.added = 0
	for n := 0; n < limit && len(g.blocks) > 0; n++ {
		first := g.blocks[0]
		if g.head == first.n || first.items[g.head].at > floor {
			return false
		}
		first.items[g.head].by.forget()
		first.items[g.head] = obsolete{}
		if g.head++; g.head == len(first.items) {
			first.n, g.head = 0, 0
			g.blocks[0] = nil // or the array would keep it
			g.spare, g.blocks = first, g.blocks[1:]
		}
	}
	return len(g.blocks) > 0
}
