package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// This file works out how many more voters the cluster can lose. A count of the voters that answer would be too high, because
// some may lag, be cut off from each other, or be too far apart for their timeouts.

const (
	chosenLease      = 2 * time.Second // Raft's leader lease, if no flag sets it
	longestRoundTrip = chosenLease / 2 // the longest round trip at which a leader can keep that lease
)

// quorum judges which voters could commit together.
type quorum struct {
	nodes    []*wirepb.NodeState
	voters   int
	expected uint64 // the log entry that every node should have; see expectedEntry
	timingOf func(id string) node.Timing
	overdue  map[string]bool // the nodes that have lacked a committed entry for longer than overdueAfter
}

// overdueAfter is how long a node may lack a committed entry before it counts as lagging. Counting the missing entries is not
// enough, because a few large ones can take minutes on a slow link.
const overdueAfter = 10 * time.Second

// quorumOf judges the states that this node gathered. before is its own status from before it asked.
func (s *Monitor) quorumOf(n *node.Node, before node.Status, nodes []*wirepb.NodeState) quorum {
	after := n.Status()
	q := quorum{nodes: nodes, voters: len(before.Voters), expected: expectedEntry(nodes, before, after), timingOf: s.timingOf, overdue: map[string]bool{}}
	for _, state := range nodes {
		switch {
		case state.UptimeMs <= firstContactMs: // it has only just started
		// The state is this node's own. The node cannot know the age of an entry that it lacks, so it uses the age of its last
		// entry. After an idle time that entry is old anyway, so a single missing entry does not count.
		case state.Id == after.ID:
			q.overdue[state.Id] = after.LastLog+1 < newestCommit(nodes) && n.EntryAge(after.LastLog) > overdueAfter
		case state.LastLog < before.Commit:
			q.overdue[state.Id] = n.EntryAge(state.LastLog+1) > overdueAfter
		}
	}
	return q
}

// canLose is how many more voters may fail, whichever they are, before writes stop.
func (q quorum) canLose() (spare int) {
	able := slices.DeleteFunc(slices.Clone(q.nodes), func(n *wirepb.NodeState) bool { return !q.helps(n) })
	works := make([][]bool, len(able))
	for i, a := range able {
		for _, b := range able {
			connected := !blocked(a, b) && !blocked(b, a)
			works[i] = append(works[i], connected && !q.tooFar(a, b) && !q.tooFar(b, a))
		}
	}
	majority := q.voters/2 + 1
	noneLost := make([]bool, len(able))
	for survives(works, noneLost, 0, spare+1, majority) {
		spare++
	}
	return spare
}

// survives tells whether some voter still reaches a majority after further losses, whichever voters they hit. lost marks the
// voters that are lost already, and more is the number of further losses. survives tries each choice of them among the voters
// from index first on. works[i][j] says that voters i and j can commit together.
func survives(works [][]bool, lost []bool, first, more, majority int) bool {
	safeLeaders := 0 // the voters that keep a majority whoever else is lost
	for i, links := range works {
		reached := 0
		for j, ok := range links {
			if ok && !lost[i] && !lost[j] {
				reached++
			}
		}
		if reached >= majority+more {
			safeLeaders++
		}
	}
	if safeLeaders > more { // the further losses cannot hit all of them
		return true
	}
	if more == 0 || len(works) < majority+more { // no choices are left to try, or too few voters would remain
		return false
	}
	for i := first; i+more <= len(works); i++ {
		lost[i] = true
		ok := survives(works, lost, i+1, more-1, majority)
		lost[i] = false
		if !ok {
			return false
		}
	}
	return true
}

// helps tells whether a node could acknowledge the next write. Every node is unready for a moment after a start or an
// election, which does not count against it.
func (q quorum) helps(n *wirepb.NodeState) bool {
	if !answeringVoter(n) || q.lags(n) || n.Condition == receivingSnapshot {
		return false
	}
	return n.Ready || isBehind(n.Condition) || n.Condition == awaitsLeader
}

func answeringVoter(n *wirepb.NodeState) bool {
	return n.Suffrage == "voter" && n.Role != "unreachable"
}

