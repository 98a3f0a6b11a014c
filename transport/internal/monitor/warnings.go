package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// maxCapWarnings keeps the single line of `status --check` readable beside thousands of boards.
const maxCapWarnings = 5

// capWarnings names the open boards that are nearly full, the fullest first.
func capWarnings(boards []*wirepb.BoardRow) (warnings []string) {
	percent := func(b *wirepb.BoardRow) uint64 { return 100 * b.LiveBytes / b.MaxBytes }
	full := slices.DeleteFunc(slices.Clone(boards), func(b *wirepb.BoardRow) bool {
		return b.ClosedRev != 0 || b.MaxBytes == 0 || percent(b) < board.NearlyFullPercent
	})
	slices.SortStableFunc(full, func(a, b *wirepb.BoardRow) int { return cmp.Compare(percent(b), percent(a)) })
	for i, b := range full {
		if i == maxCapWarnings {
			return append(warnings, fmt.Sprintf("%d boards in all are at least %d %% full: see `raftboard board list -o json`", len(full), board.NearlyFullPercent))
		}
		warnings = append(warnings, fmt.Sprintf("board %[1]s is %[2]d %% full: remove finished items with `raftboard purge PATTERN --state done -b %[1]s`, "+
			"or raise the cap with `raftboard board settings max_board_bytes=N -b %[1]s`", b.Name, percent(b)))
	}
	return warnings
}

// snapshotWarnings names the nodes that found a damaged snapshot when they started.
func snapshotWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if n.Condition == skippedSnapshot {
			warnings = append(warnings, "node "+n.Name+" "+n.Note)
		}
	}
	return warnings
}

// firstContactMs is far longer than a leader needs to call a node that has just started.
const firstContactMs = 10_000

// raftPortWarnings names the nodes that answer on their gRPC port, but have never heard from the leader on their Raft port.
func raftPortWarnings(leader *wirepb.Leader, nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		isFollower := leader != nil && n.Id != leader.NodeId && n.Role == "follower"
		neverHeard := n.LastLog == 0 && n.LastContactMs < 0 && !isBehind(n.Condition)
		if isFollower && neverHeard && n.UptimeMs > firstContactMs {
			warnings = append(warnings, fmt.Sprintf("node %s has not heard from the leader: check that the other nodes can reach its Raft port, %s", n.Name, n.RaftAddr))
		}
	}
	return warnings
}

// levelWarnings names the members whose highest allowed feature level is below the level that the cluster has reached.
func levelWarnings(cluster *boardpb.ClusterRecord) (warnings []string) {
	for _, rec := range cluster.GetNodes() {
		if !rec.Removed && rec.MaxLevel < cluster.Level {
			warnings = append(warnings, fmt.Sprintf("node %s allows feature level %d, but the cluster has reached level %d and cannot go back: "+
				"run it with the new binary and without --max-feature-level", rec.Name, rec.MaxLevel, cluster.Level))
		}
	}
	return warnings
}

// unservedWarnings says what keeps a cluster from serving its boards. A node that is not ready cannot tell, because it may be
// replaying the old part of its log.
func unservedWarnings(cluster *boardpb.ClusterRecord, isReady bool) []string {
	if refused, is := errors.AsType[*node.Refused](node.CheckServed(cluster)); is && isReady {
		return []string{refused.Result.Message + ": " + refused.Result.Hint}
	}
	return nil
}
