package monitor

import (
	"context"
	"fmt"
	"slices"

	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// farBehind is how many committed entries a voter may lack and still count as a help to the next commit.
const farBehind = 2048

// CatchingUp tells whether a node waits for the log, and not for a majority.
func CatchingUp(n *node.Node) bool {
	s := n.Status()
	return s.Note != nil && (s.LastLog == 0 || isBehind(conditionFor(s.Note)))
}

// askMembers returns the state of every member, and the number of voters.
func (s *Monitor) askMembers(ctx context.Context, own node.Status) (states []*wirepb.NodeState, voters int) {
	if own.Suffrage != "none" {
		states = s.AskStates(ctx, slices.Concat(own.Voters, own.Nonvoters))
		for _, state := range states { // suffrage as this node knows it
			if state.Suffrage = "voter"; slices.Contains(own.Nonvoters, state.Id) {
				state.Suffrage = "nonvoter"
			}
		}
		return states, len(own.Voters)
	}
	// This node's log has not reached its own admission, so it does not name today's members.
	states = s.AskStates(ctx, s.Links.Known())
	for _, state := range states {
		if state.Role == "unreachable" { // the cautious guess
			state.Suffrage = "voter"
		}
		if state.Suffrage == "voter" {
			voters++
		}
	}
	return states, voters
}

func newestCommit(nodes []*wirepb.NodeState) (commit uint64) {
	for _, n := range nodes {
		commit = max(commit, n.Commit)
	}
	return commit
}

// noteProgress writes into the note of each node that is catching up how far it has to go. Such a node cannot say that itself,
// because it knows only of the commits that have reached it.
func noteProgress(nodes []*wirepb.NodeState) {
	goal := newestCommit(nodes)
	for _, n := range nodes {
		if n.Condition == behindLeader && !n.ToldToStop && n.Applied < goal {
			n.Note = fmt.Sprintf("catching up: entry %d of %d (%d %%)", n.Applied, goal, 100*n.Applied/goal)
		}
	}
}

// expectedEntry is the entry that every node should have had when it answered. That is this node's commit index from
// before it asked, so that a slow answer never looks like lag, unless this node is itself far behind.
func expectedEntry(nodes []*wirepb.NodeState, before, after node.Status) uint64 {
	if newest := newestCommit(nodes); after.LastLog+farBehind < newest {
		return newest
	}
	return before.Commit
}