func (q quorum) lags(n *wirepb.NodeState) bool {
	return n.LastLog+farBehind < q.expected || q.overdue[n.Id]
}

func roundTrip(from, to *wirepb.NodeState) *wirepb.RoundTrip {
	for _, trip := range from.RoundTrips {
		if trip.NodeId == to.Id {
			return trip
		}
	}
	return nil
}

// blocked tells whether the pings from one node to another fail. It ignores a node that has just started, because the failed
// pings may be older than its start.
func blocked(from, to *wirepb.NodeState) bool {
	return roundTrip(from, to).GetUnreachable() && to.UptimeMs > firstContactMs
}

// distance is the round trip between two nodes, or zero if neither has measured it.
func distance(a, b *wirepb.NodeState) time.Duration {
	there, back := roundTrip(a, b).GetMs(), roundTrip(b, a).GetMs()
	return time.Duration(min(cmp.Or(there, back), cmp.Or(back, there)) * float64(time.Millisecond))
}

// leaseBound returns the flag that decides a node's lease, and its value. The flag is "" if the node chooses.
func leaseBound(t node.Timing) (flag string, value time.Duration) {
	switch {
	case t.Lease > 0:
		return "--leader-lease-timeout", t.Lease
	case t.Heartbeat > 0 && t.Heartbeat < chosenLease:
		return "--heartbeat-timeout", t.Heartbeat
	case t.Election > 0 && t.Election < chosenLease:
		return "--election-timeout", t.Election
	}
	return "", chosenLease
}

// tooFar tells whether a leader would lose its lease if it depended on that follower.
func (q quorum) tooFar(leader, follower *wirepb.NodeState) bool {
	_, lease := leaseBound(q.timingOf(leader.Id))
	return distance(leader, follower) > lease/2
}

// warnings gives the reasons for a low canLose that the nodes' own notes do not show.
func (q quorum) warnings() (warnings []string) {
	voters := slices.DeleteFunc(slices.Clone(q.nodes), func(n *wirepb.NodeState) bool {
		// Skip nodes that are catching up, because the log that they receive delays their pings.
		return !answeringVoter(n) || isBehind(n.Condition)
	})
	for _, n := range voters {
		var cutOff []string
		for _, from := range voters {
			if blocked(from, n) {
				cutOff = append(cutOff, from.Name)
			}
		}
		if len(cutOff) > 0 {
			warnings = append(warnings, fmt.Sprintf("%s cannot reach the Raft port of node %s, %s: check the firewall and its --advertise",
				strings.Join(cutOff, " and "), n.Name, n.RaftAddr))
		}
		if n.Ready && q.lags(n) {
			warnings = append(warnings, fmt.Sprintf("node %s lacks %d log entries, so it cannot stand in for another voter: check its disk and its link",
				n.Name, max(q.expected, newestCommit(q.nodes))-n.LastLog))
		}
		farthest := slices.MaxFunc(voters, func(a, b *wirepb.NodeState) int { return cmp.Compare(distance(n, a), distance(n, b)) })
		if q.tooFar(n, farthest) {
			warnings = append(warnings, q.timeoutWarning(n, farthest))
		}
	}
	return warnings
}

func (q quorum) timeoutWarning(n, far *wirepb.NodeState) string {
	flag, value := leaseBound(q.timingOf(n.Id))
	trip, next := distance(n, far), "restart it without that flag"
	if trip > longestRoundTrip {
		next = fmt.Sprintf("restart it with --leader-lease-timeout %v and no shorter timeout", (3*trip).Truncate(time.Second)+time.Second)
	} else if len(n.RoundTrips) == 0 {
		next = "upgrade it, and run it without that flag"
	}
	return fmt.Sprintf("node %s runs with %s %v, which is too short for its round trip of %v to node %s: %s",
		n.Name, cmp.Or(flag, "the default lease of"), value, trip.Round(time.Millisecond), far.Name, next)
}

// timingOf assumes this node's own flags for a member that has not yet told its own.
func (s *Monitor) timingOf(id string) node.Timing {
	if t, known := s.Links.Timing(id); known {
		return t
	}
	return s.Timing
}
