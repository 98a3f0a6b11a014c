package service

import (
	"context"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/query"
)

// doubtfulWrite is a stored set or append whose writer may need a warning.
type doubtfulWrite struct {
	result             *boardpb.Result
	ignoresUnique      bool // it asked for a unique append in a namespace that does not check for duplicates
	mayCiteInvalidated bool // it cites records, and the board has invalidated ones
}

// MayWarnOfWrite tells, without waiting, whether a set or an append, alone or in a transaction, may need a warning. Few writes do.
func (s *Service) MayWarnOfWrite(c *boardpb.Command, r *boardpb.Result) bool {
	return len(s.doubtfulWrites(c, r)) > 0
}

// doubtfulWrites returns the writes of a command that may need a warning. Their results are r itself, or parts of it.
// It looks at the board as this node has it, which on a follower may lack the writes themselves.
func (s *Service) doubtfulWrites(c *boardpb.Command, r *boardpb.Result) (writes []doubtfulWrite) {
	check := func(set *boardpb.Set, add *boardpb.Append, result *boardpb.Result) {
		cites, unique := len(set.GetCites())+len(add.GetCites()) > 0, add.GetUnique()
		isStored := result.GetOutcome() == boardpb.Outcome_OUTCOME_OK && result.GetDuplicateOf() == ""
		if !isStored || !cites && !unique {
			return
		}
		b := s.localBoard(c.Board)
		if b == nil {
			return
		}
		space := b.Schema().Find(result.Key)
		w := doubtfulWrite{result: result, ignoresUnique: unique && space != nil && !space.Unique, mayCiteInvalidated: cites && b.Invalidations() > 0}
		if w.ignoresUnique || w.mayCiteInvalidated {
			writes = append(writes, w)
		}
	}
	check(c.GetSet(), c.GetAppend(), r)
	if ops := c.GetTxn().GetOps(); len(ops) == len(r.GetResults()) { // a refused transaction has no results
		for i, op := range ops {
			check(op.GetSet(), op.GetAppend(), r.Results[i])
		}
	}
	return writes
}

// localBoard returns a board as this node has it now, or nil.
func (s *Service) localBoard(name string) *state.Board {
	n := s.member.Node.Load()
	if n == nil {
		return nil
	}
	return n.View().Board(name)
}

// withWriteWarnings tells a writer that a new version rests on an invalidated record, directly or through others, or that its
// namespace has ignored the wish for a unique append. In a transaction, the warning is in the result of the operation.
func (s *Service) withWriteWarnings(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if !s.MayWarnOfWrite(c, r) {
		return r
	}
	r = proto.CloneOf(r) // several waiting calls may share this result
	var citing []*boardpb.Result
	for _, w := range s.doubtfulWrites(c, r) {
		w.result.NotUnique = w.ignoresUnique
		if w.mayCiteInvalidated {
			citing = append(citing, w.result)
		}
	}
	if len(citing) == 0 {
		return r
	}
	// If this node does not apply the command in time, the answer goes out without these warnings, because the write has succeeded.
	b := s.boardAfter(ctx, c, r.Rev)
	if b == nil {
		return r
	}
	for _, written := range citing {
		if mark := query.MarkOf(b, b.HeaderAt(written.Key, written.Version)); len(mark.GetRestsOn()) > 0 {
			written.Mark = mark
		}
	}
	return r
}
