package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// The library replaces a silent leader late. A follower looks only every one to two heartbeat timeouts, and the others refuse its
// pre-vote until they have looked too. So each follower measures the silence itself. If a majority has not heard the leader for
// silentAfter, it is replaced in the same way as a leader whose process has ended (succession.go).
//
// A leader's heartbeats wait neither for its disk nor for its state machine, and silentAfter (election_timing.go) allows for the
// links and for its recent pauses. The clocks decide only when an election begins, and Raft's votes decide who wins it.

// askAfter is the silence after which a follower asks the other voters whether they have lost the leader too. They answer only
// once their own silence reaches silentAfter. So asking a little earlier hides the time that it takes to connect to them.
func (n *Node) askAfter() time.Duration { return n.silentAfter() - n.patience()/4 }

// listenFor is how long a node must run and hear nothing before it believes a silence. After a pause of its own, the
// leader's requests may still be in its sockets.
func (n *Node) listenFor() time.Duration { return n.nearPatience() / 10 }

// pauseHalfLife is how soon a follower forgets that a leader has paused.
const pauseHalfLife = 10 * time.Minute

// hearing knows when a leader's request last arrived, and how long leaders have paused.
type hearing struct {
	mu     sync.Mutex
	at     time.Time
	queued bool // a request waits for raft, and holds up the later ones: this node is slow, not its leader

	// current and previous are the last two leaders. If the previous one soon speaks again, it was replaced too early, and its
	// silence counts as a pause too, so that the next leader gets more time.
	current, previous leaderHeard
	pause             time.Duration // the longest recent pause, which ended at pausedAt
	pausedAt          time.Time
}

type leaderHeard struct {
	term uint64
	at   time.Time
}

// note is called twice for each request of a leader: with queued true when it arrives, and with false when raft has taken it.
func (h *hearing) note(request any, queued bool) {
	var term uint64
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		term = r.Term
	case *raft.InstallSnapshotRequest:
		term = r.Term
	default:
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.at, h.queued = time.Now(), queued
	if term > h.current.term {
		h.previous, h.current = h.current, leaderHeard{term, h.at}
	}
	for _, leader := range []*leaderHeard{&h.current, &h.previous} {
		if leader.term != term {
			continue
		}
		pause := h.at.Sub(leader.at)
		wasOutage := pause >= safeTimeout*3/4 // no follower would wait that long for its leader, so it does not count as a pause
		if queued && !wasOutage && pause > h.pauseAt(h.at) {
			h.pause, h.pausedAt = pause, h.at
		}
		leader.at = h.at
	}
}

// pauseAt returns the remembered pause, halved for each pauseHalfLife that has passed since it happened.
func (h *hearing) pauseAt(now time.Time) time.Duration {
	return h.pause >> (now.Sub(h.pausedAt) / pauseHalfLife)
}

// longestPause is the longest recent silence after which a leader spoke again.
func (h *hearing) longestPause() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.pauseAt(time.Now())
}

// quiet is for how long no leader has been heard.
func (h *hearing) quiet() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.queued {
		return 0
	}
	return time.Since(h.at)
}

// LeaderLost tells whether this follower has heard no leader for so long that it would vote for another. The method Leader goes on
// naming the old leader for some seconds after that.
func (n *Node) LeaderLost() bool {
	return n.raft.State() != raft.Leader && n.transport.hearing.quiet() >= n.silentAfter()
}

// AwaitSilence tells whether the leader stays silent for long enough to count as lost. It returns false soon after
// this node hears a leader, and when ctx ends.
func (n *Node) AwaitSilence(ctx context.Context) bool {
	return n.staysQuiet(ctx, n.silentAfter())
}

// staysQuiet waits until no leader has been heard for so long. It returns false if one is heard first, or if ctx ends.
func (n *Node) staysQuiet(ctx context.Context, length time.Duration) bool {
	hearing, listen := &n.transport.hearing, n.listenFor()
	for interval := listen; ; {
		began := time.Now()
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return false
		}
		switch slept, quiet := time.Since(began), hearing.quiet(); {
		case quiet < slept: // a leader has spoken during the sleep
			return false
		// This process was paused, so the leader's requests may still be in its sockets. It listens once more.
		case slept > interval+listen:
			interval = listen
		case quiet >= length:
			return true
		default:
			interval = min(listen, length-quiet)
		}
	}
}

// succeedSilent stands for election if the leader is silent and this node is the one that should succeed it. It returns how long
// to wait before the next check.
func (n *Node) succeedSilent() time.Duration {
	hearing := &n.transport.hearing
	suspectAfter := n.askAfter() - n.listenFor()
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
	if n.staysQuiet(n.ctx, n.askAfter()) {
		stands, _ := n.succeeds(leader, "the leader is silent", n.silentAfter())
		if stands && hearing.quiet() >= n.askAfter() { // it may have spoken while the others answered
			n.stand("a majority no longer hears the leader", "leader", leader)
		}
	}
	return n.listenFor()
}
