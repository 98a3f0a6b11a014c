package state

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Current is one item that a key holds now: the newest version, of append keys every item
// since the last delete. What a reader sorts out by stands beside the Entry, so that a walk
// over a large board touches only the entries it shows.
type Current struct {
	Entry  *boardpb.Entry
	Head   uint64 // of its key; see Space.Head
	Space  int32  // the number of its namespace; -1: none
	Author uint32 // the number of who wrote it; see Board.Author

	stored *packed // stands in for Entry during NewestFirstLazily
}

// Load returns Entry, or makes it if the walk left it out.
func (c *Current) Load() *boardpb.Entry {
	if c.Entry == nil {
		c.Entry = c.stored.entry()
	}
	return c.Entry
}

// Peek is Load for a walk that uses one message again and again.
func (c *Current) Peek(e *boardpb.Entry) *boardpb.Entry {
	if c.Entry != nil {
		return c.Entry
	}
	c.stored.readEntry(e)
	return e
}

// HasCites tells whether the item cites anything, without loading it.
func (c *Current) HasCites() bool {
	if c.Entry == nil {
		return c.stored.lists&listsCites != 0
	}
	return len(c.Entry.Cites) > 0
}

// Ref names the item without loading it.
func (c *Current) Ref() Ref {
	if c.Entry == nil {
		return Ref{Kind: RefKey, Key: c.stored.key(), Number: c.stored.Version}
	}
	return Ref{Kind: RefKey, Key: c.Entry.Key, Number: c.Entry.Version}
}

func (c *Current) rev() uint64 {
	if c.Entry == nil {
		return c.stored.Rev
	}
	return c.Entry.Rev
}

// HeadBytes is how many bytes of a key a Current carries.
const HeadBytes = 8

// Head is what a key of the namespace has first behind the literal text that all of its keys
// start with: HeadBytes bytes, those of a shorter key with NULs behind them, which are in no key.
func (s *Space) Head(key string) (head uint64) {
	var first [HeadBytes]byte
	copy(first[:], key[len(s.Pattern.Prefix()):])
	return binary.BigEndian.Uint64(first[:])
}

// Item is an entry of a key of the namespace as a Current that names no author.
func (s *Space) Item(e *boardpb.Entry) Current {
	return Current{Entry: e, Head: s.Head(e.Key), Space: int32(s.Number)}
}

// Newer orders items as NewestFirst gives them: by rev, backwards, and those of one rev by
// key and version, backwards too.
func (c Current) Newer(than Current) int {
	x, y := c.Ref(), than.Ref()
	return -cmp.Or(cmp.Compare(c.rev(), than.rev()), cmp.Compare(x.Key, y.Key), cmp.Compare(x.Number, y.Number))
}

// authors numbers those whose items are current, so that a walk compares numbers. A number
// is given anew when the last item of its name is gone, and means nothing outside a View.
type authors struct {
	byName   map[string]*authored
	byNumber map[uint32]*authored
	last     uint32
	recent   *authored // who was added last: the next item is often theirs too
	index    authorMap // what readers get a copy of; changes when a name comes or goes
}

type authored struct {
	name   string
	number uint32
	items  int
}

func newAuthors() authors {
	return authors{byName: map[string]*authored{}, byNumber: map[uint32]*authored{}}
}

func (a *authors) add(name string) uint32 {
	who := a.recent
	if who == nil || who.items == 0 || who.name != name {
		who = a.byName[name]
	}
	if who == nil {
		for a.last++; a.last == 0 || a.byNumber[a.last] != nil; { // the numbers wrap around
			a.last++
		}
		name = strings.Clone(name) // it is a part of a record
		who = &authored{name: name, number: a.last}
		a.byName[name], a.byNumber[who.number] = who, who
		a.index.Set(name, who.number)
	}
	who.items++
	a.recent = who
	return who.number
}

func (a *authors) forget(number uint32) {
	who := a.byNumber[number]
	if who.items--; who.items == 0 {
		delete(a.byName, who.name)
		delete(a.byNumber, number)
		a.index.Delete(who.name)
	}
}

