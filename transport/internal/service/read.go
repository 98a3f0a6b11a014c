package service

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/transport/inprocess"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// Read answers one query. The answer comes from one View, and names the rev of the board in it. A refusal is in its field
// Failure.
func (s *Service) Read(ctx context.Context, actor *boardpb.Actor, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	gate := s.inFlight
	if query.WaitOf(request) > 0 {
		gate = s.heldGate
	} else if query.Ranks(request) {
		gate = s.searches
	}
	if refused := s.enterAt(gate); refused != nil {
		return s.FailedRead(refused)
	}
	defer gate.Leave()
	want, refused := query.CheckRead(request)
	if refused != nil {
		return s.FailedRead(refused)
	}
	n := s.member.Node.Load()
	if n == nil {
		return s.FailedRead(s.member.NoMember())
	}
	view, refused := s.View(ctx, n, want)
	if refused != nil {
		return s.FailedRead(refused)
	}
	// Some reads wait for a later View.
	view = settledFor(ctx, n, request, view)               // until a change of many items has ended
	view = s.awaitPhase(ctx, n, actor, request, view)      // until a phase is completed
	view = s.holdRead(ctx, n, actor, request, view)        // until there is a message or news
	ctx, view = s.tallies.Await(ctx, view, actor, request) // until its queue is counted
	var answer *wirepb.ReadResponse
	if query.Ranks(request) {
		answer = s.searchInTurn(ctx, n, actor, request)
	} else {
		answer = s.ReadView(ctx, view, s.member.Leader(), actor, request)
	}
	if answer.Failure == nil && request.GetBoards() == nil && s.Hooks.AfterRead != nil {
		s.tellHook(ctx, &Exchange{Board: request.Board, Actor: actor, Loop: request.Loop, CallID: request.CallId,
			Operation: operationOf(request), Message: answer})
	}
	return answer
}

// ReadView answers a query from a View, and records which versions the caller was shown.
func (s *Service) ReadView(ctx context.Context, view *state.View, leader *wirepb.Leader, actor *boardpb.Actor, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	defer inprocess.CountReadTime(ctx, time.Now())
	answer := &wirepb.ReadResponse{NodeId: s.member.Self.Id, Leader: leader, TMs: view.T(), WallMs: view.Wall()}
	if request.GetBoards() != nil && actor.GetJob() == nil { // MayRead refuses a job
		answer.Failure = board.Holds(view.Cluster(), actor)
		if answer.Failure == nil {
			answer.Answer = &wirepb.ReadResponse_Boards{Boards: query.BoardsAnswer(view, actor)}
		}
		return s.fitRead(answer)
	}
	refused := query.MayRead(view, actor, request)
	if refused != nil {
		answer.Failure = refused
		return answer
	}
	b, refused := query.BoardOf(view, request.Board, request.Incarnation)
	if refused == nil {
		answer.Rev, answer.Incarnation = b.Rev(), b.Incarnation()
		if actor.GetJob() == nil { // the loop is the worker's, and may have lost the leases of other jobs
			answer.Ended = board.EndedFor(b, request.Loop, state.Principal(actor))
		}
		b, refused = board.AsOf(b.For(actor), request.AtRev)
	}
	if refused == nil && request.Execution != "" {
		b = b.In(request.Execution)
	}
	if refused == nil {
		answer.Rev = b.Rev()
		if s.AnyKey != nil {
			refused = query.AnswerAnyKey(ctx, b, actor, request, answer)
		} else {
			refused = query.Answer(ctx, b, actor, request, answer)
		}
		// A read of the past has needed history that the board no longer keeps. Its answer is replaced by a refusal that says so.
		if b.Lack() > 0 {
			refused, answer.Answer = board.Reached(b), nil
		}
	}
	if refused != nil {
		answer.Failure = refused
	}
	if answer = s.fitRead(answer); answer.Failure == nil {
		s.readAnswer(b, actor, request, answer) // records what the caller was shown
	}
	return answer
}

// View is ViewAtAnyLevel for the boards of a cluster that serves them.
func (s *Service) View(ctx context.Context, n *node.Node, want node.Consistency) (*state.View, *boardpb.Result) {
	view, refused := s.ViewAtAnyLevel(ctx, n, want)
	if refused != nil {
		return nil, refused
	}
	return s.ServedView(ctx, n, view)
}

