package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/scratch"
	"raftboard/internal/testing/planted"
	"raftboard/node/internal/raftlog"
)

// Peers is what one node asks of another.
type Peers interface {
	// Fence asks the leader for an index that covers every acknowledged write.
	Fence(ctx context.Context, nodeID string) (index uint64, err error)
	// Digest asks a node for its digest of the state after an entry.
	Digest(ctx context.Context, nodeID string, index uint64) (sum [16]byte, known bool, err error)
	// Orphan asks a node, which may be the caller, whether it has lost the leader: it has no connection from
	// it and is refused one, or AwaitSilence says so. The zero Orphan means no.
	Orphan(ctx context.Context, nodeID, leader string) (Orphan, error)
}

// Config describes one node. Zero durations and numbers mean the defaults.
type Config struct {
	ID, Name               string
	ClusterID, ClusterName string
	Version                string // of the binary
	GRPCAddr, RaftAddr     string
	Logger                 hclog.Logger
	Timing                 Timing
	SnapshotThreshold      uint64 // entries since the last snapshot, at least; default 8,192 (see snapshotLoop)
	TrailingLogs           uint64 // entries kept behind a snapshot; default 10,240 (RAFT P15)
	SnapshotInterval       time.Duration
	// StoreTimeout ends the process when one call of a store lasts longer; default 20 s, below
	// zero never. MinFree is what must be free on the volume, in bytes beside a snapshot's, for
	// this node to take writes; default 64 MiB.
	StoreTimeout time.Duration
	MinFree      uint64
	Founders     []*boardpb.Node // the members of the cluster's intent, if this node has one
	Peers        Peers
	Clock        Clock
	// MaxLevel is the highest feature level that this node lets the cluster rise to; default, and at
	// most, fsm.MaxLevel.
	MaxLevel uint32
	// PeerLevel asks another member for its MaxLevel before the level rises. If it is nil, the leader
	// trusts the record of every member that answers its heartbeats.
	PeerLevel func(ctx context.Context, nodeID string) (uint32, error)
	// MemoryOf asks a member, this one too, how many bytes of memory it may use; 0 is not known. The default
	// memory budget follows the smallest answer. If it is nil, this node records none when it leads.
	MemoryOf func(ctx context.Context, nodeID string) (uint64, error)
	// CapacityOf takes the place of MemoryOf. Its answer has the member's MemoryBytes, and the VolumeBytes and
	// VolumeCopies of its Node.Volume. Without it the cluster has no disk budget.
	CapacityOf func(ctx context.Context, nodeID string) (*boardpb.Node, error)
	// PeerReady asks another member whether it is ready, before it is offered the leadership. If it is
	// nil, every member counts as ready, and a leader that is short of space hands over only once.
	PeerReady func(ctx context.Context, nodeID string) bool
	// Trace is told what this node applies and Served which claims that waited are over (see
	// fsm.Options), on the goroutine that applies; Roles is told what it becomes, on a goroutine
	// of its own. Nil is off and costs nothing. None may block.
	Trace  func(fsm.TraceRecord)
	Served func([]state.Served)
	Roles  func(RoleChange)
	// Applied is told how long the state machine took for entries that raft gave it together, and
	// their answers, Stored how long a write to the log took: for metrics. Nil is off; they may not
	// block.
	Applied func(took time.Duration, answers []any)
	Stored  func(took time.Duration)
	// Progress is told how many percent of a snapshot this node has read, and what for, also while
	// Open runs. Several goroutines may call it. It must not block.
	Progress func(doing string, percent int)
	// ScrubSteps run in order at the end of each scrub, one scrub at a time. They are given here so that no scrub misses one.
	// A step whose owner is made after Open must wait for that owner.
	ScrubSteps []ScrubStep
	// Die is told of what this node cannot go on from. It ends the process, or at least the
	// goroutine that calls it. It must not wait for Close.
	Die func(error)
}

