package member

import (
	"errors"
	"fmt"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/node"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// addresses knows what other nodes last said of themselves.
type addresses interface{ Node(id string) *boardpb.Node }

// Local is this process as a member of its cluster.
type Local struct {
	Self     *boardpb.Node
	URL      string // where clients reach the HTTP port, or ""
	Book     addresses
	Identity func() (clusterID, clusterName string)
	Waiting  func() string // what the node waits for while it belongs to no cluster

	Node      atomic.Pointer[node.Node] // nil until this node belongs to a cluster
	restoring atomic.Pointer[string]    // how far a snapshot has been read; nil while none is being read
	roster    atomic.Pointer[Roster]

	Leaving  chan struct{} // closed when this node is no longer ready: it will stop
	Draining chan struct{} // closed when nothing new is let in
	Finished chan struct{} // closed when the running calls have had their time to finish
}

// Leader is the hint that every answer carries; nil when nobody is known to lead.
func (m *Local) Leader() *wirepb.Leader {
	n := m.Node.Load()
	if n == nil {
		return nil
	}
	id, term := n.Leader()
	if id == "" {
		return nil
	}
	hint := &wirepb.Leader{NodeId: id, Term: term}
	if known := m.NodeByID(id); known != nil {
		hint.Name, hint.GrpcAddr = known.Name, known.GrpcAddr
	}
	return hint
}

// NodeByID returns what is known of a node, or nil. What the node has said about itself takes precedence over the cluster's
// record.
func (m *Local) NodeByID(id string) *boardpb.Node {
	if id == m.Self.Id {
		return m.Self
	}
	if known := m.Book.Node(id); known != nil {
		return known
	}
	if n := m.Node.Load(); n != nil {
		for _, recorded := range n.View().Cluster().Nodes {
			if recorded.Id == id {
				return recorded
			}
		}
	}
	return nil
}

// Reading notes how far a snapshot was read, for those who ask why this node is not ready.
func (m *Local) Reading(doing string, percent int) {
	if percent >= 100 {
		m.restoring.Store(nil)
		return
	}
	text := fmt.Sprintf(" (%s: %d %%)", doing, percent)
	m.restoring.Store(&text)
}

func (m *Local) progress() string {
	if text := m.restoring.Load(); text != nil {
		return *text
	}
	return ""
}

// NoMember is the refusal of a node whose Raft is not open yet. It says what the node waits for.
func (m *Local) NoMember() *boardpb.Result {
	if cluster, _ := m.Identity(); cluster != "" {
		return refusal.NotDone("this node is starting: it restores its state from disk"+m.progress(), "wait until it is ready, or ask another node")
	}
	message := "this node does not belong to a cluster yet"
	if waits := m.Waiting(); waits != "" {
		message += ": " + waits
	}
	r := refusal.NotDone(message, "wait until it has joined, or ask another node")
	r.Field = boardpb.FieldNoCluster
	return r
}

// Ready returns nil if this node may be given calls: it knows a leader and lags little.
func (m *Local) Ready() error {
	if err := m.NotLeaving(); err != nil {
		return err
	}
	n := m.Node.Load()
	if n == nil {
		return errors.New(m.NoMember().Message)
	}
	if err := n.Ready(); err != nil {
		return fmt.Errorf("%w%s", err, m.progress())
	}
	return nil
}

func (m *Local) NotLeaving() error {
	if concurrent.Closed(m.Leaving) {
		return errors.New("this node is stopping")
	}
	return nil
}

func (m *Local) NotDraining() *boardpb.Result {
	if concurrent.Closed(m.Draining) {
		return refusal.NotDone("this node is stopping", "repeat it at another node")
	}
	return nil
}
