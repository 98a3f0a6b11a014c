package transport

import "context"

// CallPeer makes the calls whose answers a node counts or trusts, and returns their errors.
func (s *Server) CallPeer(ctx context.Context, id string) map[string]error {
	peers := s.enlist.Peers()
	_, _, digest := peers.Digest(ctx, id, 0)
	_, fence := peers.Fence(ctx, id)
	_, orphan := peers.Orphan(ctx, id, s.NodeID())
	return map[string]error{"digest": digest, "fence": fence, "orphan": orphan}
}
