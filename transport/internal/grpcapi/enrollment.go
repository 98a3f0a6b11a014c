package grpcapi

import (
	"context"
	"fmt"
	"net"

	"google.golang.org/grpc/peer"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/wire"
	wirepb "raftboard/transport/pb"
)

// EnrollmentFace answers the holders of join strings and login strings. Only a node with TLS serves it.
type EnrollmentFace struct {
	wirepb.UnimplementedEnrollmentServer
	Cluster   *ClusterFace
	Auth      *auth.Authenticator
	Files     *certs.Files
	Authority func() (*certs.Authority, error) // nil if the operator keeps the authority's key
}

// Authorities tells anybody whom this node trusts.
func (f *EnrollmentFace) Authorities(context.Context, *wirepb.AuthoritiesRequest) (*wirepb.AuthoritiesResponse, error) {
	return &wirepb.AuthoritiesResponse{Bundle: f.Files.Bundle()}, nil
}

// Admit gives the certificate authority's key to a new node that brings a join string. If an earlier node had the same name, that
// name must be freed first.
func (f *EnrollmentFace) Admit(ctx context.Context, request *wirepb.AdmitRequest) (*wirepb.AdmitResponse, error) {
	local := f.Cluster.Member
	credential, refused := f.Auth.ResolveJoin(ctx)
	if refused == nil && f.Authority == nil {
		refused = refusal.NotDone("this node does not hold the authority's key", "ask another node")
	}
	if refused != nil {
		return nil, refusal.StatusOf(refused, nil) // a stranger is not told who leads
	}
	from, _ := peer.FromContext(ctx)
	if wire.Loopback(hostOf(request.GrpcAddr)) && fromAnotherMachine(from) {
		return nil, refusal.StatusOf(refusal.BadField("grpc_addr", "the cluster could not reach this node at "+refusal.Clip(request.GrpcAddr, 64),
			"leave out --grpc-addr, or name this machine's address with --advertise"), nil)
	}
	authority, err := f.Authority()
	if err != nil {
		return nil, refusal.StatusOf(refusal.NotDone("this node cannot read the authority: "+err.Error(), "ask another node"), nil)
	}
	answer := &wirepb.AdmitResponse{Bundle: f.Files.Bundle(), AuthorityKey: authority.Key}
	members := local.Node.Load().View().Cluster().GetNodes()
	if len(members) == 0 { // a founder records itself a moment after it leads
		members = []*boardpb.Node{local.Self}
	}
	for _, known := range members {
		if known.Name == request.NodeName {
			if err := f.freeName(ctx, known, request.GrpcAddr); err != nil {
				return nil, err
			}
		} else if !known.Removed {
			answer.GrpcAddrs = append(answer.GrpcAddrs, known.GrpcAddr)
		}
	}
	// This is logged as a warning, so that a quiet log still shows who has the key.
	f.Cluster.Logger.Warn("admitted a node, and gave it the authority's key", "node", refusal.Clip(request.NodeName, 64), "from", from.Addr.String(),
		"credential", credential.Id, "invited_by", credential.Author)
	return answer, nil
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

func fromAnotherMachine(caller *peer.Peer) bool {
	ip := net.ParseIP(hostOf(caller.Addr.String()))
	return ip != nil && !ip.IsLoopback() && !ip.Equal(net.ParseIP(hostOf(caller.LocalAddr.String())))
}

// freeName frees the name of holder for a node that comes back without its data. It removes a member only if that does not answer
// and the newcomer has its address. The name alone proves nothing, because two machines may well share a host name.
func (f *EnrollmentFace) freeName(ctx context.Context, holder *boardpb.Node, addr string) error {
	cluster := f.Cluster
	if !holder.Removed {
		answers := holder.Id == cluster.Member.Self.Id
		if !answers {
			_, err := cluster.Links.State(ctx, holder.Id)
			answers = err == nil
		}
		held := fmt.Sprintf("the name %s belongs to the node at %s", holder.Name, holder.GrpcAddr)
		switch {
		case answers:
			return refusal.StatusOf(refusal.New(boardpb.Code_CODE_EXISTS, held+", which is running",
				"start this node with another --node-name and an empty --data-dir"), nil)
		case holder.GrpcAddr != addr:
			return refusal.StatusOf(refusal.New(boardpb.Code_CODE_EXISTS, held+", which does not answer",
				fmt.Sprintf("if that node is gone for good, run `raftboard node remove %s --yes` and start this one again", holder.Name)), nil)
		}
		cluster.Logger.Warn("removing a silent member, because a node with its name and address joins without its data", "node", holder.Name, "id", holder.Id)
		if err := f.atLeader(ctx, func(ctx context.Context, n *node.Node) error { return n.Remove(ctx, holder.Id) },
			func(ctx context.Context, leader wirepb.ClusterClient) error {
				_, err := leader.Remove(ctx, &wirepb.RemoveRequest{Id: holder.Id})
				return err
			}); err != nil {
			return err
		}
	}
	return f.atLeader(ctx, func(ctx context.Context, n *node.Node) error { return n.Readmit(ctx, holder.Name) },
		func(ctx context.Context, leader wirepb.ClusterClient) error {
			_, err := leader.Add(ctx, &wirepb.AddRequest{Name: holder.Name})
			return err
		})
}

// atLeader runs an action on the leader with the rights of this node's own certificate: here if this node leads, and otherwise
// there. It treats "not found" as success, because an earlier attempt may have done the action already.
func (f *EnrollmentFace) atLeader(ctx context.Context, here func(context.Context, *node.Node) error, there func(context.Context, wirepb.ClusterClient) error) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	err := f.Cluster.tryOnLeader(ctx, &boardpb.Actor{Principal: auth.NodeOperator}, here, there)
	if refusal.ResultFromError(err).GetCode() == boardpb.Code_CODE_NOT_FOUND {
		return nil
	}
	return err
}