const (
	defaultSnapshotThreshold = 8192
	defaultTrailingLogs      = 10240
	minTrailingLogs          = 10000
	defaultSnapshotInterval  = 10 * time.Second
	maxAppendEntries         = 8 // × maxBatchBytes is 4 MiB: no heartbeat is answered meanwhile (RAFT P1)
	drainTimeout             = 3 * time.Second
)

// Node is one member of the cluster, from Open to Close.
type Node struct {
	// Scratch is the size of the search indexes' files. They are unlinked, so no walk of the directory counts them.
	Scratch atomic.Int64

	cfg       Config
	given     Timing // cfg.Timing before the defaults were chosen
	log       hclog.Logger
	raft      *raft.Raft
	fsm       *fsm.FSM
	restores  *watchedFSM
	stores    Stores // as raft sees them, without its cache
	cuts      *guardedLog
	snapshots *guardedSnapshots
	cachedLog raft.LogStore // raft's cache above cuts
	raftEnded chan struct{} // closed when raft has stopped, and answers no future any more
	marker    commitMarker
	history   historyGuard
	sentinel  *sentinel
	transport *guardedTransport
	clock     *boardClock
	began     time.Duration

	queue    *queue
	encoded  scratch.Pool // for the commands in the queue
	proposer *proposer
	fence    *rounds // of the leader
	asks     *rounds // of a follower, at its leader
	changes  changes
	writes   atomic.Uint64 // commands of clients so far
	suspects chan uint64
	lost     chan string // the leader, when its last connection ended
	roles    *roles
	transfer transferWatch
	space    space
	scrubber scrubber
	caught   atomic.Bool           // this node has been where the leader was after it heard of it
	opened   atomic.Bool           // raft is there
	doubt    atomic.Pointer[error] // set while no majority of voters agrees on a digest

	skipped    []string // snapshots that could not be read at the start
	startIndex uint64   // of the one that could

	snapshotLock chan struct{} // see lockSnapshots

	levelLock chan struct{} // see lockLevel
	levelRose chan struct{} // wakes followCapacity

	failure atomic.Pointer[error]
	closing atomic.Bool
	ctx     context.Context // ends with stop
	stop    <-chan struct{}
	end     context.CancelFunc
	loops   sync.WaitGroup // the node's own goroutines
	futures inflight       // goroutines that wait for raft

	seen struct {
		mu        sync.Mutex
		id        string
		term      uint64
		ready     bool // this node leads, and its leadership is open
		changed   chan struct{}
		asking    context.Context // of the questions to the leader; it ends when changed is closed
		endAsking context.CancelFunc
	}
}

