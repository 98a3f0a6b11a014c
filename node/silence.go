package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The library replaces a silent leader late. A follower looks only every one to two heartbeat timeouts, and the
// others refuse its pre-vote until they have looked too. So each follower measures the silence itself, and a leader
// that a majority has not heard for silentAfter is succeeded like one whose process ended (succession.go).
//
// That deposes no leader that would have lasted: silentAfter is never shorter than the lease, and a leader
// steps down by itself when no majority has answered for that long. Its heartbeats wait neither for its disk nor for
// its state machine. The clocks decide only when an election begins, and Raft's votes decide who wins it.

// silentAfter is how long a follower must have heard nothing before it counts its leader as lost.
func (t Timing) silentAfter() time.Duration { return max(t.Heartbeat*3/4, t.Lease) }

// askAfter is when a follower asks the other voters. They answer once they reach silentAfter, so the time to
// connect to them passes meanwhile.
func (t Timing) askAfter() time.Duration { return t.silentAfter() - t.Heartbeat/4 }

// listenFor is how long a node must run and hear nothing before it believes a silence. After a pause of its own, the
// leader's requests may still be in its sockets.
func (t Timing) listenFor() time.Duration { return t.Heartbeat / 10 }

// hearing knows when a leader's request last arrived.
type hearing struct {
	origin time.Time
	at     atomic.Int64 // since origin
	queued atomic.Bool  // a request waits for raft, and holds up the later ones: this node is slow, not its leader
}

// note is told of each request when it arrives, and again when raft has taken it.
func (h *hearing) note(request any, queued bool) {
	switch request.(type) {
	case *raft.AppendEntriesRequest, *raft.InstallSnapshotRequest:
		h.at.Store(int64(time.Since(h.origin)))
		h.queued.Store(queued)
	}
}

// quiet is for how long no leader has been heard.
func (h *hearing) quiet() time.Duration {
	if h.queued.Load() {
		return 0
	}
	return time.Since(h.origin) - time.Duration(h.at.Load())
}

// AwaitSilence tells whether the leader stays silent for long enough to count as lost. It returns false soon after
// this node hears a leader, and when ctx ends.
func (n *Node) AwaitSilence(ctx context.Context) bool {
	return n.staysQuiet(ctx, n.cfg.Timing.silentAfter())
}

func (n *Node) staysQuiet(ctx context.Context, length time.Duration) bool {
	hearing, listen := &n.transport.hearing, n.cfg.Timing.listenFor()
	for step := listen; ; {
		began := time.Now()
		select {
		case <-time.After(step):
		case <-ctx.Done():
			return false
		}
		switch slept, quiet := time.Since(began), hearing.quiet(); {
		case quiet < slept:
			return false
		case slept > step+listen: // this process did not run
			step = listen
		case quiet >= length:
			return true
		default:
			step = min(listen, length-quiet)
		}
	}
}

// succeedSilent stands for election if the leader is silent and it is this node's turn. It returns when to look again.
func (n *Node) succeedSilent() time.Duration {
	timing, hearing := n.cfg.Timing, &n.transport.hearing
	suspectAfter := timing.askAfter() - timing.listenFor()
	leader, _ := n.Leader()
	if leader == "" || leader == n.cfg.ID || n.cfg.Peers == nil {
		return suspectAfter
	}
	if left := suspectAfter - hearing.quiet(); left > 0 {
		return left
	}
	if !slices.ContainsFunc(n.servers(), func(s raft.Server) bool { return string(s.ID) == n.cfg.ID && s.Suffrage == raft.Voter }) {
		return suspectAfter
	}
	if n.staysQuiet(n.ctx, timing.askAfter()) {
		stands, _ := n.succeeds(leader, "the leader is silent", timing.Heartbeat)
		if stands && hearing.quiet() >= timing.askAfter() { // it may have spoken while the others answered
			n.stand("a majority no longer hears the leader", "leader", leader)
		}
	}
	return timing.listenFor()
}
