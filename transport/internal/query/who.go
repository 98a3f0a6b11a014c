package query

import (
	"time"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/internal/fsm/attemptreads"
	wirepb "raftboard/transport/pb"
)

// runningPerAnswer keeps the answer within the size of a message.
const runningPerAnswer = 500

func readWho(b *state.Board, actor *boardpb.Actor, q *wirepb.WhoQuery) *wirepb.WhoAnswer {
	agents, total := insight.Who(b, q.GetLimit(), time.Now().UnixMilli())
	out := &wirepb.WhoAnswer{Total: total, RetryWaits: retryWaits(b, "")}
	processes, room := attemptreads.ProcessesOf(b, ""), runningPerAnswer
	for _, a := range agents {
		var running []*wirepb.AttemptRow
		for _, key := range a.Items[:min(len(a.Items), room)] {
			if row := runningRow(b, actor, b.Lease(key)); row != nil {
				running, room = append(running, row), room-1
			}
		}
		out.Rows = append(out.Rows, &wirepb.WhoRow{Name: a.Name, Status: a.Status(), Items: a.Items, Held: a.Held, Paths: a.Paths, Locks: a.Locks,
			WaitsFor: a.WaitsFor, WaitsForPaths: a.WaitsForPaths, Question: a.Question, Unread: transcript.Unread(b, a.Name),
			Sessions: a.Sessions, LastSeenWallMs: a.LastSeenWallMs, Processes: processRows(processes[a.Name]), Running: running})
	}
	return out
}

// retryWaits describes the failed items of a pattern that are waiting to be tried again. It is nil if there are none.
func retryWaits(b *state.Board, pattern string) *wirepb.RetryWaits {
	waits, unlisted := attemptreads.RetryWaitsOf(b, pattern)
	if len(waits) == 0 && unlisted == 0 {
		return nil
	}
	out := &wirepb.RetryWaits{Unlisted: unlisted}
	for _, w := range waits {
		out.Groups = append(out.Groups, &wirepb.RetryWait{RidesOut: w.RidesOut, Pattern: w.Pattern, Failure: w.Failure,
			Items: w.Items, Pausing: w.Pausing, NeedSecondSlot: w.NeedSecondSlot, NextInMs: w.NextInMs, EndsInMs: w.EndsInMs,
			LastErrorKey: w.LastErrorKey, LastError: w.LastError})
	}
	return out
}