// Open starts a node on a transport and stores. They are wrapped in the guards of this
// package and belong to the node from now on, also when Open fails.
func Open(cfg Config, tr Transport, s Stores) (_ *Node, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, tr.Close(), s.close())
		}
	}()
	if cfg.ID == "" || cfg.Name == "" || cfg.Die == nil {
		return nil, errors.New("node: an id, a name and Die are needed")
	}
	if raft.ServerAddress(cfg.ID) != tr.LocalAddr() {
		return nil, fmt.Errorf("node: the transport's address is %q; it must be the node's id %q (RAFT P27)", tr.LocalAddr(), cfg.ID)
	}
	given := cfg.Timing
	cfg = cfg.withDefaults()
	n := &Node{cfg: cfg, given: given, log: cfg.Logger, clock: newBoardClock(cfg.Clock), queue: newQueue(),
		suspects: make(chan uint64, 1), lost: make(chan string, 1), levelLock: make(chan struct{}, 1), levelRose: make(chan struct{}, 1),
		snapshotLock: make(chan struct{}, 1)}
	n.began = n.clock.source.Mono()
	n.cfg.ScrubSteps = append([]ScrubStep{n.scrubValues}, cfg.ScrubSteps...)
	n.ctx, n.end = context.WithCancel(context.Background())
	n.stop = n.ctx.Done()
	n.seen.changed = make(chan struct{})
	n.seen.asking, n.seen.endAsking = context.WithCancel(n.ctx)
	n.proposer = &proposer{n: n}
	n.transport = guardTransport(tr, n.clock.source.Mono)
	n.transport.log = n.log
	n.transport.raftLog, n.transport.offerWait = raftlog.New(n.log.Named("raft"), n.nameOf), n.offerWait
	n.transport.askAgain, n.transport.fill = n.awaitNextPreVote, n.fillAppend
	n.fence, n.asks = newRounds(n, n.fenceRound), newRounds(n, n.askLeader)
	n.fsm = fsm.New(fsm.Options{Trace: cfg.Trace, Served: cfg.Served, Fatal: n.fail, Values: n.watchValues(s),
		Unheard:  func() bool { return n.restores.replaying || n.proposer.awaited.Load() == 0 },
		Diverged: func(index uint64, _, _ [16]byte) { n.suspect(index) }})
	n.restores, n.transfer.n = &watchedFSM{FSM: n.fsm, n: n, took: -1}, n
	n.marker.n, n.history.n = n, n
	n.transport.intercept = func(rpc *raft.RPC) bool { return n.history.intercept(rpc) || n.skipOlderSnapshot(rpc) }
	n.transport.rewrite = n.matchSnapshotEnd
	n.marker.load(s.Mark)
	n.raftEnded = make(chan struct{})
	if err := n.prepare(s); err != nil {
		n.end()
		return nil, err
	}
	if err := n.startRaft(); err != nil {
		n.end()
		return nil, err
	}
	n.roles = watchRoles(n.raft, cfg.Roles)
	n.transport.position = func() (term, lastLog uint64) { return n.raft.CurrentTerm(), n.raft.LastIndex() }
	n.loops.Go(n.transport.receive)
	n.loops.Go(n.proposer.run)
	n.loops.Go(n.leadLoop)
	n.loops.Go(n.housekeep)
	n.loops.Go(n.runSchedules)
	n.loops.Go(n.followCapacity)
	n.loops.Go(n.settleLoop)
	n.loops.Go(n.succeedLoop)
	n.loops.Go(n.campaignLoop)
	n.loops.Go(n.heartbeatLoop)
	n.loops.Go(n.pingLoop)
	n.loops.Go(n.catchUpLoop)
	n.loops.Go(n.snapshotLoop)
	n.loops.Go(n.reclaimLoop)
	n.loops.Go(n.scrubLoop)
	n.loops.Go(n.trimValuesLoop)
	n.loops.Go(n.marker.syncLoop)
	n.loops.Go(n.fence.run)
	n.loops.Go(n.asks.run)
	return n, nil
}

// startRaft lets raft read what is stored. It panics over a log entry that it cannot read, and
// whoever opens the node is who waits here: a store that fails now is an error of Open, and
// nobody is told to die.
func (n *Node) startRaft() (err error) {
	defer func() {
		failed := n.failure.Load()
		if failed == nil {
			return // a panic of another kind goes on
		}
		if p := recover(); p == nil && n.raft != nil {
			err = errors.Join(err, n.raft.Shutdown().Error())
		}
		err = errors.Join(*failed, err)
	}()
	config := raftConfig(n.cfg)
	config.Logger = n.transport.raftLog
	n.cachedLog = raftLog(n.stores.Log)
	n.restores.noteStoredTerm(n.stores.Stable)
	if err := n.cuts.scan.expect(n.cuts.inner, n.startIndex); err != nil {
		return storeError(n.stores.Where, err)
	}
	n.raft, err = raft.NewRaft(config, n.restores, n.paced(n.cachedLog), n.stores.Stable, n.stores.Snapshots, n.transport)
	if err != nil {
		return storeError(n.stores.Where, fmt.Errorf("start raft: %w", err))
	}
	n.opened.Store(true)
	return nil
}

func (s Stores) close() error {
	if s.Close == nil {
		return nil
	}
	return s.Close()
}

