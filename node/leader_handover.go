package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/testing/planted"
)

// A leader that hands over waits up to 2 s, plus a few round trips, for a voter that has caught up. If it hands over because it
// is short of disk space, it takes only a voter that also reports itself ready.

// Raft refuses every write during a transfer, and left to itself it picks the voter with the longest
// log, dead or alive. So the leader first finds a successor that answers, while writes go on.

// StepDown hands the leadership over, to a given node (id or name) or to a voter that answers and
// is up to date. If that voter does not take it, the next one is asked. A transfer may still
// fail: the answer is what happened.
func (n *Node) StepDown(ctx context.Context, to string) error {
	if n.raft.State() != raft.Leader {
		return n.notLeading()
	}
	const mustBeReady = false // a voter that is up to date will do
	voters, _ := n.otherVoters()
	if to == "" {
		if len(voters) == 0 {
			return &NotDone{Why: "the leadership was not handed over: this node is the only voter", Hint: "add another voter first"}
		}
		return n.transferToOneOf(ctx, voters, mustBeReady)
	}
	rec, s, err := n.member(to)
	if err != nil || rec.Id == n.cfg.ID {
		return err
	}
	if s.Suffrage == raft.Voter {
		err := n.transferToOneOf(ctx, []raft.Server{s}, mustBeReady)
		if err == nil || n.alive(s.ID) || !n.IsLeader() {
			return err
		}
		// The voter does not answer, and this node still leads. The refusal below explains that better than err does.
	}
	return refuse(boardpb.Code_CODE_WRONG_STATE, hint.New("`{status}` shows the voters that answer"),
		"node %s cannot lead: it is not a voter that answers", rec.Name)
}

// transferToOneOf offers the leadership to each suitable voter at most once, until another node leads.
func (n *Node) transferToOneOf(ctx context.Context, voters []raft.Server, mustBeReady bool) error {
	ctx, cancel := context.WithTimeout(ctx, dutyTimeout)
	defer cancel()
	err := errors.New("no other voter is up to date and ready to lead")
	for ctx.Err() == nil {
		next, found := n.successor(ctx, voters, mustBeReady)
		if n.raft.State() != raft.Leader {
			err = n.awaitOtherLeader(ctx) // an earlier offer may have been taken late
			break
		}
		if !found {
			break
		}
		if err = n.offer(ctx, next); err == nil {
			break
		}
		voters = slices.DeleteFunc(voters, func(s raft.Server) bool { return s.ID == next.ID })
	}
	if err != nil {
		return notDoneWith("the leadership was not handed over: "+err.Error(), err, hint.New("`{status}` shows the state of each voter"))
	}
	return nil
}

// successor finds the first voter that proves to hold the leader's whole log and calls itself ready.
// Unless mustBeReady is set, one that is not ready will do when there is no better one.
func (n *Node) successor(ctx context.Context, voters []raft.Server, mustBeReady bool) (next raft.Server, found bool) {
	// The planted bug takes the first voter, dead or alive.
	if planted.Bug("M44") && len(voters) > 0 {
		return voters[0], true
	}
	ctx, cancel := context.WithTimeout(ctx, rollCallWait+coldCall*n.transport.trips.farthestVoter())
	defer cancel()
	type answer struct {
		voter           raft.Server
		upToDate, ready bool
	}
	answers := make(chan answer, len(voters))
	call := n.beginRollCall()
	last := n.raft.LastIndex()
	for _, s := range voters {
		n.futures.Go(func() {
			upToDate := call.await(ctx, func() bool { return call.answered(s.ID, last) })
			answers <- answer{s, upToDate, upToDate && (n.cfg.PeerReady == nil || n.cfg.PeerReady(ctx, string(s.ID)))}
		})
	}
	for range voters {
		switch a := <-answers; {
		case a.ready:
			return a.voter, true
		case a.upToDate && !found && !mustBeReady:
			next, found = a.voter, true
		}
	}
	return next, found
}

// offer makes one transfer and waits for the election that it causes.
func (n *Node) offer(ctx context.Context, to raft.Server) (err error) {
	// Raft may still be busy with a transfer that it has reported as failed, so the call is repeated until raft accepts it.
	n.poll(ctx, func() bool {
		err = n.await(ctx, n.raft.LeadershipTransferToServer(to.ID, to.Address))
		n.transfer.heard(err)
		return !errors.Is(err, raft.ErrLeadershipTransferInProgress)
	})
	if err != nil && n.raft.State() == raft.Leader {
		return err
	}
	return n.awaitOtherLeader(ctx)
}

// awaitOtherLeader waits for the end of an election, after this node has stopped leading.
func (n *Node) awaitOtherLeader(ctx context.Context) error {
	var leader string
	n.poll(ctx, func() bool {
		leader, _ = n.Leader()
		return leader != ""
	})
	if leader == "" || leader == n.cfg.ID {
		return errors.New("no other node won the election")
	}
	return nil
}

// offerWait is how long a voter may take to answer an offer.
func (n *Node) offerWait() time.Duration {
	return max(n.given.Election, n.patience(), min(leastPatience, n.cfg.Timing.Election))
}

// TimeoutNow tells a peer to stand for election, and gives up after offerWait.
// Raft refuses writes until this call returns, which takes rpcTimeout if the peer hangs.
func (g *guardedTransport) TimeoutNow(id raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if g.offerWait == nil || planted.Bug("M44") {
		return g.Transport.TimeoutNow(id, to, req, resp)
	}
	var answer raft.TimeoutNowResponse // the call may outlive resp
	done := make(chan error, 1)
	go func() { done <- g.Transport.TimeoutNow(id, to, req, &answer) }()
	select {
	case err := <-done:
		*resp = answer
		return err
	case <-time.After(g.offerWait()):
		return errors.New("the node did not answer the offer of leadership in time")
	}
}
