package query

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"raftboard/fsm/state"
	"raftboard/transport/internal/rank"
)

// This file bounds the memory and the disk space of a node's search indexes. An index is only a cache, so the node drops it when
// it is idle or its room is needed, and searches then scan. "Budget" here is the memory budget. A "slot" holds one index, and the
// "journal" is a board's list of changes, from which an index catches up.

const (
	budgetShare      = 3 // the indexes may take a third of the memory budget on top of it
	bytesPerIndex    = 16 << 10
	maxMemberIndexes = 4 // of one board

	// The files of all indexes take at most so many times the live bytes of all boards, plus diskForAny.
	diskPerLiveByte = 3
	diskForAny      = 64 << 20
	maxIndexFiles   = 4096

	indexIdle      = 30 * time.Minute
	largeIndexIdle = 7 * 24 * time.Hour
	indexYields    = time.Minute // after so long without a search, an index gives its memory to one that needs it
	afterFailure   = time.Minute // searches scan for so long after a file has failed
	shrunkShare    = 4           // an index whose board has shrunk to this fraction since its last use is mostly waste
)

// A shortage is why an index was given up. The index's entry in Indexes.slots stays and holds the shortage, so that the next
// search does not build the index again.
type shortage struct {
	way          string // the label that the searches get in the metrics meanwhile
	until        time.Time
	memory, disk int // what did not fit, or 0
}

func (c *Indexes) budget(view *state.View) state.Budget {
	if c.host.Memory > 0 {
		return state.Budget{Bytes: state.SafeBudget(c.host.Memory)}
	}
	return state.BudgetOf(view.Cluster())
}

// freeMemory is how much the indexes may still grow. They may use 1/budgetShare of the budget on top of it, plus the unused part
// of the budget. The part on top comes out of the memory that a node reserves for a second copy of the state. So the indexes must
// give it up while a snapshot is installed or a board is restored. The caller holds mu.
func (c *Indexes) freeMemory(view *state.View) int {
	if c.host.Installing() { // installing a snapshot outdates every index anyway
		return -c.bytes
	}
	budget := c.budget(view)
	whole, used := int(budget.Bytes), int(view.MemoryUsed())
	unused := max(0, whole-used)
	beyondReserve := max(0, used-whole-int(budget.Reserve())) // what the state takes above both the budget and its reserve
	room := whole/budgetShare + unused - beyondReserve
	if replaced := view.Replaced(); replaced != nil { // a restore holds a second copy of a board
		room = min(room, whole-int(replaced.Memory()))
	}
	return room - c.bytes
}

// freeDisk is how much the index files may still grow.
func (c *Indexes) freeDisk(view *state.View) int {
	return min(c.host.Spare(), diskPerLiveByte*int(view.StateBytes())+diskForAny-int(c.diskBytes.Load()))
}

// storage tells one update where to put the segments (the pieces) of its index. The update's goroutine holds the index's lock.
func (c *Indexes) storage(s *indexSlot, newest func() *state.View) rank.Storage {
	const batchShare = 24 // an update gathers documents in at most 1/24 of the budget
	storage := rank.Storage{BatchBytes: min(int(c.budget(newest()).Bytes/batchShare), c.sizes.batch), SmallBytes: c.sizes.smallSegment}
	if c.host.Create == nil {
		return storage
	}
	storage.Create = func(bytes int) (rank.File, error) {
		if bytes > c.freeDisk(newest()) || c.files.Load() >= maxIndexFiles {
			_, onDisk := s.index.words.Bytes()
			c.mu.Lock()
			defer c.mu.Unlock()
			c.lackDisk(s, onDisk+bytes)
			return nil, errors.New("no space is left for the index")
		}
		file, err := c.host.Create()
		if err != nil {
			return nil, err
		}
		c.files.Add(1)
		return &countedFile{File: file, of: c}, nil
	}
	return storage
}

// account notes the size of an index, and gives it up if it does not fit.
func (c *Indexes) account(s *indexSlot, u *update, view *state.View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	memory, disk := u.size()
	memory += s.name.bytes() + u.writer.Bytes() + u.journalBytes(view.Board(s.name.board))
	s.liveBytes = u.all.b.Head().LiveBytes
	if memory > s.bytes && !c.makeRoom(view, memory-s.bytes) {
		c.giveUp(s, shortage{way: scanMemory, until: time.Now().Add(indexIdle), memory: memory}, "it does not fit into its share of the memory")
		return
	}
	c.resize(s, memory)
	s.disk = disk
}

// fail gives an index up after an error.
func (c *Indexes) fail(s *indexSlot, wait time.Duration, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.giveUp(s, shortage{way: scanFailed, until: time.Now().Add(wait)}, why)
}

// Run drops the indexes that are idle or outdated, or whose room is needed. When its context ends, it closes all of them.
func (c *Indexes) Run(ctx context.Context, newest func() *state.View) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		select {
		case <-tick:
			c.tidy(newest)
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	c.closed = true
	for _, s := range c.slots {
		c.drop(s)
	}
	c.mu.Unlock()
	c.closing.Wait()
}

