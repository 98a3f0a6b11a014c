package service

import (
	"context"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/query"
)

// MayWarnOfWrite tells whether the board has stored a set or an append about which its writer may need a warning.
func MayWarnOfWrite(c *boardpb.Command, r *boardpb.Result) bool {
	isStored := r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && r.GetDuplicateOf() == ""
	return isStored && (hasCitations(c) || c.GetAppend().GetUnique())
}

func hasCitations(c *boardpb.Command) bool {
	return len(c.GetSet().GetCites()) > 0 || len(c.GetAppend().GetCites()) > 0
}

// withWriteWarnings tells a writer that the new version rests on an invalidated record, or that its namespace has ignored
// the wish for a unique append. The write has succeeded, so a node that cannot find out in time answers without a warning.
func (s *Service) withWriteWarnings(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	n := s.member.Node.Load()
	if n == nil || !MayWarnOfWrite(c, r) {
		return r
	}
	b := n.View().Board(c.Board)
	if b == nil {
		return r
	}
	r = proto.CloneOf(r) // several held calls may share it
	if space := b.Schema().Find(r.Key); space != nil && c.GetAppend().GetUnique() {
		r.NotUnique = !space.Unique
	}
	// A follower must first apply the write, which can take a round trip. Most boards have nothing invalidated, and skip that wait.
	if !hasCitations(c) || b.Invalidations() == 0 {
		return r
	}
	view, err := n.Read(ctx, node.Consistency{Kind: node.AtLeast, Board: c.Board, Rev: r.Rev, Within: marksWait})
	if err != nil || view.Board(c.Board) == nil {
		return r
	}
	b = view.Board(c.Board).For(c.Actor)
	if mark := query.MarkOf(b, b.HeaderAt(r.Key, r.Version)); len(mark.GetRestsOn()) > 0 {
		r.Mark = mark
	}
	return r
}
