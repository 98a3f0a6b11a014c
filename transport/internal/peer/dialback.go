package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// sourceHeader goes with a request to join that a follower passes on to the leader. It holds the host that the request came from.
const sourceHeader = "raftboard-source"

// sourceOf is the host that a join came from.
func sourceOf(ctx context.Context) string {
	if auth.PassedOn(ctx) {
		return refusal.Clip(strings.Join(metadata.ValueFromIncomingContext(ctx, sourceHeader), ""), 64)
	}
	if caller, ok := grpcpeer.FromContext(ctx); ok {
		return hostOf(caller.Addr.String())
	}
	return ""
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// dialBack refuses a new node that the leader cannot reach, because it would never get the log. The node keeps asking.
func (e *Enlistment) dialBack(ctx context.Context, leader *node.Node, joiner *boardpb.Node) *boardpb.Result {
	cluster := leader.View().Cluster()
	if joiner.MaxLevel < cluster.Level || slices.ContainsFunc(cluster.Nodes, func(r *boardpb.Node) bool { return r.Id == joiner.Id || r.Name == joiner.Name }) {
		return nil // it is a member, or AddNode has a better reason to refuse it
	}
	port, addr, err := "gRPC", joiner.GrpcAddr, e.reachGRPC(ctx, joiner)
	if err == nil {
		port, addr, err = "Raft", joiner.RaftAddr, e.reachRaft(ctx, joiner)
	}
	if err == nil {
		return nil
	}
	hint := "let the other nodes through to that port, or restart it with --advertise HOST"
	if source := sourceOf(ctx); port == "Raft" {
		hint = "let the other nodes through to that port, or correct its --raft-addr or --advertise-raft"
	} else if source != "" && source != hostOf(addr) {
		hint = fmt.Sprintf("its call came from %s, so if it is behind NAT, restart it with --advertise %[1]s; otherwise check the name and the firewall", source)
	}
	r := refusal.NotDone(fmt.Sprintf("the leader cannot reach the %s port of node %s at %s: %s", port, refusal.Clip(joiner.Name, 64),
		refusal.Clip(addr, 256), refusal.Clip(status.Convert(err).Message(), 200)), hint)
	e.refusals.Do(func() { e.logger.Warn(r.Message, "hint", hint) })
	return r
}

func (e *Enlistment) reachGRPC(ctx context.Context, joiner *boardpb.Node) error {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	hello, err := e.whoAnswers(ctx, joiner.GrpcAddr, joiner.Id)
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("nothing answers there")
	case err == nil && hello.GetNode().GetId() != joiner.Id:
		return fmt.Errorf(wrongAddressee, hello.GetNode().GetName())
	}
	return err
}

// reachRaft checks that the joiner's Raft port takes a connection. It makes no handshake, because a node does not call Accept on
// that port until it has joined. Until then each connection stays in the port's backlog, so reachRaft remembers a success:
// otherwise the retries of a join that fails for another reason would fill the backlog.
func (e *Enlistment) reachRaft(ctx context.Context, joiner *boardpb.Node) error {
	e.mu.Lock()
	reached := slices.ContainsFunc(e.reached, func(n *boardpb.Node) bool { return sameNode(n, joiner) })
	e.mu.Unlock()
	if reached {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	conn, err := e.cfg.Dial(ctx, joiner.RaftAddr)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.reached = append(e.reached[max(0, len(e.reached)-maxJoinTargets):], joiner)
	return conn.Close()
}

// whoAnswers says Hello to the node that is expected at addr. It dials anew, so that the state of an old connection does not
// decide the result. It leaves out this node's own addresses, because the other node might check them with a call of its own.
func (e *Enlistment) whoAnswers(ctx context.Context, addr, id string) (*wirepb.HelloResponse, error) {
	conn, err := e.wire.Peer(addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // the answer has arrived, or never will
	return wirepb.NewPeerClient(conn).Hello(ctx, &wirepb.HelloRequest{
		ClusterId: e.ClusterID(), To: id, Node: &boardpb.Node{Id: e.self.Id, Name: e.self.Name}})
}
