package query

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/values"
	"raftboard/transport/internal/rank"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// The ways in which a search is answered, as the metrics name them.
const (
	byIndex       = "index"
	scanNarrow    = "scan_narrow"
	scanBuilding  = "scan_building"
	scanMemory    = "scan_memory"
	scanDisk      = "scan_disk"
	scanFailed    = "scan_failed"
	scanUnindexed = "scan_unindexed"
)

// Host is what the indexes need of their node.
type Host struct {
	Memory     uint64                    // the node's memory in bytes, or 0 if that is not known
	Installing func() bool               // tells whether the node is installing a snapshot
	Create     func() (rank.File, error) // creates a file for an index; if nil, the indexes stay in memory
	Spare      func() int                // the bytes that the index files may still take; if negative, the bytes to free
	Grew       func(bytes int64)         // is told how much the index files have grown or shrunk
	Warn       func(message string, pairs ...any)
}

// indexSizes are in bytes. Only tests change them.
type indexSizes struct {
	largeBoard   int // above this, an index takes long to build
	scannedBoard int // see isTooLargeToScan
	shortUpdate  int // a search waits for an update that reads up to about this much
	round        int // one round of an update reads about this much
	batch        int // the upper bound of rank.Storage.BatchBytes
	smallSegment int // a segment of an index up to this size stays in memory
}

// Indexes are the search indexes of one node. index_room.go bounds their memory and their files.
type Indexes struct {
	Survives func(func() *boardpb.Result) *boardpb.Result // runs an update, and reports its panic

	host             Host
	sizes            indexSizes
	building         chan struct{} // lets one round of a long update run at a time
	closing          sync.WaitGroup
	files, diskBytes atomic.Int64

	mu       sync.Mutex
	slots    map[slotName]*indexSlot
	emptying map[*indexSlot]struct{} // those whose files will be closed when their last search has ended
	bytes    int
	searches map[string]uint64
	closed   bool
}

type slotName struct{ board, member string }

// bytes is the memory that a slot is charged for even while it has no index.
func (n slotName) bytes() int { return bytesPerIndex + len(n.member) }

// An indexSlot holds the index of one board, or of one JSON member of its values. If the index is given up, the slot stays, and
// remembers why.
type indexSlot struct {
	name     slotName
	turn     sync.Mutex   // a search holds this from taking its View until it has locked the index at that View
	held     sync.RWMutex // guards index
	index    index
	updating atomic.Pointer[Build] // nil unless an update is running
	ctx      context.Context       // ends when the index is dropped or given up
	cancel   context.CancelFunc

	// Indexes.mu guards the rest.
	bytes, disk int
	liveBytes   uint64 // of the board at the last update
	used        time.Time
	lacks       shortage // why the index was given up, if it was
}

// A heldIndex is an index that one search has locked for reading. It matches the search's View until release is called.
type heldIndex struct {
	*index
	release func()
	damage  error // set by a search that had to scan instead
}

type heldIndexKey struct{}

// A Build is the running update of an index.
type Build struct {
	Done chan struct{}

	liveBytes uint64 // of the board
	read      atomic.Int64
}

// Unfinished answers a search that cannot wait for the Build any longer.
func (b *Build) Unfinished() *boardpb.Result {
	read := uint64(b.read.Load())
	message := fmt.Sprintf("this node is still building the board's search index: it has read %d of at most %d MiB", read>>20, max(read, b.liveBytes)>>20)
	r := refusal.New(boardpb.Code_CODE_LIMIT_REQUESTS, message, "the node goes on with it; repeat the search in a minute, or allow it more time")
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, 1000
	return r
}

// NewIndexes returns a node's indexes, of which there are none until the first search.
func NewIndexes(host Host) *Indexes {
	return &Indexes{host: host, building: make(chan struct{}, 1), slots: map[slotName]*indexSlot{}, emptying: map[*indexSlot]struct{}{},
		sizes:    indexSizes{largeBoard: 64 << 20, scannedBoard: 1 << 30, shortUpdate: 1 << 20, round: 64 << 20, batch: 16 << 20, smallSegment: 64 << 10},
		searches: map[string]uint64{byIndex: 0, scanNarrow: 0, scanBuilding: 0, scanMemory: 0, scanDisk: 0, scanFailed: 0, scanUnindexed: 0}}
}

// Usage returns the memory of the indexes, and how many searches were answered in each way.
func (c *Indexes) Usage() (bytes uint64, searches map[string]uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return uint64(c.bytes), maps.Clone(c.searches)
}

// DiskBytes is the size of the index files.
func (c *Indexes) DiskBytes() uint64 { return uint64(c.diskBytes.Load()) }

func (c *Indexes) isLarge(b *state.Board) bool {
	return b.Head().LiveBytes > uint64(c.sizes.largeBoard)
}

// isTooLargeToScan tells whether a scan would outlast a usual timeout. That can also hold for a board below scannedBoard: if it
// exceeds the memory budget, it may not fit into the page cache, and a scan then waits for the disk.
func (c *Indexes) isTooLargeToScan(b *state.Board) bool {
	return c.isLarge(b) && b.Head().LiveBytes > min(uint64(c.sizes.scannedBoard), state.BudgetOf(b.Cluster()).Bytes)
}

