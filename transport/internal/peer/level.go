package peer

import (
	"context"
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/refusal"
)

// PeerLevel asks the running process of a member for the highest feature level that it allows.
func (e *Enlistment) PeerLevel(ctx context.Context, id string) (uint32, error) {
	hello, err := e.greetMember(ctx, id)
	if err != nil {
		return 0, err
	}
	if hello.Refused != "" {
		return 0, errors.New(refusal.Clip(hello.Refused, 256))
	}
	return hello.GetNode().GetMaxLevel(), nil
}

// tooOld says why this node works with no node that allows only a level at which boards are not served, or is "". A leader among
// such nodes would go on serving them.
func tooOld(other *boardpb.Node) string {
	if other.GetMaxLevel() >= node.LowestServedLevel {
		return ""
	}
	return fmt.Sprintf("node %s allows only feature level %d, and this release needs at least level %d: "+
		"stop all nodes, and start each with this release and without a lower --max-feature-level",
		refusal.Clip(other.GetName(), 64), other.GetMaxLevel(), node.LowestServedLevel)
}
