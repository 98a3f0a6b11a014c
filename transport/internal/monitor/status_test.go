package monitor

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestAnElectionCountsOnceHoweverOftenItsLeadershipWasOpened(t *testing.T) {
	record := &boardpb.ClusterRecord{Leaderships: []*boardpb.Leadership{
		{Term: 2, NodeId: "a"}, {Term: 2, NodeId: "a"}, {Term: 2, NodeId: "a", Resumed: true},
		{Term: 3, NodeId: "a"}, {Term: 4, NodeId: "b"},
	}}
	if got := leaderChanges(record); got != 3 {
		t.Errorf("three elections count as %d", got)
	}
}
