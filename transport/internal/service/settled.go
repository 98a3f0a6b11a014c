package service

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// A write that changes the statuses of many items does so over several log entries. A board is unsettled until the last of them,
// and the reads here wait for that.

// settleWait is how long a read of the queue waits for a change of many items to end. It is shorter than a client's
// first try. A read that waits in vain shows how far the change has got.
const settleWait = time.Second

// settledFor waits briefly for the board to settle, so that a caller sees all that its last write did to the statuses of items.
func settledFor(ctx context.Context, n *node.Node, request *wirepb.ReadRequest, view *state.View) *state.View {
	if !view.Unsettled() || request.Consistency == wirepb.Consistency_CONSISTENCY_STALE {
		return view
	}
	switch request.Query.(type) {
	case *wirepb.ReadRequest_Leases, *wirepb.ReadRequest_Queue, *wirepb.ReadRequest_Why, *wirepb.ReadRequest_Graph, *wirepb.ReadRequest_Tree,
		*wirepb.ReadRequest_Rules, *wirepb.ReadRequest_Stats, *wirepb.ReadRequest_Describe, *wirepb.ReadRequest_Triggers, *wirepb.ReadRequest_Advice:
		view = awaitSettled(ctx, n, view, request.Board, settleWait)
	}
	return view
}

// settledForExport waits for a View of the board that holds no upload tickets. An unfinished edit that attaches files to many
// items has them, and they are secrets that an export must not show.
func settledForExport(ctx context.Context, n *node.Node, view *state.View, board string) (*state.View, *boardpb.Result) {
	if !view.Board(board).HoldsTickets() {
		return view, nil
	}
	view = awaitSettled(ctx, n, view, board, limits.UnavailableAfter)
	if view.Board(board).HoldsTickets() {
		return nil, refusal.NotDone("an edit of the files of many items is under way", "repeat it when the edit has ended")
	}
	return view, nil
}

func awaitSettled(ctx context.Context, n *node.Node, view *state.View, board string, within time.Duration) *state.View {
	if until, set := ctx.Deadline(); set {
		within = min(within, time.Until(until)-answerEarly)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for view.Unsettled() && (board == "" || view.Board(board).Unsettled()) {
		// Take the channel before looking for a newer View, so that no change in between is missed.
		if changed := n.Changed(); n.View() == view {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			return view
		}
		view = n.View()
	}
	return view
}
