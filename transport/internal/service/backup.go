package service

import (
	"context"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
)

// BackupView waits until this node has every write that was acknowledged before the call. A stale backup takes what
// the node has applied, unless a restart has left that behind what the node had before.
func (s *Service) BackupView(ctx context.Context, n *node.Node, stale bool) (*state.View, *boardpb.Result) {
	if stale {
		return s.View(ctx, n, node.Consistency{Kind: node.Stale})
	}
	view, refused := s.View(ctx, n, node.Consistency{})
	if refused != nil && refused.Code == boardpb.Code_CODE_UNAVAILABLE {
		refused.ExplainUnconfirmedBackup()
	}
	return view, refused
}
