package query

import (
	"raftboard/fsm/attempts"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/follow"
	wirepb "raftboard/transport/pb"
)

func readFollow(b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest, answer *wirepb.ReadResponse) *boardpb.Result {
	run, refused := openRun(b, actor, request)
	if refused != nil {
		return board.Explain(refused)
	}
	answer.Answer = &wirepb.ReadResponse_Follow{Follow: run.Page()}
	return nil
}

func openRun(b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest) (*follow.Run, *boardpb.Result) {
	return follow.Open(b, request.GetFollow(), follow.Reader{
		MayReadKey: func(key string) bool { return mayReadKey(b, actor, key) == nil },
		MayReadLog: func(l *boardpb.Lease, log *boardpb.AttemptLog) bool {
			return mayReadLog(b, actor, attempts.Find(l, log.Generation).GetOwner(), log)
		},
		MayLag: request.Consistency == wirepb.Consistency_CONSISTENCY_AT_LEAST || request.Consistency == wirepb.Consistency_CONSISTENCY_STALE,
	})
}

// PeekAtRun tells whether a waiting read of a run would get anything from this View, be it only a refusal. It also returns how many
// items it had to look at.
func PeekAtRun(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) (worthAnswering bool, members int) {
	b, refused := BoardOf(view, request.Board, request.Incarnation)
	if refused != nil || MayRead(view, actor, request) != nil || board.Has(b.Settings(), surfaceOf(request)) != nil {
		return true, 0
	}
	run, refused := openRun(b.For(actor), actor, request)
	if refused != nil {
		return true, 0
	}
	return run.HasEvents(), run.Members()
}