// ServedView returns the View if its feature level is one at which boards are served. A lower level may only mean that this node
// is behind, so a current View then decides, and takes its place.
func (s *Service) ServedView(ctx context.Context, n *node.Node, view *state.View) (*state.View, *boardpb.Result) {
	if view.Cluster().Level >= node.LowestServedLevel {
		return view, nil
	}
	view, refused := s.ViewAtAnyLevel(ctx, n, node.Consistency{})
	if refused != nil {
		return nil, refused
	}
	if err := node.CheckServed(view.Cluster()); err != nil {
		return nil, refusal.ResultOf(err)
	}
	return view, nil
}

// ViewAtAnyLevel returns a View with the consistency asked for. It waits for a leader and a majority for at most
// limits.UnavailableAfter.
func (s *Service) ViewAtAnyLevel(ctx context.Context, n *node.Node, want node.Consistency) (*state.View, *boardpb.Result) {
	began := time.Now()
	// The time limit goes into want and not into a new context, so that a read which need not wait starts no timer.
	want.Within = limits.UnavailableAfter
	// This read would take the node's state as it is. It is refused while the node replays its log after a restart, because
	// records that the node has not applied again would look deleted.
	if want.Kind != node.Linearizable && want.Rev == 0 {
		if err := n.Replaying(); err != nil {
			return nil, refusal.ResultOf(err)
		}
	}
	// A caller in this process may have set a shorter wait for a leader. That applies only while the node knows of an outage.
	if wait := inprocess.LeaderWait(ctx, want.Within); wait < want.Within && n.Outage() != nil {
		want.Within = wait
	}
	view, err := n.Read(ctx, want)
	if want.Kind == node.Linearizable && err == nil {
		s.metrics.Fenced(time.Since(began))
	}
	if err != nil {
		if outage := n.Outage(); outage != nil && want.Kind == node.Linearizable && n.Failure() == nil {
			err = outage
		}
		r := refusal.ResultOf(err)
		r.Proposed = boardpb.Proposed_PROPOSED_NO // a read leaves nothing behind
		return nil, r
	}
	return view, nil
}

// awaitPhase serves a read with wait_ms of a phase that another agent owns. It returns this node's View once the phase is
// completed or the time is up. It waits even for a caller whose role may read the phase earlier.
func (s *Service) awaitPhase(ctx context.Context, n *node.Node, actor *boardpb.Actor, request *wirepb.ReadRequest, view *state.View) *state.View {
	q, ok := request.Query.(*wirepb.ReadRequest_Phase)
	if !ok || q.Phase.GetWaitMs() == 0 || request.AtRev > 0 { // the past does not change
		return view
	}
	shows := func(view *state.View) *state.Board {
		b := view.Board(request.Board)
		if b != nil && request.Execution != "" {
			b = b.In(request.Execution) // an execution that has ended is not waited for
		}
		return b
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(q.Phase.WaitMs)*time.Millisecond)
	defer cancel()
	for {
		changed := n.Changed()
		if newest := n.View(); newest.Applied() > view.Applied() {
			view = newest
		}
		b := shows(view)
		if b == nil || request.Incarnation != "" && b.Incarnation() != request.Incarnation {
			return view
		}
		// Foreign means that the phase is not completed and belongs to another agent. Only such a phase is waited for.
		if row, refused := phase.Read(b, actor, q.Phase.Phase); refused != nil || !row.Foreign || b.Ended() {
			return view
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return view
		}
	}
}

// fitRead returns the answer, or a refusal if the answer is too large to send.
func (s *Service) fitRead(answer *wirepb.ReadResponse) *wirepb.ReadResponse {
	size := proto.Size(answer)
	if size <= limits.MaxAnswerBytes {
		return answer
	}
	r := refusal.New(boardpb.Code_CODE_TOO_LARGE,
		fmt.Sprintf("the answer has %d bytes; at most %d can be sent", size, limits.MaxAnswerBytes), "ask for less at once")
	r.Got, r.Limit, r.Field, r.Rev = uint64(size), limits.MaxAnswerBytes, "answer", answer.Rev
	return s.FailedRead(r)
}

// FailedRead wraps a refusal as the answer to a query.
func (s *Service) FailedRead(r *boardpb.Result) *wirepb.ReadResponse {
	return &wirepb.ReadResponse{Failure: r, Leader: s.leaderFor(r), NodeId: s.member.Self.Id, ElectionDelayMs: s.electionDelayMs(r)}
}
