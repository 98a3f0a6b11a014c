package cluster

import (
	"strings"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestWithoutALeaderTheTitleShowsTheNewestTerm(t *testing.T) {
	title := statusTitle(&wirepb.StatusResponse{Nodes: []*wirepb.NodeState{{Term: 7}, {Role: "unreachable"}}})
	if !strings.Contains(title, " term 7 ") {
		t.Error(title)
	}
}