// Search calls read with a View from newest, and with a context that lets Answer use the board's index, if that is ready. Search
// takes the View itself, because an index cannot go back to an older one.
//
// If the index is not ready and the board is too large to scan, Search returns the running Build instead. The caller waits for
// that, and tries again.
func (c *Indexes) Search(ctx context.Context, newest func() *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest,
	read func(context.Context, *state.View)) *Build {
	view := newest()
	s, way, waits := c.choose(view, actor, request)
	if s != nil {
		var build *Build
		if view, way, build = c.hold(ctx, s, newest); build != nil && waits {
			return build
		}
	}
	held := new(heldIndex)
	if way == byIndex {
		held.index, held.release = &s.index, sync.OnceFunc(s.held.RUnlock)
		defer held.release()
		ctx = context.WithValue(ctx, heldIndexKey{}, held)
	}
	read(ctx, view)
	if held.damage != nil {
		way = scanFailed
		c.fail(s, afterFailure, held.damage.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.searches[way]++
	return nil
}

// choose returns the slot for a search, and whether the search should wait for a build rather than scan. If the slot is nil, way
// is the reason for the scan.
func (c *Indexes) choose(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) (s *indexSlot, way string, waits bool) {
	b, name := view.Board(request.Board), slotName{request.Board, request.GetFind().GetMember()}
	needsScan := request.AtRev > 0 || request.GetFind().GetSelect() != nil
	if b == nil || needsScan || MayRead(view, actor, request) != nil {
		return nil, scanUnindexed, false
	}
	// A narrow search covers only a small part of the board. It uses an index only if one exists and is quicker than the scan.
	isNarrow := readsAtMost(int(b.Head().LiveBytes/narrowShare), b, actor, request)
	if isNarrow && !c.beatsScan(name, b, actor, request) {
		return nil, scanNarrow, false
	}
	s = c.slotFor(view, name)
	waits = c.isTooLargeToScan(b) && !isNarrow
	return s, scanMemory, waits // scanMemory counts only if s is nil, for lack of room
}

// slotFor returns nil if there is no room for the index.
func (c *Indexes) slotFor(view *state.View, name slotName) *indexSlot {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.slots[name]
	if s == nil {
		if c.closed || !c.makePlace(name) || !c.makeRoom(view, name.bytes()) {
			return nil
		}
		s = &indexSlot{name: name}
		s.ctx, s.cancel = context.WithCancel(context.Background())
		c.slots[name] = s
		c.resize(s, name.bytes())
	}
	s.used = time.Now()
	return s
}

// hold brings an index up to the newest View, and locks it for reading if the way is byIndex. If the update turns out to be
// long, hold returns its Build, and the update goes on in the background.
func (c *Indexes) hold(ctx context.Context, s *indexSlot, newest func() *state.View) (view *state.View, way string, build *Build) {
	s.turn.Lock()
	defer s.turn.Unlock()
	build = s.updating.Load() // before the View is taken, or the index could be ahead of it
	view = newest()
	b := view.Board(s.name.board)
	if b == nil {
		return view, scanUnindexed, nil
	}
	if build == nil && s.ctx.Err() == nil {
		if s.holdAt(b) {
			return view, byIndex, nil
		}
		build = &Build{Done: make(chan struct{}), liveBytes: b.Head().LiveBytes}
		s.updating.Store(build)
		waiting, proceed := context.WithCancel(ctx)
		go c.update(s, b, newest, proceed)
		// Wait until the update has ended or has turned out to be long. If it has ended, the index can serve this search.
		<-waiting.Done()
		if s.updating.Load() == nil && s.holdAt(b) {
			return view, byIndex, nil
		}
	}
	if s.ctx.Err() == nil {
		return view, scanBuilding, build
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return view, cmp.Or(s.lacks.way, scanMemory), nil
}

// holdAt locks the index for reading if it shows this state of its board.
func (s *indexSlot) holdAt(b *state.Board) bool {
	s.held.RLock()
	if s.ctx.Err() == nil && s.index.shows(b) {
		return true
	}
	s.held.RUnlock()
	return false
}

// update brings an index up to date, in as many rounds as that takes. It calls proceed to release the waiting search when the
// update is done, or as soon as it has turned out to be long.
func (c *Indexes) update(s *indexSlot, b *state.Board, newest func() *state.View, proceed func()) {
	defer proceed()
	defer close(s.updating.Load().Done)
	defer s.updating.Store(nil)
	s.held.Lock()
	defer s.held.Unlock()
	var turn largeTurn
	defer turn.release()
	// left is how many more bytes the update may read before it counts as long. A long update takes turns with other long ones.
	left := min(max(c.sizes.shortUpdate, int(s.updating.Load().liveBytes/narrowShare)), 4*c.sizes.shortUpdate)
	pace := func(spent int) {
		left -= spent
		if left < 0 {
			proceed()
			turn.takeIn(s.ctx, c.building)
		}
	}
	for b != nil && s.ctx.Err() == nil {
		c.round(s, b, newest, pace)
		if s.index.shows(b) {
			return
		}
		turn.release()
		pace(0) // a long update now waits for its next turn
		b = newest().Board(s.name.board)
	}
	s.index.clear() // the board is gone, or the index was dropped or given up
}

// round runs one round of an update. It gives the index up if anything goes wrong.
func (c *Indexes) round(s *indexSlot, b *state.Board, newest func() *state.View, pace func(spent int)) {
	everything, _ := state.ParsePattern("**")
	u := &update{index: &s.index, all: &records{b: b, pattern: everything}, scan: &scan{ctx: s.ctx, member: s.name.member}, roundBytes: c.sizes.round}
	progress := &s.updating.Load().read
	before := progress.Load()
	u.scan.eachTurn = func(spent int) {
		progress.Store(before + int64(u.read))
		c.account(s, u, newest())
		pace(spent)
	}
	panicked := c.Survives(func() *boardpb.Result {
		defer values.Recover(&u.err)
		u.run(c.storage(s, newest))
		return nil
	})
	switch {
	case panicked != nil:
		c.fail(s, indexIdle, panicked.Message)
	case u.err != nil:
		c.fail(s, afterFailure, u.err.Error())
	default:
		c.account(s, u, newest())
	}
}
