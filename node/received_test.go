package node_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// What the holder of a node's certificate sends reaches raft's main goroutine, and a panic there
// ends the process.
func TestAMalformedRequestOfAPeerTakesNoNodeDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		wires := map[int]node.Transport{}
		c := nodetest.Start(t, nodetest.Options{Wrap: func(i int, tr node.Transport) node.Transport {
			mu.Lock()
			defer mu.Unlock()
			wires[i] = tr
			return tr
		}})
		leader := c.WaitLeader()
		header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte(leader.ID), Addr: []byte(leader.ID)}
		_, term := leader.Node.Leader()
		first := func(l *raft.Log) []*raft.Log { return []*raft.Log{l} }
		for _, m := range c.Members {
			if m == leader {
				continue
			}
			for what, entries := range map[string][]*raft.Log{
				"an entry that is nil":         {nil},
				"a configuration of no use":    first(&raft.Log{Index: 1, Term: term, Type: raft.LogConfiguration, Data: []byte("\xc1")}),
				"a configuration of nobody":    first(&raft.Log{Index: 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{})}),
				"an entry of no known type":    first(&raft.Log{Index: 1, Term: term, Type: 77}),
				"peers as they once were":      first(&raft.Log{Index: 1, Term: term, Type: raft.LogAddPeerDeprecated}),
				"an entry that follows no one": first(&raft.Log{Index: 1 << 40, Term: term, Type: raft.LogNoop}),
			} {
				request := &raft.AppendEntriesRequest{RPCHeader: header, Term: term, Entries: entries}
				if err := wires[leader.Index].AppendEntries(raft.ServerID(m.ID), raft.ServerAddress(m.ID), request, &raft.AppendEntriesResponse{}); err == nil {
					t.Errorf("%s took %s", m.ID, what)
				}
			}
		}
		time.Sleep(10 * time.Second)
		if now := c.Leader(); now != leader {
			t.Errorf("the leader was %s and is %s", leader.ID, now.ID)
		}
	})
}
