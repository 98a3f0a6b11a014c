package state

// A recount derives a board's indexes from its records (see load_recount.go). For each large sorted index, called an order, it
// collects the elements, sorts them, and builds the order from its beginning to its end. Sorting and building need nothing else
// of the board, so they can run on another core.

// asideFrom is how many records are worth a goroutine.
const asideFrom = 4096

// aside starts work in another goroutine, and returns a function that waits for its end. The work may share only stored records
// with its caller. aside calls work directly if the number of records is small. It also does so within a long operation (m.until
// != 0; see job.go), because such an operation must pause between steps, and only its own coroutine can be suspended.
func (m *meter) aside(records int, work func(*meter)) (wait func()) {
	if records < asideFrom || m.until != 0 {
		work(m)
		return func() {}
	}
	own, ended := new(meter), make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		work(own)
	}()
	return func() {
		if p := <-ended; p != nil {
			panic(p) // raised again in this goroutine, where a caller may recover and refuse the input
		}
		m.spent += own.spent
	}
}

// currentItems collects what the keys of a board hold now. An item here is a current version of a key, not an item of a queue.
type currentItems struct {
	keys  []keyItems
	count int
}

type keyItems struct {
	items []*packed
	head  uint64 // a few bytes of the key; see Space.Head
	space int32  // the number of the key's namespace, or -1
}

func (c *currentItems) add(space *Space, key string, items []*packed) {
	k := keyItems{items: items, space: -1}
	if space != nil {
		k.head, k.space = space.Head(key), int32(space.Number)
	}
	c.keys = append(c.keys, k)
	c.count += len(items)
}

// order returns the items by rev, and their authors.
func (c *currentItems) order(m *meter) (order, authors) {
	type item struct {
		stored      *packed
		key, author uint32 // the key's index in c.keys, and the author's number in who
	}
	all := make([]atRev[item], 0, c.count)
	who := newAuthors()
	for i, k := range c.keys {
		for _, e := range k.items {
			m.spend(1)
			all = append(all, atRev[item]{e.Rev, item{e, uint32(i), who.add(e.author())}})
		}
	}
	var o order
	for _, next := range byRev(all, m) {
		m.spend(1)
		k := &c.keys[next.value.key]
		o.blockFor(next.rev).fill(next.value.stored, next.rev, k.head, k.space, next.value.author)
	}
	return o, who
}

// replacedList collects versions and states that gave way to newer ones. It grows by pieces, so that nothing is copied.
type replacedList struct {
	pieces []*[replacedPiece]replaced
	count  int
}

const replacedPiece = 128

func (l *replacedList) add(r replaced) {
	if l.count%replacedPiece == 0 {
		l.pieces = append(l.pieces, new([replacedPiece]replaced))
	}
	*l.at(l.count) = r
	l.count++
}

func (l *replacedList) at(i int) *replaced { return &l.pieces[i/replacedPiece][i%replacedPiece] }

func (l *replacedList) order(m *meter) (sorted replacedOrder) {
	places := make([]atRev[int], l.count)
	for i := range places {
		m.spendLittle(i)
		places[i] = atRev[int]{l.at(i).by, i}
	}
	for _, place := range byRev(places, m) {
		m.spend(1)
		sorted.Set(*l.at(place.value)) // places is sorted only by rev; Set finds the place within a rev
	}
	return sorted
}

// atRev keeps a rev beside its value, because reading the revs from a million records would cost more than sorting them.
type atRev[V any] struct {
	rev   uint64
	value V
}

// byRev sorts values by their revs, with a stable radix sort. It overwrites the slice.
func byRev[V any](all []atRev[V], m *meter) []atRev[V] {
	const bits = 11     // how many bits of a rev each pass sorts by
	differ := uint64(0) // the bits that are not the same in all revs
	for i := range all {
		m.spendLittle(i)
		differ |= all[i].rev ^ all[0].rev
	}
	sorted := make([]atRev[V], len(all))
	for shift := 0; differ>>shift > 0; shift += bits {
		// next first counts the values that have each pattern of bits. The counts then become the places where those values go.
		var next [1 << bits]int
		for i := range all {
			m.spendLittle(i)
			next[all[i].rev>>shift%(1<<bits)]++
		}
		before := 0
		for i, n := range &next {
			next[i] = before
			before += n
		}
		for i := range all {
			m.spendLittle(i)
			at := &next[all[i].rev>>shift%(1<<bits)]
			sorted[*at] = all[i]
			*at++
		}
		all, sorted = sorted, all
	}
	return all
}
