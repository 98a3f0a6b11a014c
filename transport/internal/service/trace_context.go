package service

import (
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/tracecontext"
	wirepb "raftboard/transport/pb"
)

// AdoptTrace moves the trace context of a request into its command, or refuses a malformed one.
//
// A cluster at a held level drops the context, and does not refuse the post. Tracing libraries add one without being asked, so a
// refusal would stop programs during an upgrade. For the same reason it travels beside the command, where older nodes ignore it.
func (s *Service) AdoptTrace(request *wirepb.ApplyRequest) *boardpb.Result {
	if request.GetTrace() == nil || request.Command == nil {
		return nil
	}
	n := s.member.Node.Load()
	if n != nil && writesOnlyPlainKeys(n.View(), request.Command) {
		return nil
	}
	t := &boardpb.TraceContext{}
	t.Parent, t.State = tracecontext.Normalize(request.Trace.Parent, request.Trace.State)
	if refused := board.CheckTrace(t); refused != nil {
		return refused
	}
	if n != nil && n.View().Cluster().GetLevel() >= state.Level7 {
		request.Command.Trace = t
	}
	return nil
}

// writesOnlyPlainKeys tells whether a command is a write or a txn that is known to post no item. A client cannot tell, so it sends a
// context with each write that may create a key. That must neither fill the log nor get such a write refused.
func writesOnlyPlainKeys(view *state.View, c *boardpb.Command) bool {
	b := view.Board(c.Board)
	if b == nil || c.GetSet() == nil && c.GetTxn() == nil {
		return false
	}
	mayPost := func(set *boardpb.Set) bool {
		if set == nil {
			return false
		}
		space := b.Schema().Find(set.Key)
		return space == nil || space.Mode == boardpb.Mode_MODE_LEASED // this node may not have a new namespace yet
	}
	return !mayPost(c.GetSet()) && !slices.ContainsFunc(c.GetTxn().GetOps(), func(op *boardpb.TxnOp) bool { return mayPost(op.GetSet()) })
}
