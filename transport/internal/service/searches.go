package service

import (
	"context"
	"runtime"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
	wirepb "raftboard/transport/pb"
)

// maxSearches bounds the searches that run or wait for their turn. They do not count against the limit on calls in flight.
const maxSearches = 256

// searchTurns lets searches use half of the cores, so that Raft and the writes keep the rest.
type searchTurns chan struct{}

func newSearchTurns() searchTurns { return make(searchTurns, max(1, runtime.GOMAXPROCS(0)/2)) }

// A search waits at most longestIndexWait for an index to be built, and then answers with the progress of the build. It answers at
// least indexAnswerEarly before its caller's deadline, so that the answer arrives.
const longestIndexWait, indexAnswerEarly = 30 * time.Second, 500 * time.Millisecond

// searchInTurn runs a search once it gets one of the searchTurns. The caller has already waited for the consistency asked for.
// While the search waits for an index, it leaves its turn to others.
func (s *Service) searchInTurn(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	for began := time.Now(); ; {
		answer, build := s.trySearch(ctx, n, actor, request)
		if build == nil {
			return answer
		}
		wait := longestIndexWait - time.Since(began)
		if deadline, set := ctx.Deadline(); set {
			wait = min(wait, time.Until(deadline)-indexAnswerEarly)
		}
		select {
		case <-build.Done:
		case <-time.After(wait):
			return s.FailedRead(build.Unfinished())
		case <-ctx.Done():
			return s.FailedRead(build.Unfinished())
		case <-s.member.Draining:
			return s.FailedRead(s.member.NotDraining())
		}
	}
}

// trySearch takes the newest View only when its turn comes, so the searches that wait keep no old state in memory.
func (s *Service) trySearch(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest) (answer *wirepb.ReadResponse, build *query.Build) {
	select {
	case s.searchTurns <- struct{}{}:
		defer func() { <-s.searchTurns }()
		build = s.Indexes.Search(query.WithLargeTurns(ctx, s.largeSelections), n.View, actor, request, func(ctx context.Context, view *state.View) {
			answer = s.ReadView(ctx, view, s.member.Leader(), actor, request)
		})
		return answer, build
	case <-ctx.Done():
		return s.FailedRead(query.SearchTooSlow()), nil
	case <-s.member.Draining:
		return s.FailedRead(s.member.NotDraining()), nil
	}
}
