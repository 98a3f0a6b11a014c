package peer

import (
	"time"

	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

const (
	// nearPatience is how long a member on a fast network has for an answer.
	nearPatience = time.Second
	// farPatience covers a new connection at a round trip of 400 ms: four round trips, a lost SYN and a retransmission.
	farPatience = 3500 * time.Millisecond
)

// greeting is what the last Hello of a member has shown.
type greeting struct {
	timing node.Timing
	// despiteSilence is when the Hello came, if the member's Raft port did not answer pings at that time. Such a member is alive
	// but busy, as while it receives a snapshot.
	despiteSilence time.Time
}

func (p *Links) noteGreeting(id string, t *wirepb.Timing) {
	if t == nil { // it only asked who answers here
		return
	}
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	g := greeting{timing: node.Timing{Heartbeat: ms(t.HeartbeatMs), Election: ms(t.ElectionMs), Lease: ms(t.LeaseMs)}}
	if p.roundTrips()[id] < 0 {
		g.despiteSilence = time.Now()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.greetings[id] = g
}

// Timing returns the Raft timeouts that another member's flags have set; the others are zero.
func (p *Links) Timing(id string) (t node.Timing, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g, known := p.greetings[id]
	return g.timing, known
}

// patience is how long to wait for a member's answer to a call that takes no work. A distant member gets more time, unless it
// seems dead.
func (p *Links) patience(id string) time.Duration {
	trip, measured := p.roundTrips()[id]
	p.mu.Lock()
	defer p.mu.Unlock()
	// A negative round trip means that the member does not answer pings. If it has said Hello lately all the same, it is only
	// busy.
	if !measured || trip < 0 && time.Since(p.greetings[id].despiteSilence) < 2*renewEvery {
		return farPatience
	}
	return min(nearPatience+8*max(trip, 0), farPatience)
}

func (e *Enlistment) roundTrips() map[string]time.Duration {
	if n := e.member.Node.Load(); n != nil {
		return n.RoundTrips()
	}
	return nil
}