// followCurrent moves one key's items along with its record. It costs what changed: one
// more item of a long append key does not look at the others, only a delete does.
func (b *board) followCurrent(at uint64, key string, old, k *Key) {
	space := b.space(key)
	if old != nil && k != nil && !old.newest().Deleted {
		extended := k.newest().Appended && max(k.marks.base, k.deleted()) <= old.newest().Version
		if !extended && (space == nil || space.Mode != boardpb.Mode_MODE_APPEND) {
			if old.newest() == k.newest() {
				return // older versions were given up
			}
		} else if added := k.behind(old.newest().Version); !slices.ContainsFunc(added, (*packed).isDeleted) {
			for _, e := range old.droppedIn(k) {
				b.forgetCurrent(at, e) // which ignores one that was not current
			}
			for _, e := range added {
				b.addCurrent(space, key, e)
			}
			return
		}
	}
	for _, e := range currentOf(space, old) {
		b.forgetCurrent(at, e)
	}
	for _, e := range currentOf(space, k) {
		b.addCurrent(space, key, e)
	}
}

// behind are the retained versions above one.
func (k *Key) behind(version uint64) []*packed {
	if n := len(k.versions); n > 1 && k.versions[n-2].Version == version {
		return k.versions[n-1:] // after an append
	}
	return k.versions[FindVersion(k.versions, version+1):]
}

// currentOf is what a record's versions hold now, oldest first.
func currentOf(space *Space, k *Key) []*packed {
	if k == nil {
		return nil
	}
	return k.withoutErased(k.current(space))
}

// Current are the versions that make up what a key of that namespace holds now, oldest
// first: of an append key all since it was last deleted, of another key the newest value that was
// set and the items appended to it. It makes a message of each; Items makes none.
func (k *Key) Current(space *Space) []*boardpb.Entry { return k.Items(space).Messages() }

func (k *Key) current(space *Space) []*packed {
	versions := k.versions
	switch {
	case k.newest().Deleted:
		return nil
	case k.newest().Appended:
		return k.appendedItems()
	case space == nil || space.Mode != boardpb.Mode_MODE_APPEND:
		return versions[len(versions)-1:]
	}
	return versions[FindVersion(versions, k.deleted()+1):]
}

// appendedItems are the items at the end of an owned or leased key, with the value that they follow.
func (k *Key) appendedItems() []*packed {
	if k.HasAppended() {
		return k.versions[FindVersion(k.versions, max(k.marks.base, k.deleted()+1)):]
	}
	// A Key that was cut to a rev or an execution has only its versions to go by.
	i := len(k.versions) - 1
	for i > 0 && k.versions[i].Appended && k.versions[i-1].Version > k.deleted() {
		i--
	}
	return k.versions[i:]
}

func (b *board) addCurrent(space *Space, key string, e *packed) { b.current.add(b.item(space, key, e)) }

// item is an entry as an item that is current from now on.
func (b *board) item(space *Space, key string, e *packed) Current {
	b.meter.spend(1)
	c := Current{stored: e, Space: -1}
	if space != nil {
		c.Head, c.Space = space.Head(key), int32(space.Number)
	}
	c.Author = b.authors.add(e.author())
	return c
}

func (b *board) forgetCurrent(at uint64, e *packed) {
	if author := b.current.remove(at, e, entryTable.on(b).garbage); author > 0 {
		b.authors.forget(author)
	}
}

// Author is the number that this board's items of a principal carry, or 0 if it has none.
func (b *Board) Author(name string) uint32 {
	number, _ := treesOf(b).authors.Get(name)
	return number
}

// Authors is how many principals wrote what the board holds now.
func (b *Board) Authors() int { return treesOf(b).authors.Len() }

// NewestFirst calls each for every item the board's keys hold now, the newest first, until
// it answers false. A board that shows the past has no such order.
func (b *Board) NewestFirst(each func(Current) bool) {
	b.NewestFirstLazily(func(c Current) bool {
		c.Load()
		return each(c)
	})
}

// NewestFirstLazily is NewestFirst for a walk that passes most items: it leaves each Entry to Load.
func (b *Board) NewestFirstLazily(each func(Current) bool) {
	var same []Current // items of one rev, which were not given yet
	flush := func() bool {
		if len(same) > 1 { // of a txn
			slices.SortFunc(same, Current.Newer)
		}
		for _, c := range same {
			if !each(c) {
				return false
			}
		}
		same = same[:0]
		return true
	}
	going := true
	newest(treesOf(b).current, b.at, b.head.rev, func(c Current) bool {
		if len(same) > 0 && same[0].stored.Rev != c.stored.Rev {
			going = flush()
		}
		c.stored = b.withhold(c.stored)
		same = append(same, c)
		return going
	})
	if going {
		flush()
	}
}
