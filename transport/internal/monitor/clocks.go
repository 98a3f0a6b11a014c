package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// wall is the clock with which this node would stamp entries.
func (s *Monitor) wall() time.Time {
	if n := s.Member.Node.Load(); n != nil {
		return n.Wall()
	}
	return time.Now()
}

// clockAhead returns how many ms another node's clock is certainly ahead of this node's; a negative result means behind. The
// other node read its clock (wallMs) at some moment between asked and answered. Only the distance from that interval counts, so a
// slow answer never looks like skew.
func clockAhead(asked, answered time.Time, wallMs int64) int64 {
	return max(0, wallMs-answered.UnixMilli()) + min(0, wallMs-asked.UnixMilli())
}

// clockWarnings names the two nodes whose clocks are furthest apart, if they differ so much that timestamps could jump back at a
// change of leader.
func clockWarnings(nodes []*wirepb.NodeState) []string {
	known := slices.DeleteFunc(slices.Clone(nodes), func(n *wirepb.NodeState) bool { return n.WallMs == 0 })
	if len(known) == 0 {
		return nil
	}
	byClock := func(a, b *wirepb.NodeState) int { return cmp.Compare(a.ClockAheadMs, b.ClockAheadMs) }
	behind, ahead := slices.MinFunc(known, byClock), slices.MaxFunc(known, byClock)
	skewMs := ahead.ClockAheadMs - behind.ClockAheadMs
	if skewMs <= state.WallSlackMs {
		return nil
	}
	skew := (time.Duration(skewMs) * time.Millisecond).Round(100 * time.Millisecond)
	return []string{fmt.Sprintf("the clock of node %s is %v ahead of that of node %s, and timestamps follow the leader's clock: "+
		"run `timedatectl` on both, and turn time synchronization on", ahead.Name, skew, behind.Name)}
}
