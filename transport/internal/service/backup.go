package service

import (
	"context"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
)

// BackupView returns the View to back up. It waits until this node has every write that was acknowledged before the call. With
// stale, it takes the node's present state instead. That is refused if the node has restarted, and has not yet applied as much of
// its log as it had before.
func (s *Service) BackupView(ctx context.Context, n *node.Node, stale bool) (*state.View, *boardpb.Result) {
	if stale {
		return s.ViewAtAnyLevel(ctx, n, node.Consistency{Kind: node.Stale})
	}
	view, refused := s.ViewAtAnyLevel(ctx, n, node.Consistency{})
	if refused != nil && refused.Code == boardpb.Code_CODE_UNAVAILABLE {
		refused.ExplainUnconfirmedBackup()
	}
	return view, refused
}

// CheckBackupLevel refuses a backup to a caller that knows only a lower feature level than the cluster's. That caller would drop
// the fields that it does not know when it writes the file, or be unable to check it.
func CheckBackupLevel(ctx context.Context, view *state.View) *boardpb.Result {
	known, level := query.CallerLevel(ctx), view.Cluster().Level
	if known >= level {
		return nil
	}
	r := refusal.New(boardpb.Code_CODE_NOT_ACTIVE,
		fmt.Sprintf("the cluster is at feature level %d, and this client knows only level %d, so its backup would be incomplete", level, known),
		fmt.Sprintf("take the backup with the raftboard binary or Go client of the nodes' release; other gRPC clients send the metadata %s: %d", query.LevelHeader, level))
	r.Got, r.Limit = uint64(known), uint64(level)
	return r
}
