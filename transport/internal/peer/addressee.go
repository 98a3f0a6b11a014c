package peer

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	wirepb "raftboard/transport/pb"
)

const (
	// addresseeHeader names the node that a call is for. A new node may listen at a dead one's
	// address, and must not answer in its place.
	addresseeHeader = "raftboard-to"
	wrongAddressee  = "another node answers at its address: %s"
)

// addressee adds a node's id to every call on a connection, as a credentials.PerRPCCredentials.
type addressee string

func (a addressee) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{addresseeHeader: string(a)}, nil
}

func (addressee) RequireTransportSecurity() bool { return false }

// checkAddressee refuses a call that is meant for another node.
func (e *Enlistment) checkAddressee(ctx context.Context) error {
	if to := metadata.ValueFromIncomingContext(ctx, addresseeHeader); len(to) > 0 && to[0] != e.member.Self.Id {
		return status.Errorf(codes.FailedPrecondition, wrongAddressee, e.member.Self.Name)
	}
	return nil
}

// State asks a node for its row of the status.
func (p *Links) State(ctx context.Context, id string) (*wirepb.NodeState, error) {
	peer, err := p.to(id)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, p.patience(id))
	defer cancel()
	answer, err := peer.NodeStatus(p.withIdentity(ctx), &wirepb.NodeStatusRequest{UptimeMs: time.Since(p.started).Milliseconds()})
	if err != nil {
		return nil, err
	}
	return answer.State, nil
}

// Ready reports whether a node answers and calls itself ready.
func (p *Links) Ready(ctx context.Context, id string) bool {
	state, err := p.State(ctx, id)
	return err == nil && state.Ready
}