// prepare wraps the stores and checks what is in them before raft looks at it.
func (n *Node) prepare(s Stores) error {
	s = withFaults(s)
	s.Snapshots = sealedSnapshots{s.Snapshots}
	n.sentinel = &sentinel{where: s.Where, die: n.fail, stored: n.cfg.Stored}
	n.sentinel.stall = &stallWatch{bound: n.cfg.StoreTimeout, mono: n.clock.source.Mono, stuck: n.sentinel.hung}
	snapshots := &guardedSnapshots{SnapshotStore: s.Snapshots, s: n.sentinel, sends: &sendWatch{n: n}}
	verify := verifier(s.Snapshots, func(r io.Reader) error {
		_, err := fsm.VerifySnapshot(watchedReader{r, &progress{n: n, doing: "checking a snapshot"}})
		return err
	})
	n.cuts = &guardedLog{inner: s.Log, s: n.sentinel, snaps: s.Snapshots, verify: verify, warn: n.log.Warn, opened: n.opened.Load}
	n.stores = Stores{
		Log:       n.cuts,
		Stable:    &guardedStable{inner: s.Stable, s: n.sentinel, opened: n.opened.Load},
		Snapshots: snapshots,
		Close:     s.Close, Free: s.Free, Where: s.Where, Values: s.Values, Scrub: s.Scrub, raftDir: s.raftDir, onDisk: s.onDisk,
	}
	if planted.Bug("M24") { // the bug: a vote is two records
		n.stores.Stable = s.Stable
	}
	snap, unreadable, err := checkSnapshots(s, n.space.notingDamage(n.restoreFrom(snapshots)), n.cfg.ID, n.log.Warn)
	if err != nil {
		return err
	}
	n.snapshots, snapshots.unreadable, snapshots.restored = snapshots, unreadable, snap
	n.loadScrubRecord(s)
	if free, _, known := n.Space(); known && free < reserveBytes { // only now is it known which snapshot the node needs
		n.relieveFullVolume()
	}
	if n.skipped = skippedSnapshots(s.Where, snap, unreadable); snap != nil {
		n.startIndex = snap.Index
	}
	cleared, err := clearDivergentLog(s.Log, snap)
	if err != nil {
		return storeError(s.Where, err)
	}
	if cleared {
		n.log.Warn("the log disagreed with the newest snapshot and was emptied: nothing of it ever committed (hashicorp/raft#697)",
			"snapshot", snap.Index)
	}
	if snap != nil { // the process may have ended in the middle of an install
		if err := dropReplacedLog(s.Log, snap.Index); err != nil {
			return storeError(s.Where, err)
		}
	}
	return followsOn(s, snap, n.cfg.ID)
}

// raftLog puts raft's cache above the guard (RAFT P18).
func raftLog(guarded raft.LogStore) raft.LogStore {
	cache, err := raft.NewLogCache(logCacheSize, guarded)
	if err != nil {
		return guarded // only for a size below one
	}
	return cache
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	pick := func(v, def time.Duration) time.Duration {
		if v == 0 {
			return def
		}
		return v
	}
	c.Timing = c.Timing.withDefaults()
	c.SnapshotInterval = pick(c.SnapshotInterval, defaultSnapshotInterval)
	c.StoreTimeout = pick(c.StoreTimeout, defaultStoreTimeout)
	if c.MaxLevel == 0 || c.MaxLevel > fsm.MaxLevel {
		c.MaxLevel = fsm.MaxLevel
	}
	if c.MinFree == 0 {
		c.MinFree = defaultMinFree
	}
	if c.SnapshotThreshold == 0 {
		c.SnapshotThreshold = defaultSnapshotThreshold
	}
	if c.TrailingLogs == 0 {
		c.TrailingLogs = defaultTrailingLogs
	}
	return c
}

