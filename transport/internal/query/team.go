package query

import (
	"cmp"
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

func readLocks(b *state.Board, q *wirepb.LocksQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	locks, waiting, next, refused := board.PathLocks(b, board.LockFilter{Paths: q.Paths, Holder: q.Holder, ExceptLoop: q.ExceptLoop,
		ExceptHolder: q.ExceptHolder, Limit: q.Limit, After: q.After})
	if refused == nil {
		answer.Answer = &wirepb.ReadResponse_Locks{Locks: &wirepb.LocksAnswer{Locks: locks, Waiting: waiting, Next: next}}
	}
	return refused
}

func inboxQuery(actor *boardpb.Actor, q *wirepb.InboxQuery) transcript.InboxQuery {
	return transcript.InboxQuery{Name: cmp.Or(q.Name, state.Principal(actor)), After: q.After, Limit: q.Limit, AnswersTo: q.AnswersTo,
		Questions: q.Questions, Loop: q.Loop, ReadAhead: &q.ReadAhead, Job: q.Job, HeldBy: q.HeldBy, AfterHeld: q.AfterHeld}
}

// checkReadAhead limits the list of messages that the caller has read out of order. Every message of an inbox is looked up in that
// list, so a long list would be slow.
func checkReadAhead(messages []uint64) *boardpb.Result {
	if len(messages) <= state.MaxPresent {
		return nil
	}
	return refusal.BadField("read_ahead", fmt.Sprintf("read_ahead: %d messages, at most %d", len(messages), state.MaxPresent), "read the earlier messages first")
}

func readInbox(b *state.Board, actor *boardpb.Actor, request *wirepb.InboxQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	q := inboxQuery(actor, request)
	if refused := cmp.Or(checkReadAhead(request.ReadAhead), q.Check(b)); refused != nil {
		return refused
	}
	rows, more := transcript.Inbox(b, q)
	reader := transcript.NewInboxReader(b, transcript.InboxQuery(q))
	out := &wirepb.InboxAnswer{More: more, ReadThrough: reader.Position, Job: reader.Job, Held: reader.Held}
	for _, row := range rows {
		one := projected(row)
		one.Sidecar = row.Posted.Sidecar
		out.Rows = append(out.Rows, one)
	}
	answer.Answer = &wirepb.ReadResponse_Inbox{Inbox: out}
	return nil
}

// WaitOf is how many milliseconds a read of an inbox or of news may wait for something to arrive.
func WaitOf(request *wirepb.ReadRequest) int64 {
	return request.GetInbox().GetWaitMs() + request.GetNews().GetWaitMs() + request.GetFollow().GetWaitMs()
}

// WorthAnswering tells whether a waiting read of an inbox or of news would get anything from this View, be it only a refusal. It
// runs for every waiting agent at each change of the board, so it stops at the first thing that it finds. checkedRev is the rev of
// the previous check, which found nothing.
func WorthAnswering(view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest, checkedRev uint64) (worth bool) {
	b, refused := BoardOf(view, request.Board, request.Incarnation)
	if refused != nil || MayRead(view, actor, request) != nil || board.Has(b.Settings(), surfaceOf(request)) != nil {
		return true
	}
	if q := request.GetNews(); q != nil {
		n := newsFor(b.For(actor), actor, q)
		return n.isFresh() || len(n.invalidatedSources(max(n.afterRev, checkedRev))) > 0
	}
	q := inboxQuery(actor, request.GetInbox())
	q.Each(b, func(*boardpb.Posted) bool {
		worth = true
		return false
	})
	return worth || q.Check(b) != nil
}
