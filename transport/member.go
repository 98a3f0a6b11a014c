package transport

import (
	"errors"
	"fmt"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// addresses knows what other nodes last said of themselves.
type addresses interface{ node(id string) *boardpb.Node }

// localMember is this process as a member of its cluster.
type localMember struct {
	self     *boardpb.Node
	book     addresses
	identity func() (clusterID, clusterName string)
	waiting  func() string // what a fresh node waits for

	node      atomic.Pointer[node.Node] // nil until this node belongs to a cluster
	restoring atomic.Pointer[string]    // how far a snapshot was read; nil: none is

	leaving  chan struct{} // closed when this node is no longer ready: it will stop
	draining chan struct{} // closed when nothing new is let in
	finished chan struct{} // closed when the time for finishing is over
}

// leader is the hint that every answer carries; nil when nobody is known to lead.
func (m *localMember) leader() *wirepb.Leader {
	n := m.node.Load()
	if n == nil {
		return nil
	}
	id, term := n.Leader()
	if id == "" {
		return nil
	}
	hint := &wirepb.Leader{NodeId: id, Term: term}
	if known := m.nodeByID(id); known != nil {
		hint.Name, hint.GrpcAddr = known.Name, known.GrpcAddr
	}
	return hint
}

// nodeByID answers what is known of a node: what it says of itself before what is recorded.
func (m *localMember) nodeByID(id string) *boardpb.Node {
	if id == m.self.Id {
		return m.self
	}
	if known := m.book.node(id); known != nil {
		return known
	}
	if n := m.node.Load(); n != nil {
		for _, recorded := range n.View().Cluster().Nodes {
			if recorded.Id == id {
				return recorded
			}
		}
	}
	return nil
}

// reading notes how far a snapshot was read, for those who ask why this node is not ready.
func (m *localMember) reading(doing string, percent int) {
	if percent >= 100 {
		m.restoring.Store(nil)
		return
	}
	text := fmt.Sprintf(" (%s: %d %%)", doing, percent)
	m.restoring.Store(&text)
}

func (m *localMember) progress() string {
	if text := m.restoring.Load(); text != nil {
		return *text
	}
	return ""
}

// noMember answers a call to a fresh node, with what it waits for.
func (m *localMember) noMember() *boardpb.Result {
	if cluster, _ := m.identity(); cluster != "" {
		return notDone("this node is starting: it restores its state from disk"+m.progress(), "wait until it is ready, or ask another node")
	}
	message := "this node does not belong to a cluster yet"
	if waits := m.waiting(); waits != "" {
		message += ": " + waits
	}
	return notDone(message, "wait until it has joined, or ask another node")
}

// ready answers nil when this node may be given calls: it knows a leader and lags little.
func (m *localMember) ready() error {
	if err := m.notLeaving(); err != nil {
		return err
	}
	n := m.node.Load()
	if n == nil {
		return errors.New(m.noMember().Message)
	}
	if err := n.Ready(); err != nil {
		return fmt.Errorf("%w%s", err, m.progress())
	}
	return nil
}

func (m *localMember) notLeaving() error {
	select {
	case <-m.leaving:
		return errors.New("this node is stopping")
	default:
		return nil
	}
}

func (m *localMember) notDraining() *boardpb.Result {
	select {
	case <-m.draining:
		return notDone("this node is stopping", "repeat it at another node")
	default:
		return nil
	}
}
