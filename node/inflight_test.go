package node_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestP9TheWaitForAnEntryEndsWhenRaftHasStopped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		c.Isolate(leader.Index)
		ended := make(chan struct{})
		close(ended)
		future := leader.Node.Library().Apply([]byte("never commits"), time.Second)
		if err := node.ErrorOrAbandoned(future, ended); !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("the wait ended with %v", err)
		}
	})
}
