package node

import (
	"errors"
	"io"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftboard/internal/testing/planted"
	"raftboard/node/internal/raftlog"
)

// Transport is what a node needs of its Raft transport. Raft asks for the last two by type
// assertion and goes without in silence; here the compiler asks (RAFT P24).
type Transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Settings of the Raft transport that must be equal on every node (RAFT P28, P32).
const (
	rpcTimeout      = 10 * time.Second
	rpcPool         = 3
	rpcsInFlight    = nearRequests + mostInFlight + 1 // bufferedPipeline sets the bound that counts
	newTimeFormat   = true
	awaitPeerMost   = 30 * time.Second // that an append waits for its peer to be back
	contactForgets  = 64               // peers remembered at most
	contactFresh    = 3                // times the node's patience without an answer until a peer counts as away
	caughtUpEntries = 64               // a non-voter this close to the leader's log is caught up
)

// NewTransport is raft.NetworkTransport over a stream layer, with the one setting every node
// of a cluster must share. It has no ServerAddressProvider: its EncodePeer would put
// host:port into votes (RAFT P27).
func NewTransport(stream raft.StreamLayer, logger hclog.Logger) *raft.NetworkTransport {
	if logger == nil {
		logger = hclog.NewNullLogger()
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream, Logger: raftlog.New(logger, nil), MaxPool: rpcPool, MaxRPCsInFlight: rpcsInFlight,
		Timeout: rpcTimeout, MsgpackUseNewTimeFormat: newTimeFormat,
	})
}

// guardedTransport takes the heartbeat fast path away, refuses what is malformed, notes who answers,
// and keeps raft from backing off from a peer that is back.
type guardedTransport struct {
	Transport
	mono     func() time.Duration
	log      hclog.Logger
	closed   chan struct{}
	received chan raft.RPC // what peers ask, looked at
	muted    atomic.Bool
	sent     atomic.Uint64 // snapshots, or what became of them
	arriving atomic.Pointer[arrivingSnapshot]
	hearing  hearing
	trips    roundTrips
	order    *sendOrder
	running  *inflight     // goroutines that send
	behind   chan struct{} // one token: a peer can be told now of a commit that was announced before

	raftLog   *raftlog.Logger      // is told who answers
	offerWait func() time.Duration // bounds TimeoutNow, unless it is nil
	// position, unless it is nil, returns the current term of raft, and the end of its log.
	position func() (term, lastLog uint64)
	// askAgain, unless it is nil, waits and tells whether to repeat a request for a pre-vote.
	askAgain func(term uint64) bool
	campaign atomic.Pointer[raft.RequestPreVoteRequest] // the newest
	// fill, unless it is nil, adds entries to a request.
	fill func(req *raft.AppendEntriesRequest, upTo int)
	// intercept, unless it is nil, may answer a request in raft's place.
	intercept func(*raft.RPC) (answered bool)
	// rewrite, unless it is nil, returns the request that raft gets in place of a peer's.
	rewrite func(request any) any

	mu        sync.Mutex
	announced uint64 // the newest commit
	peers     map[raft.ServerID]contact
	probes    map[raft.ServerID]*probing
	waiting   map[raft.ServerID]chan struct{} // closed at the next sign of life of a peer
	once      sync.Once
}

var (
	_ raft.WithPreVote = (*guardedTransport)(nil)
	_ raft.WithClose   = (*guardedTransport)(nil)
)

// contact is what a peer last answered to an append or a heartbeat.
type contact struct {
	at      time.Duration // monotonic, of the answer
	lastLog uint64
	term    uint64 // the newest in which it acknowledged something,
	number  uint64 // and the highest number of that
	notBusy uint64 // the highest number that it answered while it was not busy
	log     uint64 // how far its log is the leader's of that term,
	commit  uint64 // and how much of it the peer knows as committed
	fillTo  int    // bytes: see fillAppend
	telling bool   // an announcement is on its way
	refuses bool   // it holds committed entries that this log lacks
}

func guardTransport(tr Transport, mono func() time.Duration) *guardedTransport {
	return &guardedTransport{Transport: tr, mono: mono, log: hclog.NewNullLogger(), closed: make(chan struct{}), received: make(chan raft.RPC),
		behind: make(chan struct{}, 1), order: &sendOrder{}, running: &inflight{}, probes: map[raft.ServerID]*probing{},
		hearing: hearing{at: time.Now()}, trips: roundTrips{links: map[raft.ServerID]*pingedLink{}},
		peers: map[raft.ServerID]contact{}, waiting: map[raft.ServerID]chan struct{}{}, raftLog: raftlog.New(hclog.NewNullLogger(), nil)}
}

// SetHeartbeatHandler ignores the handler: heartbeats then go through raft's main goroutine
// like any other request, so a deposed leader cannot take a new term while it still writes
// (RAFT P1, hashicorp/raft#695). While that goroutine is busy, answerBusy answers them without a change to raft.
func (g *guardedTransport) SetHeartbeatHandler(fast func(raft.RPC)) {
	if planted.Bug("M20") {
		g.Transport.SetHeartbeatHandler(fast)
	}
}

func (g *guardedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(req) {
		return g.sendHeartbeat(id, to, req, resp)
	}
	return g.sendAppend(id, to, req, resp)
}

