package node

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// Outage says why this node cannot serve: it replays its log, or it reaches no majority. Otherwise it returns nil, also during an
// ordinary election. The answer names no other node, because it also goes to callers whose credential cannot be checked.
func (n *Node) Outage() *NotDone {
	if applied, goal, replays := n.replay(); replays {
		return &NotDone{Why: fmt.Sprintf("the node replays its log after a restart, and is at entry %d of %d", applied, goal),
			Hint: "repeat it in a moment", field: boardpb.FieldReplay, got: applied, limit: goal}
	}
	if id, _ := n.Leader(); id != "" {
		return nil
	}
	voters, missing := n.transport.trips.votersMissing(n.servers())
	if reached, needed := voters-missing, voters/2+1; missing > 0 && reached < needed {
		return &NotDone{Why: fmt.Sprintf("no leader is known, because this node cannot reach a majority: it counts %d of the %d voters, and needs %d", reached, voters, needed),
			Hint:  "nothing was done; bring the other nodes back, or, if they are gone for good, see `raftboard recover --help`",
			field: boardpb.FieldMajority, got: uint64(reached), limit: uint64(needed)}
	}
	return nil
}

// Unapplied counts the entries that this node had applied before it restarted, and has not applied again.
func (n *Node) Unapplied() uint64 {
	// The mark is the newest entry that this node has ever applied. It is read first, because both numbers rise, and the other
	// order could count entries that were applied in between.
	before := n.marker.mark.Load().Index
	return before - min(before, n.fsm.Applied())
}

// replay tells whether the node is now applying the entries that Unapplied counts. That begins when a leader has confirmed that
// they are committed.
func (n *Node) replay() (applied, goal uint64, replays bool) {
	goal = n.marker.mark.Load().Index
	applied = n.fsm.Applied()
	return applied, goal, applied < goal && goal <= n.raft.CommitIndex()
}
