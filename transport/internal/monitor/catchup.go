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

// CatchingUp tells whether a node is unready because it still lacks log entries, and not because the cluster lacks a majority.
func CatchingUp(n *node.Node) bool {
	s := n.Status()
	return s.Note != nil && (s.LastLog == 0 || isBehind(conditionFor(s.Note)))
}

// askMembers returns the state of every member, and the number of voters.
func (s *Monitor) askMembers(ctx context.Context, own node.Status) (states []*wirepb.NodeState, voters int) {
	if own.Suffrage != "none" {
		states = s.AskStates(ctx, slices.Concat(own.Voters, own.Nonvoters))
		for _, state := range states { // use this node's view of who votes, instead of what each node says
			state.Suffrage = "voter"
			if slices.Contains(own.Nonvoters, state.Id) {
				state.Suffrage = "nonvoter"
			}
		}
		return states, len(own.Voters)
	}
	// This node's log does not yet hold the entry that admitted it, so the log does not list today's members. Ask every node
	// whose address is known instead.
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

// expectedEntry returns the log entry that every node should have had when it answered. before and after are this node's status
// from before and after it asked them. The result is the commit index in before, so that a slow answer never looks like lag. If
// this node is itself far behind, it is the highest commit index of any node instead.
func expectedEntry(nodes []*wirepb.NodeState, before, after node.Status) uint64 {
	if newest := newestCommit(nodes); after.LastLog+farBehind < newest {
		return newest
	}
	return before.Commit
}
