package service

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/refusal"
)

// WithRoomAdvice makes a refusal for lack of room say how to go on. It returns any other result as it is.
func (s *Service) WithRoomAdvice(actor *boardpb.Actor, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if n := s.member.Node.Load(); n != nil && refusal.ForRoom(r) {
		return refusal.WithRoomAdvice(r, n.View(), actor, c)
	}
	return r
}