// sendAppend numbers what it sends and notes answers. They say who is alive and how far its
// log reaches, and the read fence counts them by their numbers.
//
// After some failed appends raft waits up to 10 s before the next one, however long the peer
// has been answering heartbeats again, and a restarted node would show old state for so long.
// So an append that failed waits here for a sign of life and is then sent again. Heartbeats have
// pauses too: a node that starts gives that sign itself, with a Hello.
func (g *guardedTransport) sendAppend(id raft.ServerID, to raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if g.muted.Load() {
		return errMuted
	}
	g.fillFor(id, req)
	defer func(began time.Duration) { g.adaptFill(id, req, g.mono()-began) }(g.mono())
	number := g.order.number() // before the request exists anywhere else
	err := g.Transport.AppendEntries(id, to, req, resp)
	for until := g.mono() + awaitPeerMost; err != nil && !isHeartbeat(req) && g.awaitPeer(id, until-g.mono()); {
		err = g.Transport.AppendEntries(id, to, req, resp) // again: the pool may hold dead connections
	}
	if planted.Bug("M26") { // the bug: an answer counts from when it came
		number = g.order.number()
	}
	g.answered(id, number, req, resp, err)
	return err
}

// resendBytesPerSecond is how much of its snapshot a leader reads, on average, for a node that gives no sign of life.
const resendBytesPerSecond = 8 << 20

// InstallSnapshot counts and says what a follower costs that is behind the log: one that never
// gets there is seen by it (RAFT P15).
func (g *guardedTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	g.sent.Add(1)
	log, began := g.log.With("to", id, "index", req.LastLogIndex, "bytes", req.Size), g.mono()
	attempt, failure := hclog.Info, hclog.Warn
	if g.raftLog.Silent(string(id)) {
		attempt, failure = hclog.Debug, hclog.Debug
	}
	log.Log(attempt, "sending a snapshot")
	err := g.Transport.InstallSnapshot(id, to, req, resp, data)
	if g.noteRefusal(id, err); err != nil {
		log.Log(failure, "the snapshot was not sent", "after", g.mono()-began, "error", err)
		// Each attempt begins by reading the whole file, which must not keep a leader's disk busy for a node that is down.
		if pause := time.Duration(req.Size/resendBytesPerSecond) * time.Second; pause > 0 {
			g.awaitPeer(id, pause)
		}
		return err
	}
	log.Info("the snapshot was sent", "after", g.mono()-began, "taken", resp.Success)
	return nil
}

// isHeartbeat recognises what raft's heartbeat loop sends, as its own transport does.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.PrevLogTerm == 0 && req.LeaderCommitIndex == 0
}

// answered notes an answer of a peer that follows this term. That its log did not match does not
// matter: it said whom it follows. Look at err first: raft uses one response for many requests.
func (g *guardedTransport) answered(id raft.ServerID, number uint64, req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse, err error) {
	if g.noteRefusal(id, err); err != nil || resp.Term != req.Term {
		return
	}
	g.note(id, number, req, resp)
	g.order.answered()
	g.raftLog.Answered(string(id))
}

func (g *guardedTransport) note(id raft.ServerID, number uint64, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c, known := g.peers[id]
	busy := isBusyAnswer(req, resp) // such a peer follows this term, but cannot be counted on for writes
	if known || len(g.peers) < contactForgets {
		if !busy {
			c.at, c.lastLog = g.mono(), resp.LastLog
		}
		if req.Term > c.term {
			c.term, c.number, c.notBusy, c.log, c.commit = req.Term, 0, 0, 0, 0
		}
		if req.Term == c.term {
			if c.number = max(c.number, number); !busy {
				c.notBusy = max(c.notBusy, number)
			}
			if resp.Success {
				g.agreed(&c, req)
				c.refuses = c.refuses && isHeartbeat(req)
			}
		}
		g.peers[id] = c
	}
	if !busy {
		g.wakeLocked(id)
	}
}

// wakeLocked has appends sent again that wait for a peer.
func (g *guardedTransport) wakeLocked(id raft.ServerID) {
	if ch := g.waiting[id]; ch != nil {
		close(ch)
		delete(g.waiting, id)
	}
}

// Greeted is told that another node is there, which may have started a moment ago.
func (n *Node) Greeted(id string) {
	n.transport.mu.Lock()
	defer n.transport.mu.Unlock()
	n.transport.wakeLocked(raft.ServerID(id))
}

// awaitPeer waits for the next sign of life of a peer and tells whether one came.
func (g *guardedTransport) awaitPeer(id raft.ServerID, most time.Duration) bool {
	g.mu.Lock()
	ch := g.waiting[id]
	if ch == nil {
		ch = make(chan struct{})
		g.waiting[id] = ch
	}
	g.mu.Unlock()
	patience := time.NewTimer(max(most, 0))
	defer patience.Stop()
	select {
	case <-ch:
		return true
	case <-patience.C:
	case <-g.closed:
	}
	return false
}

// mute ends what this node says as a leader. Its heartbeats do not wait for raft's main
// goroutine, so a node that stopped, with that goroutine hanging in its disk, would else stay
// leader for as long as its process lives (RAFT P16).
func (g *guardedTransport) mute() { g.muted.Store(true) }

var errMuted = errors.New("this node has stopped")

// release ends every wait, before raft is shut down.
func (g *guardedTransport) release() { g.once.Do(func() { close(g.closed) }) }

func (g *guardedTransport) contact(id raft.ServerID) (contact, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c, ok := g.peers[id]
	return c, ok
}

// keepOnly forgets peers that are not in the configuration.
func (g *guardedTransport) keepOnly(servers []raft.Server) {
	member := make(map[raft.ServerID]bool, len(servers))
	for _, s := range servers {
		member[s.ID] = true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.peers, func(id raft.ServerID, _ contact) bool { return !member[id] })
	for id, p := range g.probes {
		if !member[id] && !p.out {
			p.closePipeline()
			delete(g.probes, id)
		}
	}
}
