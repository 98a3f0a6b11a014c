package peer

import (
	"context"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// This file tells a follower whether it is an orphan: whether its leader's process has ended or is silent. The followers ask
// each other that, so that they can elect a new leader before Raft's own timeout.

// The method gone checks several times, with pauses that double from goneFirst to goneLast. One check is not enough: a process
// that ends closes its sockets one after the other, and this node sees a connection end only after it has read all that was sent
// on it.
const (
	goneFirst = 2 * time.Millisecond
	goneLast  = 50 * time.Millisecond
)

// gone tells whether the process of a peer has ended: its address refuses connections, and it has no connection to this node. A
// paused process, a slow machine and a lossy link do not refuse. An accepted connection proves that the peer is there, without a
// handshake, which could take long. The error is that of ctx, if it ends before either is certain.
func (l *streamLayer) gone(ctx context.Context, id string) (bool, error) {
	for pause := goneFirst; ; pause = min(2*pause, goneLast) {
		if addr, known := l.book.raftAddr(id); known {
			conn, err := l.dial(ctx, addr)
			if err == nil {
				_ = conn.Close()
				// Believe a connection only once the pauses have grown to their longest. An earlier one may have been accepted
				// just before the ending process closed its port.
				if pause == goneLast {
					return false, nil
				}
			}
			l.mu.Lock()
			hears := l.hearsLocked(id)
			l.mu.Unlock()
			if platform.IsErrno(err, syscall.ECONNREFUSED) && !hears {
				return true, nil
			}
		}
		if concurrent.Sleep(ctx, pause) != nil {
			return false, ctx.Err()
		}
	}
}

// hearsLocked tells whether a peer has a connection to this node.
func (l *streamLayer) hearsLocked(id string) bool {
	for conn := range l.open {
		if conn.peer == id {
			return true
		}
	}
	return false
}

// lost is told that the last connection from a peer ended.
func (e *Enlistment) lost(id string) {
	if n := e.member.Node.Load(); n != nil {
		n.Disconnected(id)
	}
}

// greeted is told that a member has said Hello. If that member was down, this node waits ever longer between its attempts to
// reach it. greeted cuts those waits short.
func (e *Enlistment) greeted(id string) {
	e.Links.reconnectNow(id)
	if n := e.member.Node.Load(); n != nil {
		n.Greeted(id)
	}
}

// orphan waits until it is certain whether this node has lost the leader. If so, it describes this node's log, and otherwise it
// returns the zero Orphan.
func (e *Enlistment) orphan(ctx context.Context, leader string) (node.Orphan, error) {
	n := e.member.Node.Load()
	if n == nil {
		return node.Orphan{}, nil
	}
	// Check at the same time whether the leader is silent and whether its process is gone. Finding it silent cancels the other
	// check.
	checks, stopChecks := context.WithCancel(ctx)
	defer stopChecks()
	silent := make(chan bool, 1)
	go func() { // it ends when the checks are stopped, at the latest
		isSilent := n.AwaitSilence(checks)
		silent <- isSilent
		if isSilent {
			stopChecks()
		}
	}()
	gone, _ := e.layer.gone(checks, leader)
	if gone || <-silent {
		return n.Orphan(leader), nil
	}
	return node.Orphan{}, ctx.Err()
}

// Orphan tells another node whether the leader is lost, as seen from here.
func (f *Handler) Orphan(ctx context.Context, request *wirepb.OrphanRequest) (*wirepb.OrphanResponse, error) {
	if _, err := f.CheckCaller(ctx); err != nil {
		return nil, err
	}
	o, err := f.enlist.orphan(ctx, request.LeaderId)
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	return &wirepb.OrphanResponse{Orphan: o.ID != "", LastTerm: o.Term, LastIndex: o.Log}, nil
}

// Orphan asks a node, or this one, whether it has lost the leader.
func (a askPeers) Orphan(ctx context.Context, nodeID, leader string) (node.Orphan, error) {
	if nodeID == a.links.self {
		return a.own(ctx, leader)
	}
	a.links.reconnectNow(nodeID) // the node may have restarted a moment ago
	conn, err := a.links.Conn(nodeID)
	if err != nil {
		return node.Orphan{}, err
	}
	answer, err := wirepb.NewPeerClient(conn).Orphan(a.links.withIdentity(ctx), &wirepb.OrphanRequest{LeaderId: leader}, grpc.WaitForReady(true))
	if err != nil || !answer.Orphan {
		return node.Orphan{}, err
	}
	return node.Orphan{ID: nodeID, Term: answer.LastTerm, Log: answer.LastIndex}, nil
}
