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

// Bells report changes of a board, except for keepalives and ticks. Package watch implements them.
type Bells interface {
	// Listen starts listening to a board. moved returns a channel that is closed at the board's next change. leave ends the
	// listening.
	Listen(board string, now *state.View) (moved func() <-chan struct{}, leave func())
	// ListenToRun starts listening to one item, and with children to its descendants too. moved gets a signal when one of them may
	// have changed in a View that is newer than now.
	ListenToRun(board, key string, children bool, now *state.View) (moved <-chan struct{}, leave func())
}

// Held tells whether a call may wait at the node for something to happen. Such calls do not count against the limit on calls in
// flight.
func Held(request *wirepb.SessionRequest) bool {
	return WaitOf(request.GetApply().GetCommand()) > 0 || query.WaitOf(request.GetRead()) > 0
}

// holdRead waits until a read of an inbox, of news or of a run has something to say, and returns the View in which it has. It looks only
// at this node's state. It ends early if the call's time is up or the node is stopping, and the caller then asks again.
func (s *Service) holdRead(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest, view *state.View) *state.View {
	wait := time.Duration(query.WaitOf(request)) * time.Millisecond
	if wait == 0 {
		return view
	}
	if deadline, set := ctx.Deadline(); set {
		wait = min(wait, time.Until(deadline)-answerEarly)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if request.GetFollow() != nil {
		return s.holdFollow(ctx, n, actor, request, view)
	}
	moved, leave := s.Bells.Listen(request.Board, view)
	defer leave()
	for checkedRev := uint64(0); ; {
		next := moved()
		if newest := n.View(); newest.Applied() > view.Applied() {
			view = newest
		}
		if query.WorthAnswering(view, actor, request, checkedRev) {
			return view
		}
		checkedRev = view.Board(request.Board).Rev()
		select {
		case <-next:
		case <-ctx.Done():
			return view
		case <-s.member.Draining:
			return view
		}
	}
}
