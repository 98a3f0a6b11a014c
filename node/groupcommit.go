package node

import "time"

// groupCommit lets commands wait for others to share their entry. An entry costs three nodes about 1.5 ms
// of processor time whatever is in it, and a command a twentieth of that. Callers whose commands were answered
// together come back one after the other, and without this the first of them would leave alone: 64
// callers on two cores then had 15 commands in an entry, and have 35 (raftboard bench --callers 64).
//
// While no entry is on its way, commands wait for as many as there were of late; beside another entry they
// wait for that one. Both are bounded by a part of the time that an entry takes. Where entries had one
// command each of late, none waits.
//
// Waiting saves none of the time that an entry spends on a long link. There, commands wait only for a part of what disks
// and processors add to the round trip, or for as long as spreads the entries over it.
type groupCommit struct {
	recent    int         // commands in the entries of late
	since     time.Time   // when those that wait were seen first; zero: none are
	pipelined bool        // another entry was on its way then
	over      *time.Timer // pokes the queue
}

const (
	groupMost      = 2 * time.Millisecond  // that commands wait while no entry is on its way
	pipelinedMost  = 50 * time.Millisecond // and while one is, which may hang in a disk
	entriesPerTrip = 24
)

// waits tells whether so many commands should wait for more; over fires when they no longer should.
func (g *groupCommit) waits(commands int, pipelined bool, round, trip time.Duration) bool {
	if g.recent <= 1 || !pipelined && commands >= g.recent {
		return false
	}
	most := min(round/4, groupMost)
	if more := moreInFlight(trip); pipelined && more > 0 {
		most = min(max((round-trip)/2, trip/time.Duration(min(more, entriesPerTrip))), pipelinedMost)
	} else if pipelined {
		most = min(round/2, pipelinedMost)
	}
	now := time.Now()
	if g.since.IsZero() || g.pipelined != pipelined {
		g.since, g.pipelined = now, pipelined
	}
	left := most - now.Sub(g.since)
	if left > 0 {
		g.over.Reset(left)
	}
	return left > 0
}

// sent notes how many commands left in one entry. One that had few does not change at once what is usual.
func (g *groupCommit) sent(commands int) {
	g.recent, g.since = max(commands, g.recent*7/8), time.Time{}
}
