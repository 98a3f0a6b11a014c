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

// doubtsOfWrite looks at the board as this node has it, which on a follower may lack the write itself.
func (s *Service) doubtsOfWrite(c *boardpb.Command, r *boardpb.Result) (ignoresUnique, mayCiteInvalidated bool) {
	cites, unique := len(c.GetSet().GetCites())+len(c.GetAppend().GetCites()) > 0, c.GetAppend().GetUnique()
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
	r = proto.CloneOf(r) // several held calls may share it
	r.NotUnique = ignoresUnique
	if mayCiteInvalidated {
		r.Mark = s.markOfWrite(ctx, c, r)
	}
	return r
}

// markOfWrite names the invalidated sources of a new version, or is nil. The write has succeeded, so a node that has not
// applied it in time answers without a warning.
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
