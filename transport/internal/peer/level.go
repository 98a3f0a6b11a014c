package peer

import (
	"context"
	"errors"

	"raftboard/transport/internal/refusal"
)

// PeerLevel asks the running process of a member for the highest feature level that it allows.
// It uses Hello, which binaries of every level answer.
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