func (c *Indexes) tidy(newest func() *state.View) {
	freeDisk := c.freeDisk(newest())
	c.mu.Lock()
	defer c.mu.Unlock()
	view := newest()
	for _, s := range c.oldestFirst() {
		b := view.Board(s.name.board)
		disk := s.disk // drop and lackDisk set s.disk to 0
		isUseless := b == nil || c.isOutdated(s, b)
		switch {
		// mayFitNow is about an index that was given up earlier. Dropping its slot lets the next search build it again.
		case isUseless, c.freeMemory(view) < 0, c.mayFitNow(s, view, freeDisk):
			c.drop(s)
			freeDisk += disk
		case freeDisk < 0 && disk > 0:
			c.lackDisk(s, disk)
			freeDisk += disk
		case s.ctx.Err() == nil && s.held.TryLock(): // the index is alive, and no search or update has locked it
			c.trimJournal(s, newest().Board(s.name.board))
			s.held.Unlock()
		}
	}
}

// The callers of the following methods hold mu.

// trimJournal keeps an index that nobody searches from holding ever more of the journal.
func (c *Indexes) trimJournal(s *indexSlot, b *state.Board) {
	switch x := &s.index; {
	// There is nothing to trim during an update, without a board, or before the index is built.
	case s.updating.Load() != nil, b == nil, x.origin.journal == nil:
	// The board has a new journal, so it was replaced or loaded anew, and the index is outdated.
	case x.origin.journal != b.Journal().Of:
		c.drop(s)
	default:
		x.trimJournal(b)
		memory, _ := x.size()
		c.resize(s, s.name.bytes()+memory+x.journalBytes(b))
	}
}

func (c *Indexes) isOutdated(s *indexSlot, b *state.Board) bool {
	if s.updating.Load() != nil {
		return false
	}
	idle := indexIdle
	if c.isLarge(b) {
		idle = largeIndexIdle
	}
	return time.Since(s.used) > idle || b.Head().LiveBytes < s.liveBytes/shrunkShare
}

// mayFitNow tells that an index which was given up deserves another try.
func (c *Indexes) mayFitNow(s *indexSlot, view *state.View, freeDisk int) bool {
	switch lack := s.lacks; {
	case lack.way == "": // it was not given up
		return false
	case time.Now().After(lack.until):
		return true
	case lack.memory > 0:
		return c.freeMemory(view) > 2*lack.memory
	default:
		return lack.disk > 0 && freeDisk > 2*lack.disk && c.files.Load() < maxIndexFiles/2
	}
}

// oldestFirst lists the slots by their last search.
func (c *Indexes) oldestFirst() []*indexSlot {
	return slices.SortedFunc(maps.Values(c.slots), func(a, b *indexSlot) int { return a.used.Compare(b.used) })
}

// resize records how much memory an index takes now.
func (c *Indexes) resize(s *indexSlot, bytes int) {
	c.bytes += bytes - s.bytes
	s.bytes = bytes
}

// empty stops the update of an index, and frees it when its last search has ended.
func (c *Indexes) empty(s *indexSlot) {
	s.cancel()
	s.disk = 0
	c.emptying[s] = struct{}{}
	c.closing.Go(func() {
		s.held.Lock()
		s.index.clear()
		s.held.Unlock()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.emptying, s)
	})
}

// drop frees an index and removes its slot, so the next search builds it again.
func (c *Indexes) drop(s *indexSlot) {
	c.empty(s)
	c.resize(s, 0)
	delete(c.slots, s.name)
}

// giveUp frees an index but keeps its slot, so searches scan until the slot is dropped.
func (c *Indexes) giveUp(s *indexSlot, lack shortage, why string) {
	if s.ctx.Err() != nil {
		return
	}
	c.host.Warn("a search index was dropped, so searches scan until the node builds it again", "board", s.name.board, "why", why)
	c.empty(s)
	c.resize(s, s.name.bytes())
	s.lacks = lack
}

func (c *Indexes) lackDisk(s *indexSlot, bytes int) {
	c.giveUp(s, shortage{way: scanDisk, until: time.Now().Add(indexIdle), disk: bytes}, "it does not fit into its share of the disk")
}

func (s *indexSlot) isUnusedFor(d time.Duration) bool {
	return time.Since(s.used) > d && s.lacks.way == "" && s.updating.Load() == nil
}

// makeRoom tells whether the indexes may grow by so much, after dropping unused ones if need be.
func (c *Indexes) makeRoom(view *state.View, bytes int) bool {
	if bytes <= c.freeMemory(view) {
		return true
	}
	for _, s := range c.oldestFirst() {
		if bytes > c.freeMemory(view) && s.isUnusedFor(indexYields) {
			c.drop(s)
		}
	}
	return bytes <= c.freeMemory(view)
}

// makePlace tells whether a board may get another index for a JSON member, and drops an idle one if need be. Without this bound,
// a reader who names ever new members would build an index for each.
func (c *Indexes) makePlace(name slotName) bool {
	if name.member == "" {
		return true
	}
	members := slices.DeleteFunc(c.oldestFirst(), func(s *indexSlot) bool { return s.name.board != name.board || s.name.member == "" })
	if len(members) == maxMemberIndexes && members[0].isUnusedFor(indexIdle) {
		c.drop(members[0])
		return true
	}
	return len(members) < maxMemberIndexes
}
