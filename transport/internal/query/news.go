package query

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	wirepb "raftboard/transport/pb"
)

const (
	newsNamed    = 20 // the most entries in each list of an answer: returned results, changes of the plan, invalidated sources
	sendersNamed = 5
)

// news finds what has happened that one caller should hear of: lost leases, messages, results that were sent back, changes of
// the plan, and invalidated sources. It reads records and not events, so its cost does not depend on how long ago the caller
// last asked. It does look at every key below plan/.
type news struct {
	b          *state.Board
	name, loop string
	caller     caller
	afterRev   uint64
	reader     string // the loop whose own read position applies, or "" for that of the name
	inbox      *transcript.InboxReader
	wholeBoard bool // the caller's credential is not limited to some keys
}

func newsFor(b *state.Board, actor *boardpb.Actor, q *wirepb.NewsQuery) news {
	if job := actor.GetJob(); job != nil { // it hears only of its own work
		q = &wirepb.NewsQuery{AfterRev: q.AfterRev, Loop: job.Loop, OfLoop: true, Job: attemptOfJob(job)}
	}
	n := news{b: b, name: state.Principal(actor), loop: q.Loop, wholeBoard: board.Admit(b.Cluster(), actor, board.Reach{Board: b.Name(), Whole: true}) == nil}
	_, n.afterRev = b.ReadPositions(n.name)
	if l := b.Loop(q.Loop); q.OfLoop && l.GetPrincipal() == n.name && !board.LoopsShareNews(b) {
		n.reader, n.afterRev = l.Id, l.NewsRev
	}
	n.inbox = transcript.NewInboxReader(b, transcript.InboxQuery{Name: n.name, After: q.AfterMessage, ReadAhead: &q.ReadAhead, Loop: q.Loop, Job: q.Job, HeldBy: q.HeldBy})
	n.caller = callerOf(b, n.name, n.inbox.Job)
	if actor.GetJob() != nil { // the loop may have held the items of other jobs
		n.loop = ""
	}
	if q.AfterRev != nil {
		n.afterRev = *q.AfterRev
	}
	return n
}

func (n news) answer() *wirepb.NewsAnswer {
	out := &wirepb.NewsAnswer{Fresh: n.isFresh(), Lost: n.lost(), AfterRev: n.afterRev, Loop: n.reader, AfterMessage: n.inbox.After, ReadAhead: n.inbox.Ahead}
	if sources := n.invalidatedSources(n.afterRev); len(sources) > 0 {
		named := min(len(sources), newsNamed)
		out.Fresh, out.Invalidated, out.MoreInvalidated = true, sources[:named], uint32(len(sources)-named)
	}
	if n.b.Scope().IsJob() {
		out.AfterMessage, out.ReadAhead = 0, nil
	}
	if !n.wholeBoard {
		return out
	}
	n.inbox.Each(func(p *boardpb.Posted) bool {
		if from := p.Message.Author.GetId(); len(out.Senders) < sendersNamed && !slices.Contains(out.Senders, from) {
			out.Senders = append(out.Senders, from)
		}
		out.Unread++
		return out.Unread < transcript.CountedMost
	})
	n.sentBack(func(key string) bool {
		if len(out.SentBack) < newsNamed {
			out.SentBack = append(out.SentBack, &wirepb.SentBack{Key: key, By: n.b.Lease(key).GetRetried().GetBy()})
		} else {
			out.MoreSentBack++
		}
		return out.MoreSentBack < transcript.CountedMost
	})
	n.planChanges(func(e *boardpb.Entry) bool {
		if len(out.Plan) < newsNamed {
			out.Plan = append(out.Plan, &wirepb.PlanChange{Key: e.Key, Version: e.Version, Author: e.Author, Deleted: e.Deleted})
		} else {
			out.MorePlan++
		}
		return true
	})
	return out
}

// isFresh tells whether there is any news. It leaves out invalidatedSources, which cost more.
func (n news) isFresh() bool {
	fresh := len(n.lost()) > 0
	if fresh || !n.wholeBoard {
		return fresh
	}
	fresh = n.inbox.AnyAfterRev(n.afterRev)
	n.sentBack(func(string) bool { fresh = true; return false })
	if !fresh {
		n.planChanges(func(*boardpb.Entry) bool { fresh = true; return false })
	}
	return fresh
}

// sentBack visits the items whose results the caller wrote, and somebody has sent back for another try. It leaves out the items
// that the caller's loop (its session) has claimed again, because the answer to that claim has already told the caller.
func (n news) sentBack(each func(key string) bool) {
	n.b.SentBack(n.name, n.afterRev, func(key string) bool {
		if claimedAgain := n.loop != "" && n.b.Lease(key).GetLoop() == n.loop; claimedAgain {
			return true
		}
		return each(key)
	})
}

// lost lists the leases that the caller's loop has lost after afterRev, and has not yet been told of.
func (n news) lost() (lost []*boardpb.Ended) {
	if l := n.b.Loop(n.loop); l.GetPrincipal() == n.name {
		for _, e := range l.GetUntold() {
			if e.Rev > n.afterRev {
				lost = append(lost, e)
			}
		}
	}
	return lost
}

// planChanges visits the keys that say what the team is to do: objective, plan, and those below plan/. It calls each with a key's
// newest version if somebody other than the caller wrote that after afterRev.
func (n news) planChanges(each func(*boardpb.Entry) bool) {
	going := true
	visit := func(key string, k *state.Key) bool {
		if k != nil && k.NewestRev() > n.afterRev {
			e := k.Top(n.b.Schema().Find(key))
			going = n.caller.wrote(e) || each(e) // skips the caller's own writes
		}
		return going
	}
	if visit("objective", n.b.Key("objective")) && visit("plan", n.b.Key("plan")) {
		n.b.Keys("plan/", func(key string, k *state.Key) bool { return strings.HasPrefix(key, "plan/") && visit(key, k) })
	}
}
