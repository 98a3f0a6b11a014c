package node

import (
	"time"

	"github.com/hashicorp/raft"
)

// A leader steps down when no majority has answered raft's own requests for the length of its lease. Where the majority
// has no node to spare, one follower that waits for its disk, or one connection that waits for retransmissions, would
// cause an election that mends nothing. So a busy follower answers heartbeats in raft's place, and once a heartbeat
// is overdue, the leader accepts any other answer of that follower. No guarantee depends on the lease (RAFT P38, P41).

// busyAfter is how long raft may leave a request waiting before this node answers the heartbeats behind that request itself.
const busyAfter = 100 * time.Millisecond

// answerBusy answers a heartbeat of the current term, and reports whether it did. It changes nothing in raft (RAFT P1).
//
// The leader may count this answer when it confirms its leadership for a read. That is safe, because raft raises its term before
// it votes, so this node has voted in no newer term.
func (g *guardedTransport) answerBusy(rpc *raft.RPC) bool {
	r, isAppend := rpc.Command.(*raft.AppendEntriesRequest)
	if !isAppend || !isHeartbeat(r) {
		return false
	}
	if g.muted.Load() || g.position == nil {
		return false
	}
	term, lastLog := g.position()
	if r.Term == term {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: g.header(), Term: term, LastLog: lastLog}, nil)
	}
	return r.Term == term
}

// isBusyAnswer tells the answer of answerBusy from raft's own, which never refuses a heartbeat of its term.
func isBusyAnswer(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) bool {
	return isHeartbeat(req) && !resp.Success
}

// sendHeartbeat sends one of raft's heartbeats. Once that is overdue, any answer of the same follower on another connection
// counts as its answer.
func (g *guardedTransport) sendHeartbeat(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	// The send may outlast this call, and raft then reuses req and resp. So the send gets a request and a response of its own.
	ownReq, ownResp := *req, new(raft.AppendEntriesResponse)
	done := make(chan error, 1)
	g.running.Go(func() { done <- g.sendAppend(id, to, &ownReq, ownResp) })
	overdue := time.NewTimer(g.trips.to(id) + leastPatience/2)
	defer overdue.Stop()
	var answered <-chan struct{} // signals an answer of any follower; nil until the heartbeat is overdue
	var before contact           // the last contact with this follower when the heartbeat became overdue
	for {
		select {
		case err := <-done:
			*resp = *ownResp
			return err
		case <-overdue.C:
			answered = g.order.nextAnswer()
			before, _ = g.contact(id)
		case <-answered:
			answered = g.order.nextAnswer()
			// If this follower has answered a later request in this term, it is alive.
			if now, _ := g.contact(id); now.term == req.Term && now.number > before.number {
				*resp = raft.AppendEntriesResponse{Term: req.Term, Success: true}
				return nil
			}
		}
	}
}
