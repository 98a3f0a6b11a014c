package service

import (
	"context"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/internal/query"
)

// MayWarnOfWrite tells, without waiting, whether the writer of a set or an append may need a warning. Few writes do.
func (s *Service) MayWarnOfWrite(c *boardpb.Command, r *boardpb.Result) bool {
	ignoresUnique, mayCiteInvalidated := s.doubtsOfWrite(c, r)
	return ignoresUnique || mayCiteInvalidated
}

// doubtsOfWrite tells which warnings a stored write may need. ignoresUnique means that it asked for a unique append in a namespace
// that does not check for duplicates. mayCiteInvalidated means that it cites records, and the board has invalidated ones.
// doubtsOfWrite looks at the board as this node has it, which on a follower may lack the write itself.
func (s *Service) doubtsOfWrite(c *boardpb.Command, r *boardpb.Result) (ignoresUnique, mayCiteInvalidated bool) {
	cites := len(c.GetSet().GetCites())+len(c.GetAppend().GetCites()) > 0
	unique := c.GetAppend().GetUnique()
	isStored := r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && r.GetDuplicateOf() == ""
	if !isStored || !cites && !unique {
		return false, false
	}
	n := s.member.Node.Load()
	if n == nil {
		return false, false
	}
	b := n.View().Board(c.Board)
	if b == nil {
		return false, false
	}
	space := b.Schema().Find(r.Key)
	return unique && space != nil && !space.Unique, cites && b.Invalidations() > 0
}

// withWriteWarnings tells a writer that the new version rests on an invalidated record, or that its namespace has ignored
// the wish for a unique append.
func (s *Service) withWriteWarnings(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	ignoresUnique, mayCiteInvalidated := s.doubtsOfWrite(c, r)
	if !ignoresUnique && !mayCiteInvalidated {
		return r
	}
	r = proto.CloneOf(r) // several waiting calls may share this result
	r.NotUnique = ignoresUnique
	if mayCiteInvalidated {
		r.Mark = s.markOfWrite(ctx, c, r)
	}
	return r
}

// markOfWrite returns a warning (a mark) that lists the invalidated records which a new version cites, directly or through others.
// It is nil if there are none. It is also nil if this node does not apply the write in time: the write has succeeded, so its
// answer then goes out without a warning.
func (s *Service) markOfWrite(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Mark {
	n := s.member.Node.Load()
	if n == nil {
		return nil
	}
	view, err := n.Read(ctx, node.Consistency{Kind: node.AtLeast, Board: c.Board, Rev: r.Rev, Within: marksWait})
	if err != nil || view.Board(c.Board) == nil {
		return nil
	}
	b := view.Board(c.Board).For(c.Actor)
	if mark := query.MarkOf(b, b.HeaderAt(r.Key, r.Version)); len(mark.GetRestsOn()) > 0 {
		return mark
	}
	return nil
}
