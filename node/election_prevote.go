package node

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// Raft gets timeouts that are long enough for any link. With those alone, a cluster would be without a leader for seconds after a
// start or a partition. So the node asks for pre-votes sooner and more often. A pre-vote raises no term, and a voter that has a
// leader refuses it.

// campaignPause differs from node to node, so that they do not split the votes.
func (n *Node) campaignPause() time.Duration {
	patience := n.patience()
	return patience + rand.N(patience)
}

// campaignLoop starts a campaign early on a follower that has had no leader since its start, or none for a heartbeat timeout. It
// does not run if the operator has set that timeout.
func (n *Node) campaignLoop() {
	for n.given.Heartbeat == 0 {
		select {
		case <-time.After(n.campaignPause()):
		case <-n.stop:
			return
		}
		if n.raft.State() != raft.Follower || time.Since(n.raft.LastContact()) < n.cfg.Timing.Heartbeat {
			continue
		}
		// Raft has no call that starts a campaign, but it checks for its leader at once when its heartbeat timeout gets shorter.
		// So the loop lengthens the timeout by a nanosecond, and sets it back.
		usual := n.raft.ReloadableConfig()
		longer := usual
		longer.HeartbeatTimeout++
		longer.ElectionTimeout++
		for _, config := range []raft.ReloadableConfig{longer, usual} {
			if err := n.raft.ReloadConfig(config); err != nil {
				n.log.Warn("this node could not campaign early", "error", err)
			}
		}
	}
}

// awaitNextPreVote pauses, and tells whether to ask a voter again that has not granted its pre-vote.
func (n *Node) awaitNextPreVote(term uint64) bool {
	if n.given.Heartbeat != 0 || n.given.Election != 0 {
		return false
	}
	select {
	case <-time.After(n.campaignPause()):
		return n.opened.Load() && n.raft.State() == raft.Candidate && n.raft.CurrentTerm() < term
	case <-n.stop:
		return false
	}
}

// RequestPreVote asks until the voter agrees, knows a newer term, or raft begins its next campaign.
func (g *guardedTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	g.campaign.Store(req) // raft makes one request for each campaign
	for {
		err := g.pastDeadConnections(func() error { return g.Transport.RequestPreVote(id, to, req, resp) })
		decided := err == nil && (resp.Granted || resp.Term > req.Term)
		if decided || g.askAgain == nil || !g.askAgain(req.Term) {
			return err
		}
		if g.campaign.Load() != req { // the next campaign began during the pause
			return err
		}
	}
}
