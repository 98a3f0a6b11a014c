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
	b := s.boardAfter(ctx, c, newestRev(r))
	r = proto.CloneOf(r) // several waiting calls may share this result
	query.AddMarks(b, r)
	return r
}

// boardAfter returns the command's board as its caller may see it, once this node has applied rev. It returns nil if that takes
// longer than marksWait, or if the board is gone.
func (s *Service) boardAfter(ctx context.Context, c *boardpb.Command, rev uint64) *state.Board {
	n := s.member.Node.Load()
	if n == nil {
		return nil
	}
	view, err := n.Read(ctx, node.Consistency{Kind: node.AtLeast, Board: c.Board, Rev: rev, Within: marksWait})
	if err != nil || view.Board(c.Board) == nil {
		return nil
	}
	return view.Board(c.Board).For(c.Actor)
}

func newestRev(r *boardpb.Result) uint64 {
	rev := r.Rev
	for _, inner := range r.Results {
		rev = max(rev, newestRev(inner))
	}
	return rev
}
