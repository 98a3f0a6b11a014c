package node

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Every member pings the Raft port of every other. The round trips size the timeouts and the pipelines, and an
// election finds its connections open. A ping is an append of term 0, which every release answers, and which changes no log.
const (
	pingEvery      = 2 * time.Second
	pingAgainAfter = 500 * time.Millisecond // after one that failed
	pingOverdue    = 6 * time.Second
	pingsKept      = 4 // the shortest of them counts, because handshakes, queues and losses only add time

	// nearRoundTrip is the round trip below which processors and disks limit a cluster, and not the network.
	nearRoundTrip = 4 * time.Millisecond
	mostInFlight  = 64
)

// moreInFlight is how many more requests than on a local network it takes to keep a link busy.
func moreInFlight(roundTrip time.Duration) int {
	if roundTrip < nearRoundTrip {
		return 0
	}
	return min(int(2*roundTrip/nearRoundTrip), mostInFlight)
}

// roundTrips holds what the pings have found.
type roundTrips struct {
	majority, farthest atomic.Int64 // durations; see toMajority and farthestVoter

	mu    sync.Mutex
	links map[raft.ServerID]*pingedLink
}

type pingedLink struct {
	to       raft.Server
	recent   []time.Duration
	failures int // in a row
	began    time.Time
	answered time.Time
	inFlight bool
}

func (l *pingedLink) unreachable() bool {
	return l.failures > 1 || l.inFlight && time.Since(l.began) > pingOverdue
}

// noteAnswer records the round trip of a ping, and keeps only the newest pingsKept of them.
func (l *pingedLink) noteAnswer(took time.Duration) {
	l.failures = 0
	l.answered = time.Now()
	surplus := max(len(l.recent)+1-pingsKept, 0)
	l.recent = append(l.recent[surplus:], took)
}

// noteFailure records that the ping in flight has failed. If that ping was overdue, the link already counts as unreachable, and
// must stay so when inFlight is cleared. Two failures ensure that.
func (l *pingedLink) noteFailure() {
	l.failures++
	if l.unreachable() {
		l.failures = 2
	}
}

// isFailingOrLate is a weaker sign than unreachable. A ping is not late while the member answers other requests.
func (l *pingedLink) isFailingOrLate() bool {
	return l.failures > 0 || l.inFlight && min(time.Since(l.began), time.Since(l.answered)) > pingOverdue/2
}

// toMajority is the round trip to the nearest majority of the voters, which a commit at this node would take.
func (t *roundTrips) toMajority() time.Duration { return time.Duration(t.majority.Load()) }

// farthestVoter is the longest round trip to a voter. One that has stopped answering still counts.
func (t *roundTrips) farthestVoter() time.Duration { return time.Duration(t.farthest.Load()) }

// to is the round trip to a member, or zero if it is not known.
func (t *roundTrips) to(id raft.ServerID) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[id]; l != nil && len(l.recent) > 0 {
		return slices.Min(l.recent)
	}
	return 0
}

// heard notes that a member has answered a request other than a ping. Pings pause while a leader is silent.
func (t *roundTrips) heard(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[id]; l != nil {
		l.answered = time.Now()
	}
}

// votersHeard counts the other voters that have answered within the time between two pings.
func (t *roundTrips) votersHeard() (count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.links {
		if l.to.Suffrage == raft.Voter && time.Since(l.answered) < pingEvery+2*pingAgainAfter {
			count++
		}
	}
	return count
}

// votersMissing counts the voters, and those of them whose last ping has failed or is late.
func (t *roundTrips) votersMissing(members []raft.Server) (voters, missing int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range members {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if l := t.links[s.ID]; l != nil && l.isFailingOrLate() {
			missing++
		}
	}
	return voters, missing
}

// all returns Status.RoundTrips.
func (t *roundTrips) all() map[string]time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string]time.Duration{}
	for id, l := range t.links {
		if l.unreachable() {
			all[string(id)] = -1
		} else if len(l.recent) > 0 {
			all[string(id)] = slices.Min(l.recent)
		}
	}
	return all
}

// sumUpLocked computes the round trips to the nearest majority and to the farthest voter.
func (t *roundTrips) sumUpLocked() {
	// This node counts as one voter, with a round trip of zero.
	voters := 1
	answering := []time.Duration{0}
	farthest := time.Duration(0)
	for _, l := range t.links {
		if l.to.Suffrage != raft.Voter {
			continue
		}
		voters++
		if len(l.recent) == 0 {
			continue
		}
		trip := slices.Min(l.recent)
		farthest = max(farthest, trip)
		if !l.unreachable() {
			answering = append(answering, trip)
		}
	}
	slices.Sort(answering)
	// The voter at index voters/2 completes a majority. If fewer answer, the slowest of them stands in.
	t.majority.Store(int64(answering[min(voters/2, len(answering)-1)]))
	t.farthest.Store(int64(farthest))
}

func (n *Node) pingLoop() {
	every := time.NewTicker(pingAgainAfter)
	defer every.Stop()
	for {
		n.transport.pingMembers(n.servers())
		select {
		case <-every.C:
		case <-n.stop:
			return
		}
	}
}

// pingMembers starts the pings that are due.
func (g *guardedTransport) pingMembers(members []raft.Server) {
	t := &g.trips
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.links, func(id raft.ServerID, _ *pingedLink) bool {
		_, member := serverOf(members, string(id))
		return !member
	})
	for _, s := range members {
		if s.Address == g.LocalAddr() {
			continue
		}
		l := t.links[s.ID]
		if l == nil {
			l = &pingedLink{}
			t.links[s.ID] = l
		}
		l.to = s
		if l.failures > 0 || time.Since(l.began) >= pingEvery {
			g.startPingLocked(l)
		}
	}
	t.sumUpLocked()
}

func (g *guardedTransport) startPingLocked(l *pingedLink) {
	if l.inFlight {
		return
	}
	l.inFlight = true
	l.began = time.Now()
	to := l.to
	first := len(l.recent) == 0
	g.running.Go(func() {
		took, err := g.ping(to)
		// The first ping included the handshakes, so it is measured again.
		if first && err == nil {
			took, err = g.ping(to)
		}
		g.trips.mu.Lock()
		defer g.trips.mu.Unlock()
		if err == nil {
			l.noteAnswer(took)
		} else {
			l.noteFailure()
		}
		l.inFlight = false
		g.trips.sumUpLocked()
	})
}

func (g *guardedTransport) ping(to raft.Server) (took time.Duration, err error) {
	err = g.pastDeadConnections(func() error {
		began := time.Now()
		defer func() { took = time.Since(began) }()
		return g.Transport.AppendEntries(to.ID, to.Address, g.heartbeat(0), new(raft.AppendEntriesResponse))
	})
	return took, err
}

// answerPing reports whether a request was a ping. A member that pings may have just come back, so it is pinged in turn.
func (g *guardedTransport) answerPing(rpc *raft.RPC) bool {
	r, isAppend := rpc.Command.(*raft.AppendEntriesRequest)
	if !isAppend || r.Term != 0 {
		return false
	}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: g.header()}, nil)
	g.trips.mu.Lock()
	defer g.trips.mu.Unlock()
	if l := g.trips.links[raft.ServerID(r.ID)]; l != nil && l.failures > 0 {
		g.startPingLocked(l)
	}
	return true
}
