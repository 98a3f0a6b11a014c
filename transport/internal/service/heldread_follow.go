package service

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/internal/query"
	wirepb "raftboard/transport/pb"
)

const (
	// Each look at a run visits all its items. So a reader of a large run rests this long for each of them between two looks, and then
	// gets more events at once. That keeps it to about a fifth of a core.
	restPerMember = 20 * time.Microsecond
	// A shorter rest is not worth a timer.
	shortestRest = 2 * time.Millisecond
	// Nothing rings when a board has finished its follow-ups, until which a run holds back some events.
	lookAtUnsettledEvery = 20 * time.Millisecond
)

// holdFollow is holdRead for a run. It is woken only by changes of that run.
func (s *Service) holdFollow(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest, view *state.View) *state.View {
	q := request.GetFollow()
	moved, leave := s.Bells.ListenToRun(request.Board, q.Key, q.Children, view)
	defer leave()
	newest := func() *state.View {
		if v := n.View(); v.Applied() > view.Applied() {
			return v
		}
		return view
	}
	for {
		view = newest()
		worthAnswering, members := query.PeekAtRun(view, actor, request)
		if rest := time.Duration(members) * restPerMember; rest >= shortestRest {
			select {
			case <-time.After(rest):
			case <-ctx.Done():
			}
		}
		if worthAnswering {
			return newest()
		}
		var mayHaveSettled <-chan time.Time
		if view.Board(request.Board).Unsettled() {
			mayHaveSettled = time.After(lookAtUnsettledEvery)
		}
		select {
		case <-moved:
		case <-mayHaveSettled:
		case <-ctx.Done():
			return newest() // it may show that the caller's token has ended
		case <-s.member.Draining:
			return newest()
		}
	}
}
