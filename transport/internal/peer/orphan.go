package peer

import (
	"context"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"raftboard/internal/system/concurrent"
	"raftboard/internal/system/platform"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// A process that ends closes one thing after the other, and what it sent is dealt with first: so a
// node looks again, after twice as long each time.
const (
	goneFirst = 2 * time.Millisecond
	goneLast  = 50 * time.Millisecond
)

// gone tells whether the process of a peer has ended: its address refuses connections, and it has none
// to this node. A stopped process, a slow machine and a link that loses packets do not refuse. A
// connection that comes about is enough to be there: its handshake could take long. The error is that of
// ctx, which ended before either was certain.
func (l *streamLayer) gone(ctx context.Context, id string) (bool, error) {
	for pause := goneFirst; ; pause = min(2*pause, goneLast) {
		if addr, known := l.book.raftAddr(id); known {
			conn, err := l.dial(ctx, addr)
			if err == nil {
				conn.Close()
				if pause == goneLast { // else it may have come before the port was closed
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

// greeted is told that a member is there. One that was down is waited for, with pauses that have grown.
func (e *Enlistment) greeted(id string) {
	e.Links.reconnectNow(id)
	if n := e.member.Node.Load(); n != nil {
		n.Greeted(id)
	}
}

// orphan is this node as one whose leader has ended or is silent, or the zero Orphan.
func (e *Enlistment) orphan(ctx context.Context, leader string) (node.Orphan, error) {
	n := e.member.Node.Load()
	if n == nil {
		return node.Orphan{}, nil
	}
	either, found := context.WithCancel(ctx)
	defer found()
	silent := make(chan bool, 1)
	go func() { // ends with either
		is := n.AwaitSilence(either)
		if silent <- is; is {
			found()
		}
	}()
	if gone, _ := e.layer.gone(either, leader); gone || <-silent {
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
	a.links.reconnectNow(nodeID) // a node that was restarted a moment ago may be waited for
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
