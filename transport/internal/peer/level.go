package peer

import (
	"context"
	"errors"

	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// PeerLevel asks the running process of a member for the highest feature level that it allows.
// It uses Hello, which binaries of every level answer.
func (e *Enlistment) PeerLevel(ctx context.Context, id string) (uint32, error) {
	peer, err := e.Links.to(id)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	hello, err := peer.Hello(ctx, &wirepb.HelloRequest{ClusterId: e.ClusterID(), To: id, Node: e.self, Timing: timingOf(e.cfg.Timing)})
	if err != nil {
		return 0, err
	}
	if hello.Refused != "" {
		return 0, errors.New(refusal.Clip(hello.Refused, 256))
	}
	return hello.GetNode().GetMaxLevel(), nil
}
