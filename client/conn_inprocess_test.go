package client

import (
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestAClientInsideANodeOutlivesElections(t *testing.T) {
	t.Parallel()
	c := InProcess(nil)
	defer func() { _ = c.Close() }()
	c.routes.all[0].health.nodeID = "own"
	for term := uint64(1); term <= 3; term++ {
		c.routes.hint(&wirepb.Leader{NodeId: "own", GrpcAddr: "127.0.0.1:1", Term: term})
		if c.routes.term != term {
			t.Fatalf("the client knows term %d, want %d", c.routes.term, term)
		}
	}
}