// raftConfig is every setting of the library in one place.
func raftConfig(c Config) *raft.Config {
	rc := raft.DefaultConfig()
	rc.ProtocolVersion = raft.ProtocolVersionMax // 3 (RAFT P32)
	rc.LocalID = raft.ServerID(c.ID)
	rc.Logger = c.Logger.Named("raft") // never the process-wide one (RAFT P37)
	rc.HeartbeatTimeout, rc.ElectionTimeout = c.Timing.Heartbeat, c.Timing.Election
	rc.LeaderLeaseTimeout, rc.CommitTimeout = c.Timing.Lease, c.Timing.Commit
	rc.MaxAppendEntries = maxAppendEntries
	rc.BatchApplyCh = false // an entry in that queue could outlive its timeout (RAFT P10)
	rc.ShutdownOnRemove = true
	rc.PreVoteDisabled = false // RAFT P23
	rc.TrailingLogs = c.TrailingLogs
	rc.SnapshotThreshold = math.MaxUint64 // raft counts entries only: snapshotLoop decides
	rc.NoSnapshotRestoreOnStart = true    // prepare did: see checkSnapshots
	rc.NoLegacyTelemetry = true
	rc.NotifyCh = nil // blocks raft when unread (RAFT P8)
	return rc
}

// fail stops the node for good. The first reason counts; Die may not return.
func (n *Node) fail(err error) {
	if !n.failure.CompareAndSwap(nil, &err) {
		return
	}
	var dir *DirError
	if errors.As(err, &dir) {
		n.log.Error("this node stops: "+err.Error(), "hint", dir.Hint)
	} else {
		n.log.Error("this node stops: " + err.Error())
	}
	n.transport.mute()
	n.queue.close(&NotDone{Why: "this node has stopped: " + err.Error(), Cause: err})
	if n.opened.Load() {
		n.cfg.Die(err)
	}
}

// Failure is why this node stopped by itself, or nil.
func (n *Node) Failure() error {
	if e := n.failure.Load(); e != nil {
		return *e
	}
	return nil
}

// View is the newest state applied here; Changed is closed at the next one.
func (n *Node) View() *state.View        { return n.fsm.View() }
func (n *Node) Changed() <-chan struct{} { return n.fsm.Changed() }

// Leader is a hint: who led, and in which term, as far as this node knows (RAFT P33).
func (n *Node) Leader() (id string, term uint64) {
	_, leader := n.raft.LeaderWithID()
	return string(leader), n.raft.CurrentTerm()
}

// LeaderChanged is closed when this node hears of another leader or term, and when its own
// leadership opens or ends. Take it before Leader when waiting.
func (n *Node) LeaderChanged() <-chan struct{} {
	n.seen.mu.Lock()
	defer n.seen.mu.Unlock()
	return n.seen.changed
}

// IsLeader tells whether this node leads and its leadership is open.
func (n *Node) IsLeader() bool {
	_, ready := n.readyTerm()
	return ready
}

// Close ends the node and closes its stores. It does not hand the leadership over: StepDown
// comes before it in a graceful stop.
func (n *Node) Close(ctx context.Context) error {
	if n.closing.Swap(true) {
		return nil
	}
	n.queue.close(&NotDone{Why: "this node is stopping"})
	n.end()
	// Raft abandons the futures of entries that its state machine has not taken when it stops
	// (RAFT P9), so those in flight get a moment to end before.
	drain, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	n.futures.wait(drain)
	n.sentinel.closing.Store(true)
	n.transport.release()
	// Raft would close the transport only after its calls have returned, and a hung peer holds them for rpcTimeout.
	shutdown := n.raft.Shutdown()
	stopped := errors.Join(n.transport.Close(), shutdown.Error())
	close(n.raftEnded)
	n.fsm.Close()
	n.roles.end()
	n.loops.Wait()
	if n.Failure() == nil { // else the disk may hang
		n.marker.sync()
	}
	last, cancelLast := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancelLast()
	n.futures.wait(last)
	n.transport.running.wait(last)
	return errors.Join(stopped, n.stores.close())
}
