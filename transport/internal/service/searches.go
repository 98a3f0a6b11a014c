package service

import (
	"context"
	"runtime"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
	wirepb "raftboard/transport/pb"
)

// maxSearches bounds the searches that run or wait for their turn. They take no place among the calls in flight.
const maxSearches = 256

// searchTurns lets searches use half of the cores, so that Raft and the writes keep the rest.
type searchTurns chan struct{}

func newSearchTurns() searchTurns { return make(searchTurns, max(1, runtime.GOMAXPROCS(0)/2)) }

// searchInTurn answers a search that has passed its fence. It takes the newest View only when its turn comes, so
// the searches that wait keep no old state in memory.
func (s *Service) searchInTurn(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest) (answer *wirepb.ReadResponse) {
	select {
	case s.searchTurns <- struct{}{}:
		defer func() { <-s.searchTurns }()
		s.Indexes.Search(query.WithLargeTurns(ctx, s.largeSelections), n.View, actor, request, func(ctx context.Context, view *state.View) {
			answer = s.ReadView(ctx, view, s.member.Leader(), actor, request)
		})
		return answer
	case <-ctx.Done():
		return s.FailedRead(query.SearchTooSlow())
	case <-s.member.Draining:
		return s.FailedRead(s.member.NotDraining())
	}
}
