package service

import (
	"context"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
)

// BackupView returns the View to back up. It waits until this node has every write that was acknowledged before the call. With
// stale, it takes the node's present state instead. That is refused if the node has restarted, and has not yet applied as much of
// its log as it had before.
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
