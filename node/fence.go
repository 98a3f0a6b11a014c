package node

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// The read fence proves, without a write and without a clock, that no newer leader existed when
// a round of reads began. Everything this node sends as a leader has a number (sendorder.go). A
// round takes a number and the commit index, and passes when a majority of the voters
// acknowledged, in this term, something that was numbered later.
//
// No newer leader: such an answer was given after the round began, by a voter in this term. Had
// a leader of a higher term been elected before, a majority would have stored that term first,
// and two majorities share a member. An answer to something sent earlier proves nothing, however
// late it arrives; this is why raft's VerifyLeader decides nothing here (RAFT P2).
//
// Rounds may overlap. Nothing above refers to another round: each has its own number and index, and takes both after
// its last read has arrived. So an answer may pass several rounds, but only those that began before its request was
// numbered, and a read never joins a round that is out (rounds.go). Round trips decide only when a round begins.
//
// The index covers every acknowledged write: those of this term were answered by this node after
// its commit index had passed them, and earlier ones are in its log before its Lead, which is
// applied (readyTerm).
//
// The index is reached: after its Lead a term holds commands and configurations only, and the
// state machine counts both (RAFT P6). Raft's own barriers and no-ops never get there, and behind
// one of them an idle node would wait for ever. So nothing in this package calls raft.Barrier, nor
// raft.Restore, which appends a no-op; who needs an entry writes an empty batch (emptyEntry).

// fenceMost bounds how long a round waits for a majority, or for the leader.
const fenceMost = 2 * time.Second

// FenceIndex is the leader's answer to a follower's read: the index that the follower's own
// state has to reach. The error is *NotDone.
func (n *Node) FenceIndex(ctx context.Context) (uint64, error) {
	r, err := n.fence.join(ctx)
	if err != nil {
		return 0, err
	}
	return r.index, nil
}

// fenceRound runs one round of the fence on the leader.
func (n *Node) fenceRound() (index uint64, err error) {
	if err := n.Failure(); err != nil {
		return 0, &NotDone{Why: "this node has stopped: " + err.Error(), Cause: err}
	}
	began := n.transport.order.number() // every read of the round arrived before
	if planted.Bug("M61") {             // the bug: a round that overlaps another takes over its number
		began = n.transport.order.sharedNumber(began)
	}
	term, ready := n.readyTerm()
	if !ready {
		if planted.Bug("M4") && n.raft.State() == raft.Leader { // elected is good enough
			return n.fsm.Applied(), nil
		}
		return 0, n.notLeading()
	}
	index = n.raft.CommitIndex()
	if planted.Bug("M3") {
		err := n.verifyLeader(maxEnqueue).Error()
		return index, err
	}
	changes, settled := n.changes.settled()
	if !settled {
		return n.emptyEntry(term)
	}
	if err := n.awaitMajority(term, began); err != nil {
		return 0, err
	}
	switch after, ready := n.readyTerm(); {
	case !ready || after != term:
		return 0, n.notLeading()
	case n.changes.begunSince(changes):
		return n.emptyEntry(term)
	}
	return index, nil
}

// awaitMajority waits until a majority of the voters acknowledged something of this term that
// was sent after a number was taken.
func (n *Node) awaitMajority(term, after uint64) error {
	voters, missing := n.otherVoters()
	if missing <= 0 {
		return nil // alone
	}
	n.transport.order.rounds.Add(1)
	defer n.transport.order.rounds.Add(-1)
	for _, v := range voters {
		n.transport.probe(v, term)
	}
	patience := time.NewTimer(fenceMost)
	defer patience.Stop()
	for {
		changed, answered := n.LeaderChanged(), n.transport.order.nextAnswer()
		if n.transport.acknowledged(voters, term, after) >= missing {
			return nil
		}
		if now, ready := n.readyTerm(); !ready || now != term {
			return n.notLeading()
		}
		select {
		case <-answered:
		case <-changed:
		case <-patience.C:
			return &NotDone{Why: "no majority of the voters answered the read fence in time",
				Hint: "a majority of the voters must be up and reach each other; try again"}
		case <-n.stop:
			return &NotDone{Why: "this node is stopping"}
		}
	}
}

// otherVoters are the voters beside this node, and how many of them make a majority with it.
func (n *Node) otherVoters() (others []raft.Server, missing int) {
	servers, self, voters := n.servers(), 0, 0
	for _, s := range servers {
		switch {
		case s.Suffrage != raft.Voter:
			continue
		case string(s.ID) == n.cfg.ID:
			self = 1
		default:
			others = append(others, s)
		}
		voters++
	}
	return others, voters/2 + 1 - self
}

// emptyEntry is the fence's way while the voters change: an entry without commands, which a
// majority stores and a deposed leader cannot commit. It costs a log write.
func (n *Node) emptyEntry(term uint64) (index uint64, err error) {
	data, err := encodeBatch(&boardpb.Stamp{Term: term})
	if err != nil {
		return 0, &NotDone{Why: "an empty entry cannot be encoded: " + err.Error(), Cause: err}
	}
	ctx, cancel := context.WithTimeout(n.ctx, fenceMost)
	defer cancel()
	future := n.raft.Apply(data, fenceMost)
	if err := n.await(ctx, future); err != nil {
		n.transfer.heard(err)
		e := n.notLeading()
		e.Why, e.Cause = "the read fence did not pass: "+err.Error(), err
		return 0, e
	}
	if applied, _ := future.Response().(*fsm.Applied); applied == nil || applied.Voided {
		return 0, n.notLeading()
	}
	return future.Index(), nil
}

// askLeader runs one round of the fence for the reads of a follower.
func (n *Node) askLeader() (index uint64, err error) {
	if err := n.Failure(); err != nil {
		return 0, &NotDone{Why: "this node has stopped: " + err.Error(), Cause: err}
	}
	ctx, cancel := context.WithTimeout(n.whileLed(), fenceMost) // a leader that is one no more may never answer
	defer cancel()
	id, _ := n.Leader()
	if id == "" || id == n.cfg.ID || n.cfg.Peers == nil {
		return 0, n.notLeading()
	}
	if index, err = n.cfg.Peers.Fence(ctx, id); err != nil {
		e := n.notLeading()
		e.Why, e.Cause = "the leader did not answer the read fence: "+err.Error(), err
		return 0, e
	}
	return index, nil
}
