package monitor

import (
	"raftboard/node"
	"raftboard/node/notready"
	wirepb "raftboard/transport/pb"
)

const (
	well              = wirepb.NodeCondition_NODE_CONDITION_WELL
	outOfService      = wirepb.NodeCondition_NODE_CONDITION_OUT_OF_SERVICE
	awaitsLeader      = wirepb.NodeCondition_NODE_CONDITION_AWAITS_LEADER
	catchingUp        = wirepb.NodeCondition_NODE_CONDITION_CATCHING_UP
	behindLeader      = wirepb.NodeCondition_NODE_CONDITION_BEHIND_LEADER
	receivingSnapshot = wirepb.NodeCondition_NODE_CONDITION_RECEIVING_SNAPSHOT
	replaying         = wirepb.NodeCondition_NODE_CONDITION_REPLAYING
	lostWrites        = wirepb.NodeCondition_NODE_CONDITION_LOST_WRITES
	skippedSnapshot   = wirepb.NodeCondition_NODE_CONDITION_SKIPPED_SNAPSHOT
	surplusVoter      = wirepb.NodeCondition_NODE_CONDITION_SURPLUS_VOTER
)

// conditionFor is the condition of a node that is not ready for this reason.
func conditionFor(reason error) wirepb.NodeCondition {
	return [...]wirepb.NodeCondition{
		notready.OutOfService:      outOfService,
		notready.AwaitsLeader:      awaitsLeader,
		notready.CatchingUp:        catchingUp,
		notready.BehindLeader:      behindLeader,
		notready.ReceivingSnapshot: receivingSnapshot,
		notready.Replaying:         replaying,
		notready.LostWrites:        lostWrites,
	}[notready.KindOf(reason)]
}

// remark returns the condition and the note of this node when it is ready.
func (s *Monitor) remark(own node.Status) (wirepb.NodeCondition, string) {
	switch surplus := s.surplusNote(own); {
	case own.LostWrites:
		return lostWrites, own.Warning
	case own.Warning != "":
		return skippedSnapshot, own.Warning
	case surplus != "":
		return surplusVoter, surplus
	}
	return well, ""
}

// isBehind tells whether a node is unready because it has yet to receive or apply the log, and not for lack of a majority.
func isBehind(c wirepb.NodeCondition) bool {
	return c == catchingUp || c == behindLeader || c == receivingSnapshot || c == replaying
}
