package node

import (
	"time"

	"github.com/hashicorp/raft"
)

// probeRests is how long a peer that failed is left to raft's own heartbeats.
const probeRests = 100 * time.Millisecond

// probing is what is known of the heartbeats that the fence sends to one peer.
type probing struct {
	term  uint64
	out   bool          // one is on its way
	again bool          // a round began meanwhile
	rests time.Duration // monotonic

	pipeline *bufferedPipeline // to a far peer; it belongs to whoever set out
}

// probe sends a heartbeat of this term to a peer, as raft does by itself ten times in a heartbeat
// timeout. To a near peer, one is on its way at a time, and the next follows its answer.
func (g *guardedTransport) probe(to raft.Server, term uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.probes[to.ID]
	switch {
	case p == nil && len(g.probes) >= contactForgets:
		return
	case p == nil:
		p = &probing{}
		g.probes[to.ID] = p
	}
	p.term, p.again = term, p.out
	if p.out || g.mono() < p.rests {
		return
	}
	p.out = true
	g.running.Go(func() { g.runProbes(to, p) })
}

func (g *guardedTransport) runProbes(to raft.Server, p *probing) {
	for more := true; more; {
		g.mu.Lock()
		request := g.heartbeat(p.term)
		p.again = false
		g.mu.Unlock()
		err := g.sendProbe(to, p, request)
		g.mu.Lock()
		if err != nil {
			p.rests = g.mono() + probeRests
		}
		more = err == nil && p.again && g.order.rounds.Load() > 0
		p.out = more
		g.mu.Unlock()
	}
}

// sendProbe returns when the peer may be sent the next one. Probes to a far peer overlap. They have a pipeline of
// their own, so that they wait behind no entries.
func (g *guardedTransport) sendProbe(to raft.Server, p *probing, request *raft.AppendEntriesRequest) (err error) {
	if g.trips.to(to.ID) < nearRoundTrip {
		return g.sendAppend(to.ID, to.Address, request, new(raft.AppendEntriesResponse))
	}
	if p.pipeline == nil {
		if p.pipeline, err = g.openPipeline(to.ID, to.Address, nil); err != nil {
			return err
		}
	}
	if _, err = p.pipeline.AppendEntries(request, new(raft.AppendEntriesResponse)); err != nil {
		p.closePipeline()
	}
	return err
}

func (p *probing) closePipeline() {
	if p.pipeline != nil {
		_ = p.pipeline.Close() // the library's Close never fails
		p.pipeline = nil
	}
}

// heartbeatLoop probes the followers that have not answered for a moment. Raft's own heartbeats follow its safe timeout,
// and are too rare for the patience of a follower, also of an older release.
func (n *Node) heartbeatLoop() {
	const overdue = leastPatience / 5
	for n.given.Heartbeat == 0 {
		changed, term := n.LeaderChanged(), n.raft.CurrentTerm()
		var next <-chan time.Time
		if n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term {
			next = time.After(overdue / 2)
			for _, s := range n.servers() {
				if c, _ := n.transport.contact(s.ID); string(s.ID) != n.cfg.ID && n.transport.mono()-c.at > overdue {
					n.transport.probe(s, term)
				}
			}
		}
		select {
		case <-next:
		case <-changed:
		case <-n.stop:
			return
		}
	}
}

// heartbeat is what raft's own heartbeat loop sends.
func (g *guardedTransport) heartbeat(term uint64) *raft.AppendEntriesRequest {
	header := g.header()
	return &raft.AppendEntriesRequest{RPCHeader: header, Term: term, Leader: header.Addr}
}

// header is how raft in this node begins each request.
func (g *guardedTransport) header() raft.RPCHeader {
	self := g.LocalAddr()
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: g.EncodePeer(raft.ServerID(self), self)}
}
