package node

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

// A process that ends closes its connections, and its address refuses new ones. No pause, no slow
// disk and no link that loses packets does both. So when a majority of the voters find that of the
// leader they follow, one of them stands for election at once, and not after a heartbeat timeout, a
// refused pre-vote and a second timeout. Whoever could still commit keeps a majority and so its
// term. Where a machine vanishes without a word, election_silent_leader.go finds it lost.
//
// It is the one with the longest log of those who lost the leader: all of them may vote for it, and
// two never split the votes. What a leader sent is in the log before its connections are closed
// here, so everybody compares the same.

// succeedWithin is the part of a heartbeat timeout in which the voters must answer.
const succeedWithin = 4

// coldCall is how many round trips a question to a peer may take: it connects, and the peer may dial the leader.
const coldCall = 6

// voteAgainWithin is how soon a dead connection shows.
const voteAgainWithin = 100 * time.Millisecond

// Orphan is a node whose leader's process has ended, or whose leader is silent.
type Orphan struct {
	ID        string
	Term, Log uint64 // of the last entry
}

// before tells who stands for election.
func (o Orphan) before(other Orphan) bool {
	return cmp.Or(cmp.Compare(o.Term, other.Term), cmp.Compare(o.Log, other.Log), cmp.Compare(o.ID, other.ID)) > 0
}

// Orphan is this node as one that lost a leader, or the zero Orphan if it does not follow that one. A candidate
// has lost it too: over a long link, raft's own timeout may pass before the other voters have asked.
func (n *Node) Orphan(leader string) Orphan {
	id, _ := n.Leader()
	if state := n.raft.State(); state != raft.Candidate && (id != leader || state != raft.Follower) || n.Failure() != nil {
		return Orphan{}
	}
	stats := n.raft.Stats()
	o := Orphan{ID: n.cfg.ID, Term: number(stats, "last_log_term"), Log: number(stats, "last_log_index")}
	if snap := number(stats, "last_snapshot_index"); snap > o.Log {
		o.Term, o.Log = number(stats, "last_snapshot_term"), snap
	}
	return o
}

// number reads one of raft's statistics.
func number(stats map[string]string, key string) uint64 {
	v, err := strconv.ParseUint(stats[key], 10, 64)
	if err != nil {
		return 0
	}
	return v
}

// Disconnected is told that the last connection from another node ended. It does not block.
func (n *Node) Disconnected(id string) {
	if leader, _ := n.Leader(); id != leader || n.cfg.Peers == nil {
		return
	}
	select {
	case n.lost <- id:
	default: // that is being looked into
	}
}

// succeedLoop stands for election when the leader is lost and it is this node's turn.
// That raises the term, and a node follows nobody then: it stands once for each leader lost.
func (n *Node) succeedLoop() {
	const closed = "the leader closed its connections"
	n.standIfAlone()
	look := time.NewTimer(0)
	defer look.Stop()
	for {
		select {
		case <-n.stop:
			return
		case <-look.C:
			look.Reset(n.succeedSilent())
		case leader := <-n.lost:
			within := n.nearPatience() / succeedWithin
			stands, unsure := n.succeeds(leader, closed, within)
			for range succeedWithin - 1 { // as long as the heartbeat timeout that is to be saved
				if !unsure {
					break
				}
				stands, unsure = n.succeeds(leader, closed, within)
			}
			if stands {
				n.stand("the leader's process has ended", "leader", leader)
			}
		}
	}
}

// standIfAlone spares the only voter of a new cluster the wait for a leader. At a later start it must wait: its data may be
// a copy from before others joined, and their leader needs that time to reach it. Otherwise both would take writes.
func (n *Node) standIfAlone() {
	const bootstrapTerm = 1
	servers := n.servers()
	if n.restores.storedTerm == bootstrapTerm && len(servers) == 1 && string(servers[0].ID) == n.cfg.ID {
		n.stand("this node is the only voter of a new cluster")
	}
}

func (n *Node) stand(why string, details ...any) {
	n.log.Info(why+": standing for election", details...)
	if err := n.transport.stand(); err != nil {
		n.log.Warn("this node could not stand for election at once", "error", err)
	}
}

// succeeds asks the voters, this node too, whether they lost a leader, and tells whether it is this
// node that stands for election; or that this depends on voters who did not answer in time.
func (n *Node) succeeds(leader, why string, within time.Duration) (stands, unsure bool) {
	ctx, cancel := context.WithTimeout(n.ctx, within+coldCall*n.transport.trips.farthestVoter())
	defer cancel()
	type answer struct {
		Orphan
		err error
	}
	answers, voters, asked := make(chan answer), 0, 0
	for _, s := range n.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if string(s.ID) == leader {
			continue
		}
		asked++
		n.loops.Go(func() {
			o, err := n.cfg.Peers.Orphan(ctx, string(s.ID), leader)
			if err == nil {
				n.transport.trips.heard(s.ID)
			}
			answers <- answer{o, err}
		})
	}
	first, lost, silent := Orphan{}, 0, 0
	for range asked {
		switch o := <-answers; {
		case o.err != nil:
			silent++
		case o.ID != "":
			if lost++; o.before(first) {
				first = o.Orphan
			}
			if lost == voters/2+1 { // the rest may be lost with the leader, and could only change whose turn it is
				defer time.AfterFunc(n.patience()/succeedWithin, cancel).Stop()
			}
		}
	}
	n.log.Info(why, "leader", leader, "voters", voters, "lost_it_too", lost, "did_not_answer", silent, "turn_of", first.ID)
	if id, _ := n.Leader(); id != leader || n.ctx.Err() != nil {
		return false, false
	}
	return lost > voters/2 && first.ID == n.cfg.ID, lost <= voters/2 && lost+silent > voters/2
}

// stand has raft in this node stand for election, with the request by which a leader hands its
// leadership over: there is no pre-vote, and the others vote although they do not know yet that
// their leader is gone. The request travels over the transport to the node itself.
func (g *guardedTransport) stand() error {
	self := g.LocalAddr()
	return g.TimeoutNow(raft.ServerID(self), self, &raft.TimeoutNowRequest{RPCHeader: g.header()}, new(raft.TimeoutNowResponse))
}

// RequestVote asks again when a request failed at once: the pool may hold connections to a process
// that was restarted since, and here no pre-vote found them before. Who voted says the same again.
func (g *guardedTransport) RequestVote(id raft.ServerID, to raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return g.pastDeadConnections(func() error { return g.Transport.RequestVote(id, to, req, resp) })
}

// pastDeadConnections repeats a call that fails at once, for each connection that the pool may hold.
func (g *guardedTransport) pastDeadConnections(call func() error) error {
	until := g.mono() + voteAgainWithin
	err := call()
	for n := 0; err != nil && n < rpcPool && g.mono() < until; n++ {
		err = call()
	}
	return err
}
