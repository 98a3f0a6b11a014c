package service

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
)

// marksWait is how long an answer waits for this node to apply its command, so that the node can add the warnings (marks). The
// wait is short, because the lease of a granted claim is already running.
const marksWait = 2 * time.Second

// withMarks adds a mark to each value of a result that was invalidated, or rests on a record that was. The state machine leaves
// that search to the answering node, which must first have applied the command.
func (s *Service) withMarks(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if !query.NeedsMarks(r) {
		return r
	}
	var b *state.Board
	if n := s.member.Node.Load(); n != nil {
		view, err := n.Read(ctx, node.Consistency{Kind: node.AtLeast, Board: c.Board, Rev: newestRev(r), Within: marksWait})
		if err == nil && view.Board(c.Board) != nil {
			b = view.Board(c.Board).For(c.Actor)
		}
	}
	r = proto.CloneOf(r) // several waiting calls may share this result
	query.AddMarks(b, r)
	return r
}

func newestRev(r *boardpb.Result) uint64 {
	rev := r.Rev
	for _, inner := range r.Results {
		rev = max(rev, newestRev(inner))
	}
	return rev
}
