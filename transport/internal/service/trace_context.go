package service

import (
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
	t := &boardpb.TraceContext{}
	t.Parent, t.State = tracecontext.Normalize(request.Trace.Parent, request.Trace.State)
	if refused := board.CheckTrace(t); refused != nil {
		return refused
	}
	if n := s.member.Node.Load(); n != nil && n.View().Cluster().GetLevel() >= state.Level7 {
		request.Command.Trace = t
	}
	return nil
}
