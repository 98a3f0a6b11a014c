package node

import (
	"cmp"
	"time"
)

// The follower with the longest log starts an election once a majority of the voters has lost the leader. By default that is:
//   - at once, if the leader's address refuses connections;
//   - after 500 ms of silence, plus three round trips to the farthest voter;
//   - after three times a leader's longest recent pause, up to 1.5 s. The followers halve that pause every ten minutes.
//
// If they do not agree in time, raft starts one after 2 to 6 s. It repeats an election without a winner after 2 to 4 s.

// Timing holds the timeouts that an operator gave. They should be equal on all nodes of a cluster (RAFT P34).
// The node chooses those that are zero.
type Timing struct {
	Heartbeat, Election, Lease time.Duration
	Commit                     time.Duration // how soon raft tells of a commit that was not announced (announce.go)
}

// DefaultTiming returns fixed timeouts for nodes on one local network, whose disks sync within 100 ms.
// The zero Timing is safer, because it also suits long links and busy machines.
func DefaultTiming() Timing {
	return Timing{Heartbeat: leastPatience, Election: leastPatience, Lease: leastPatience / 2, Commit: 50 * time.Millisecond}
}

// Raft cannot change the leader's lease while it runs, and wants its other timeouts to be no shorter. So the library
// gets timeouts that hold on any link, and the node itself acts sooner where its measurements allow that: see patience.
const (
	safeTimeout   = 2 * time.Second // outlasts two retransmissions in a row at a round trip of 400 ms
	leastPatience = 500 * time.Millisecond
)

// withDefaults chooses the timeouts that were not given, so that lease <= heartbeat <= election holds.
func (t Timing) withDefaults() Timing {
	// A heartbeat timeout that was not given is longestHeartbeat, unless the given lease is longer still.
	longestHeartbeat := min(safeTimeout, cmp.Or(t.Election, safeTimeout))
	if t.Lease != 0 { // raft's heartbeats renew the lease, and get rarer as their timeout grows
		longestHeartbeat = min(longestHeartbeat, max(2*t.Lease, leastPatience))
	}
	t.Heartbeat = cmp.Or(t.Heartbeat, max(t.Lease, longestHeartbeat))
	t.Election = cmp.Or(t.Election, max(t.Heartbeat, leastPatience))
	t.Lease = cmp.Or(t.Lease, min(t.Heartbeat, safeTimeout))
	t.Commit = cmp.Or(t.Commit, DefaultTiming().Commit)
	return t
}

// nearPatience is what patience (below) would be on a network without delay. n.given has the operator's own timeouts, and
// n.cfg.Timing has them with the defaults filled in.
func (n *Node) nearPatience() time.Duration {
	return cmp.Or(n.given.Heartbeat, min(leastPatience, n.cfg.Timing.Heartbeat))
}

// patience is how long this node waits for another one that should answer at once. It leaves room for
// a retransmission on the longest link.
func (n *Node) patience() time.Duration {
	return min(n.nearPatience()+3*n.transport.trips.farthestVoter(), n.cfg.Timing.Heartbeat)
}

// electionTrips is how many round trips pass between a leader's last message and the first commit of the next leader: three in
// patience, one to ask the other followers, one each for the pre-vote and the vote, two to match the logs, and two for a
// retransmission.
const electionTrips = 10

// ElectionDelay is how much longer than on a local network it takes to replace a silent leader. It is zero
// if this node reaches no majority, because no election is then worth waiting for.
func (n *Node) ElectionDelay() time.Duration {
	_, needed := n.otherVoters()
	if trip := n.transport.trips.farthestVoter(); trip >= nearRoundTrip && n.transport.trips.votersHeard() >= needed {
		return electionTrips * min(trip, safeTimeout/2)
	}
	return 0
}

// silentAfter is how long a follower must have heard nothing before it counts its leader as lost. A leader that has
// paused lately, as on an overloaded machine, gets more time.
func (n *Node) silentAfter() time.Duration {
	if n.given.Heartbeat != 0 {
		return max(n.given.Heartbeat*3/4, n.given.Lease)
	}
	return max(n.patience(), min(3*n.transport.hearing.longestPause(), n.cfg.Timing.Heartbeat*3/4), n.given.Lease)
}
