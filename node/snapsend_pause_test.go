package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestALargeSnapshotForAMissingNodeIsTriedAgainLateOrWhenThatNodeIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, alone := raft.NewInmemTransport("leader")
		n := &Node{transport: guardTransport(alone, func() time.Duration { return 0 })}
		attempt := func() time.Duration {
			began := time.Now()
			if n.transport.InstallSnapshot("away", "away", &raft.InstallSnapshotRequest{Size: 3 << 30}, nil, nil) == nil {
				t.Fatal("it was sent")
			}
			return time.Since(began)
		}
		if took := attempt(); took < 5*time.Minute {
			t.Errorf("Raft may read the file again after %v", took)
		}
		time.AfterFunc(time.Second, func() { n.Greeted("away") })
		if took := attempt(); took != time.Second {
			t.Errorf("the node was back after a second, and waited for %v", took)
		}
	})
}
