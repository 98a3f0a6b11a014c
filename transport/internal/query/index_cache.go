package query

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
	"raftboard/internal/fsm/journal"
	wirepb "raftboard/transport/pb"
)

const (
	indexIdle        = 30 * time.Minute
	bytesPerIndex    = 16 << 10
	indexYields      = time.Minute // after so long without a search, an index gives its memory to one that needs it
	maxMemberIndexes = 4           // of one board

	// With a pattern, an index takes a little time for every record of the board, so a search of less than this share of it scans.
	// A search also waits for an update only until that has read this share, or shortUpdateBytes.
	narrowShare      = 16
	shortUpdateBytes = 1 << 20
	bytesPerKey      = 16 // passing a key takes about as long as reading so much text
)

// The ways in which a search is answered, as the metrics name them.
const (
	byIndex       = "index"
	scanNarrow    = "scan_narrow"
	scanBuilding  = "scan_building"
	scanMemory    = "scan_memory"
	scanUnindexed = "scan_unindexed"
)

// Indexes are the search indexes of one node. They live in the memory that the boards could have but do not use.
type Indexes struct {
	Survives func(func() *boardpb.Result) *boardpb.Result // runs an update, and reports its panic

	memory   uint64        // of the node; 0: not known
	building chan struct{} // lets one long update run at a time

	mu       sync.Mutex
	slots    map[slotName]*slot
	bytes    int
	searches map[string]uint64
}

type slotName struct{ board, member string }

// A slot holds one index.
type slot struct {
	name     slotName
	turn     sync.Mutex   // held from taking a View until the index is held at that View
	held     sync.RWMutex // guards index
	index    index
	updating atomic.Bool
	ctx      context.Context // ends when the index is given up
	giveUp   context.CancelFunc

	bytes, outgrew int // guarded by Indexes.mu, like used; outgrew is the size at which it no longer fitted
	used           time.Time
	at             journal.Position // that of the index, also guarded by Indexes.mu
}

// A heldIndex stays at the state that a read shows, until release.
type heldIndex struct {
	*index
	release func()
}

type heldIndexKey struct{}

// NewIndexes takes the memory of the node, or 0.
func NewIndexes(memory uint64) *Indexes {
	return &Indexes{memory: memory, building: make(chan struct{}, 1), slots: map[slotName]*slot{},
		searches: map[string]uint64{byIndex: 0, scanNarrow: 0, scanBuilding: 0, scanMemory: 0, scanUnindexed: 0}}
}

// Usage returns the memory of the indexes, and how many searches were answered in each way.
func (c *Indexes) Usage() (bytes uint64, searches map[string]uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return uint64(c.bytes), maps.Clone(c.searches)
}

// Search calls read with a View that newest has just returned, and a context with which Answer uses the index of that
// View if there is one. An index cannot go back, so a search must not bring a View of its own.
func (c *Indexes) Search(ctx context.Context, newest func() *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest, read func(context.Context, *state.View)) {
	view, way := newest(), scanMemory
	if b := view.Board(request.Board); b == nil || request.AtRev > 0 || request.GetFind().GetSelect() != nil || MayRead(view, actor, request) != nil {
		way = scanUnindexed
	} else if isNarrow(b, actor, request) {
		way = scanNarrow
	} else if s := c.slotFor(view, slotName{request.Board, request.GetFind().GetMember()}); s != nil {
		if view, way = c.hold(ctx, s, newest); way == byIndex {
			held := &heldIndex{&s.index, sync.OnceFunc(s.held.RUnlock)}
			defer held.release()
			ctx = context.WithValue(ctx, heldIndexKey{}, held)
		}
	}
	c.mu.Lock()
	c.searches[way]++
	c.mu.Unlock()
	read(ctx, view)
}

// isNarrow estimates the text that a scan would read, from the sizes of a few values.
func isNarrow(b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest) bool {
	patterns, reader := request.GetView().GetSubscribe(), b.For(actor)
	if text := cmp.Or(request.GetFind().GetPattern(), "**"); text != "**" {
		patterns = []string{text}
	} else if len(patterns) == 0 {
		patterns = readablePatterns(reader, actor)
	}
	if slices.Contains(patterns, "**") {
		return b.Implicit()
	}
	left, keys, size := int(b.Head().LiveBytes/narrowShare), 0, 0
	for _, text := range patterns[:min(len(patterns), view.MaxPatterns)] {
		pattern, why := state.ParsePattern(text)
		if why != "" {
			return true // the read refuses it
		}
		prefix := pattern.Prefix()
		b.Keys(prefix, func(key string, k *state.Key) bool {
			if left -= bytesPerKey; pattern.Match(key) && reader.Scope().Reaches(key) {
				if keys++; keys%16 == 1 {
					size = int(state.EntryBytes(k.Newest()))
				}
				left -= size * k.SinceDelete().Len()
			}
			return left >= 0 && strings.HasPrefix(key, prefix)
		})
	}
	return left >= 0
}

// free is how much the indexes may still grow. The caller holds mu.
func (c *Indexes) free(view *state.View) int {
	budget := state.BudgetOf(view.Cluster()).Bytes
	if c.memory > 0 {
		budget = state.SafeBudget(c.memory)
	}
	return int(budget) - int(view.MemoryUsed()) - c.bytes
}

