package service

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

// WithRoomAdvice makes a refusal by a budget name the board that takes the room. It returns any other result as it is.
func (s *Service) WithRoomAdvice(actor *boardpb.Actor, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if n := s.member.Node.Load(); n != nil && refusal.ByBudget(r) {
		return refusal.WithLargestBoard(r, n.View(), actor, c.GetBoard())
	}
	return r
}
