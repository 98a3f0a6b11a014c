package node

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// rollCallWait is how long a leader waits for its peers before it decides without them.
const rollCallWait = 2 * time.Second

// rollCall finds out which peers answer now. The time of the last contact cannot tell that: a peer
// may have died a moment ago, and a new leader has not heard from everybody yet. It sends
// nothing, because raft calls every peer many times a second.
type rollCall struct {
	n           *Node
	term, after uint64
}

func (n *Node) beginRollCall() rollCall {
	return rollCall{n: n, term: n.raft.CurrentTerm(), after: n.transport.order.number()}
}

// answered reports whether a peer, while it was not busy, has acknowledged a request that was sent after the roll call began. The
// peer must also hold the leader's log up to index.
func (r rollCall) answered(id raft.ServerID, index uint64) bool {
	c, _ := r.n.transport.contact(id)
	return c.term == r.term && c.notBusy > r.after && c.log >= index
}

// await reports whether done came true before ctx or this node's leadership ended.
func (r rollCall) await(ctx context.Context, done func() bool) bool {
	r.n.poll(ctx, func() bool { return done() || r.n.raft.State() != raft.Leader })
	return done()
}

// silentAmong waits until enough peers have answered, and returns those that have not.
func (n *Node) silentAmong(ctx context.Context, peers []raft.Server, enough int) []raft.Server {
	ctx, cancel := context.WithTimeout(ctx, rollCallWait)
	defer cancel()
	call, silent := n.beginRollCall(), slices.Clone(peers)
	call.await(ctx, func() bool {
		silent = slices.DeleteFunc(silent, func(s raft.Server) bool { return call.answered(s.ID, 0) })
		return len(peers)-len(silent) >= enough
	})
	return silent
}

// poll returns when done is true, ctx has ended or the node stops.
func (n *Node) poll(ctx context.Context, done func() bool) {
	for !done() {
		select {
		case <-time.After(readRetry):
		case <-ctx.Done():
			return
		case <-n.stop:
			return
		}
	}
}