// oldestFirst lists the slots by their last search. The caller holds mu, as for the next three.
func (c *Indexes) oldestFirst() []*slot {
	return slices.SortedFunc(maps.Values(c.slots), func(a, b *slot) int { return a.used.Compare(b.used) })
}

func (c *Indexes) drop(s *slot) {
	s.giveUp()
	c.bytes -= s.bytes
	delete(c.slots, s.name)
}

// makeRoom tells whether the indexes may grow by so much, after dropping unused ones if need be.
func (c *Indexes) makeRoom(view *state.View, bytes int) bool {
	if bytes > c.free(view) {
		for _, s := range c.oldestFirst() {
			if bytes > c.free(view) && time.Since(s.used) > indexYields && s.outgrew == 0 && !s.updating.Load() {
				c.drop(s)
			}
		}
	}
	return bytes <= c.free(view)
}

// mayIndex keeps a reader who names ever new members from building an index for each.
func (c *Indexes) mayIndex(name slotName) bool {
	members := 0
	for other := range c.slots {
		if other.board == name.board && other.member != "" {
			members++
		}
	}
	return name.member == "" || members < maxMemberIndexes
}

// slotFor returns nil if there is no room for the index.
func (c *Indexes) slotFor(view *state.View, name slotName) *slot {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.slots[name]
	if size := bytesPerIndex + len(name.member); s == nil && c.mayIndex(name) && c.makeRoom(view, size) {
		s = &slot{name: name, bytes: size}
		s.ctx, s.giveUp = context.WithCancel(context.Background())
		c.slots[name], c.bytes = s, c.bytes+size
	}
	if s == nil || s.outgrew > 0 {
		return nil
	}
	s.used = time.Now()
	return s
}

// hold brings an index to the newest View, and locks it for reading if the way is byIndex. A long update goes on
// without its caller.
func (c *Indexes) hold(ctx context.Context, s *slot, newest func() *state.View) (view *state.View, way string) {
	s.turn.Lock()
	defer s.turn.Unlock()
	view = newest()
	b := view.Board(s.name.board)
	if b == nil || s.updating.Load() {
		return view, scanBuilding
	}
	if s.ctx.Err() == nil && (s.index.at != b.Journal() || s.index.origin != originOf(b)) {
		s.updating.Store(true)
		waiting, proceed := context.WithCancel(ctx)
		go c.update(s, b, newest, proceed)
		if <-waiting.Done(); s.updating.Load() {
			return view, scanBuilding
		}
	}
	if s.ctx.Err() != nil {
		return view, scanMemory
	}
	s.held.RLock()
	return view, byIndex
}

// update calls proceed when it is done, or has turned out to be long.
func (c *Indexes) update(s *slot, b *state.Board, newest func() *state.View, proceed func()) {
	defer proceed()
	defer s.updating.Store(false)
	s.held.Lock()
	defer s.held.Unlock()
	everything, _ := state.ParsePattern("**")
	u := update{index: &s.index, all: &records{b: b, pattern: everything}, scan: &scan{ctx: s.ctx, member: s.name.member}}
	holdsTurn := false
	left := max(shortUpdateBytes, int(b.Head().LiveBytes/narrowShare))
	u.scan.eachTurn = func(spent int) {
		if left >= 0 && left < spent {
			proceed()
			select {
			case c.building <- struct{}{}:
				holdsTurn = true
			case <-s.ctx.Done():
			}
		}
		left -= spent
		c.account(s, newest())
	}
	if c.Survives(func() *boardpb.Result { u.run(); return nil }) != nil {
		s.index.bytes = math.MaxInt / 4 // it never fits, so searches scan until its slot is idle
	}
	if holdsTurn {
		<-c.building
	}
	if c.account(s, newest()); s.ctx.Err() != nil {
		s.index = index{}
	}
}

// account notes the size of an index, and gives it up if it does not fit. Its slot stays, so that the next search does not build it again.
func (c *Indexes) account(s *slot, view *state.View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	empty := bytesPerIndex + len(s.name.member)
	size := empty + s.index.bytes + s.index.words.Bytes
	if s.at = s.index.at; size > s.bytes && !c.makeRoom(view, size-s.bytes) {
		s.outgrew, s.at, size = size, journal.Position{}, empty
		s.giveUp()
	}
	s.bytes, c.bytes = size, c.bytes+size-s.bytes
}

// isOutdated tells that the board is gone, or has changed so much since the last search that a new index would cost about
// as much as catching up. That bounds the part of the journal that an index keeps in memory.
func (s *slot) isOutdated(b *state.Board) bool {
	return b == nil || s.at.Of != nil && !s.updating.Load() && (s.at.Of != b.Journal().Of || b.Journal().Bytes-s.at.Bytes > int64(s.bytes/4))
}

// Run drops the indexes that are idle or outdated, or whose memory the boards need, and all of them when its context ends.
func (c *Indexes) Run(ctx context.Context, newest func() *state.View) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		select {
		case <-tick:
		case <-ctx.Done():
		}
		c.mu.Lock()
		view := newest()
		for _, s := range c.oldestFirst() {
			mayFitNow := s.outgrew > 0 && c.free(view) > 2*s.outgrew
			if ctx.Err() != nil || time.Since(s.used) > indexIdle || c.free(view) < 0 || s.isOutdated(view.Board(s.name.board)) || mayFitNow {
				c.drop(s)
			}
		}
		c.mu.Unlock()
	}
}
