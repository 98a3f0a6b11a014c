package node

import (
	"time"

	"github.com/hashicorp/raft"
)

// What the tests of the library's faults need from inside.

// Guarded is a transport as a node gives it to raft. Raft closes it.
func Guarded(tr Transport) Transport {
	began := time.Now()
	g := guardTransport(tr, func() time.Duration { return time.Since(began) })
	go g.receive()
	return releasing{g}
}

type releasing struct{ *guardedTransport }

func (r releasing) Close() error {
	r.release()
	return r.guardedTransport.Close()
}

// ClearDivergentLog is what a node does before raft starts.
func ClearDivergentLog(log raft.LogStore, snaps raft.SnapshotStore) error {
	metas, err := snaps.List()
	if err != nil || len(metas) == 0 {
		return err
	}
	_, err = clearDivergentLog(log, metas[0])
	return err
}

// Library is the raft of a node.
func (n *Node) Library() *raft.Raft { return n.raft }

// Suspect makes a node compare digests, as a tick with another digest does.
func (n *Node) Suspect(index uint64) { n.suspect(index) }

// RequestLead asks for a Lead of the current term, as the lead loop does after it found none.
func (n *Node) RequestLead(resumed bool) {
	n.proposer.requestLead(lead{term: n.raft.CurrentTerm(), resumed: resumed})
}

// RoleChanged tells Config.Roles what the node is, as a change does.
func (n *Node) RoleChanged() { n.roles.changed() }

// ChangeBegins is a change of the voters that does not end until the function it answers is called.
func (n *Node) ChangeBegins() (ends func()) {
	n.changes.begun.Add(1)
	return func() { n.changes.ended.Add(1) }
}

// Rounds counts the rounds of the leader's fence so far.
func (n *Node) Rounds() uint64 { return n.fence.count.Load() }

// Log reads an entry of a node's log.
func (n *Node) Log(index uint64, l *raft.Log) error { return n.stores.Log.GetLog(index, l) }

// LetTransfersHang takes the bound off TimeoutNow, so that a test can keep raft's transfer flag set.
func (n *Node) LetTransfersHang() { n.transport.offerWait = nil }

// ErrorOrAbandoned is a constant: errorOrAbandoned for the tests.
var ErrorOrAbandoned = errorOrAbandoned

// SafeTimeout is what raft gets for a timeout that was not given.
const SafeTimeout = safeTimeout
