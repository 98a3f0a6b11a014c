package transport

import "context"

// memoryOf is the function by which a leader learns the memory of a member. It is nil if this node does not
// know its own.
func (s *Server) memoryOf() func(ctx context.Context, id string) (uint64, error) {
	if s.cfg.Memory == 0 {
		return nil
	}
	return func(ctx context.Context, id string) (uint64, error) {
		if id == s.member.Self.Id {
			return s.cfg.Memory, nil
		}
		state, err := s.enlist.Links.State(ctx, id)
		return state.GetMemoryBytes(), err
	}
}
