package query

import (
	"time"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	wirepb "raftboard/transport/pb"
)

// runningPerAnswer keeps the answer within the size of a message.
const runningPerAnswer = 500

func readWho(b *state.Board, actor *boardpb.Actor, q *wirepb.WhoQuery) *wirepb.WhoAnswer {
	agents, total := insight.Who(b, q.GetLimit(), time.Now().UnixMilli())
	out := &wirepb.WhoAnswer{Total: total, RetryWaits: retryWaits(b, "")}
	processes, room := insight.ProcessesOf(b, ""), runningPerAnswer
	readers := readersOf(b)
	for _, a := range agents {
		var running []*wirepb.AttemptRow
		for _, key := range a.Items[:min(len(a.Items), room)] {
			if row := runningRow(b, actor, b.Lease(key)); row != nil {
				running, room = append(running, row), room-1
			}
		}
		out.Rows = append(out.Rows, &wirepb.WhoRow{Name: a.Name, Status: a.Status(), Items: a.Items, Held: a.Held, Paths: a.Paths, Locks: a.Locks,
			WaitsFor: a.WaitsFor, WaitsForPaths: a.WaitsForPaths, Question: a.Question, Unread: unread(b, a.Name, readers[a.Name]),
			Sessions: a.Sessions, LastSeenWallMs: a.LastSeenWallMs, Processes: processRows(processes[a.Name]), Running: running})
	}
	return out
}

// A readerOfAll says how one name reads the messages that are sent to all.
type readerOfAll struct {
	isWorker bool   // its jobs get those messages, and nobody marks them as read under the name
	loop     string // the oldest of its living loops (sessions), or else the last one that has ended
}

func readersOf(b *state.Board) map[string]readerOfAll {
	readers := map[string]readerOfAll{}
	b.LatestLoops(func(l *boardpb.Loop) {
		// A name's living loops come first. Its ended loop counts only if it has no others.
		r, hasLivingLoop := readers[l.Principal]
		if hasLivingLoop && l.State == boardpb.LoopState_LOOP_STATE_ENDED {
			return
		}
		r.isWorker = r.isWorker || l.Process.GetWorkerId() != ""
		if r.loop == "" || l.OpenedWallMs < b.Loop(r.loop).GetOpenedWallMs() {
			r.loop = l.Id
		}
		readers[l.Principal] = r
	})
	return readers
}

// unread counts the unread messages of a name, including those that others have sent to all. It leaves out the messages to all
// that the name's sessions will never be shown, because they were sent long before those began.
func unread(b *state.Board, name string, r readerOfAll) uint32 {
	count := transcript.Unread(b, name)
	if r.isWorker {
		return count
	}
	transcript.InboxQuery{Name: name, Loop: r.loop}.Each(b, func(p *boardpb.Posted) bool {
		if p.Message.ToAll && p.Message.Author.GetId() != name {
			count++
		}
		return count < transcript.CountedMost
	})
	return min(count, transcript.CountedMost)
}

// retryWaits describes the failed items of a pattern that are waiting to be tried again. It is nil if there are none.
func retryWaits(b *state.Board, pattern string) *wirepb.RetryWaits {
	waits, unlisted := insight.RetryWaitsOf(b, pattern)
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
