package transport

import (
	"context"
	"errors"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// capacityOf returns the function by which a leader learns how much memory and disk space a member has. It returns nil if this
// node does not know its own memory.
func (s *Server) capacityOf() func(ctx context.Context, id string) (*boardpb.Node, error) {
	if s.cfg.Memory == 0 {
		return nil
	}
	return func(ctx context.Context, id string) (*boardpb.Node, error) {
		state, err := s.stateOf(ctx, id)
		if err != nil {
			return nil, err
		}
		// A node reports no term and no disk space until its data is open. The leader must not record that, because a member
		// without disk space switches the disk budget off.
		if state.Term == 0 {
			return nil, errors.New("the node is still opening its data")
		}
		return &boardpb.Node{MemoryBytes: state.MemoryBytes, VolumeBytes: state.VolumeBytes, VolumeCopies: state.VolumeCopies}, nil
	}
}

func (s *Server) stateOf(ctx context.Context, id string) (*wirepb.NodeState, error) {
	if id == s.member.Self.Id {
		return s.monitor.OwnState(), nil
	}
	return s.enlist.Links.State(ctx, id)
}
