package query

import (
	"context"
	"slices"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/advice"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// This file decides for the workers of all languages when they are finished. advice_notices.go and advice_stuck.go word what they
// tell their users.

// An adviser answers one query of one worker.
type adviser struct {
	advice.Worker
	b     *state.Board
	actor *boardpb.Actor
}

func readAdvice(ctx context.Context, b *state.Board, actor *boardpb.Actor, q *wirepb.AdviceQuery, answer *wirepb.ReadResponse) (refused *boardpb.Result) {
	a := adviser{Worker: advice.Worker{AdviceQuery: q, Board: b.Name()}, b: b, actor: actor}
	var out *wirepb.AdviceAnswer
	switch q.GetAsk() {
	case wirepb.AdviceQuery_ASK_START:
		out = a.Start(b.Settings())
		out.Notices = append(out.Notices, a.doubtsAtStart(out.Start.Pattern)...)
	case wirepb.AdviceQuery_ASK_IDLE:
		began := time.Now()
		if out, refused = a.idle(ctx); refused != nil {
			return refused
		}
		out.AskAgainMs = askAgainAfter(q, time.Since(began)+sharedCountTime(ctx)).Milliseconds()
	default:
		return refusal.BadField("ask", "the query asks for no advice that this server knows", "ask for start or idle")
	}
	answer.Answer = &wirepb.ReadResponse_Advice{Advice: out}
	return nil
}

// askAgainAfter grows with the time that an answer took, because a long queue is costly to count. A worker with until_empty has to
// poll, since a waiting claim does not learn that another worker has finished the last item. Any other worker asks only for notices.
// Its user wants those soon after the last job, so the pause begins short, and grows with the time that the worker has been idle.
func askAgainAfter(q *wirepb.AdviceQuery, took time.Duration) time.Duration {
	if q.UntilEmpty {
		return min(500*time.Millisecond+10*took, 3*time.Second)
	}
	pause := time.Duration(min(max(q.IdleMs, 2000), 30_000)) * time.Millisecond
	return min(pause+200*took, 10*time.Minute)
}

// needsVerdict tells whether the answer to a query, which may be nil, depends on the counts of the worker's queue.
func needsVerdict(q *wirepb.AdviceQuery) bool {
	// A job that runs may still post items, even if it has ended its own.
	return q.GetAsk() == wirepb.AdviceQuery_ASK_IDLE && q.UntilEmpty && q.Running == 0
}

func (a adviser) idle(ctx context.Context) (*wirepb.AdviceAnswer, *boardpb.Result) {
	out := &wirepb.AdviceAnswer{Verdict: wirepb.Verdict_VERDICT_GO_ON}
	pattern, refused := board.ItemPattern(a.b, a.Pattern)
	if refused != nil || a.Running > 0 {
		return out, refused
	}
	if needsVerdict(a.AdviceQuery) {
		if out.Queue, refused = queueOf(ctx, a.b, a.actor, &wirepb.QueueQuery{Pattern: a.Pattern}); refused != nil {
			return nil, refused
		}
		// The producer of a stalled list may be waiting for this worker to end, so that it can make room for the rest.
		out.Queue.Open = out.Queue.Open && (a.b.DeclaredOpen(pattern) != "" || slices.ContainsFunc(a.b.OpenLists(pattern), isRunning))
		out.Verdict = verdictOn(out.Queue, a.LackingStore)
	}
	if out.Verdict == wirepb.Verdict_VERDICT_GO_ON {
		out.Notices = a.whyItWaits(pattern, out.Queue.GetCounts())
		return out, nil
	}
	// No worker waits for feeders, so they are counted only for its last words.
	out.Queue.Feeders = feedersOf(a.b, pattern, &wirepb.FeedersQuery{UnderItem: a.UnderItem})
	out.Notices = a.whatIsMissing(pattern, out.Queue)
	if out.Verdict == wirepb.Verdict_VERDICT_STUCK {
		out.Stuck = a.explainStuck(pattern, out.Queue)
	}
	return out, nil
}

func isRunning(list state.OpenList) bool { return !list.HasStalled }

// verdictOn tells a worker with until_empty, and without a running job, whether it is finished.
func verdictOn(queue *wirepb.QueueAnswer, lackingStore uint64) wirepb.Verdict {
	counts := queue.Counts
	// The worker cannot take the items that are assigned to others, nor the stranded ones, whose files no worker's disk can hold.
	outOfReach := queue.ForOthers + queue.Stranded.GetItems()
	unblocked := counts.Ready + counts.Delayed + counts.Held
	// Blocked includes the items that triggers have yet to post.
	hasWork := unblocked+counts.Blocked > queue.Stuck+outOfReach
	onlySetAside := lackingStore > 0 && unblocked <= lackingStore+outOfReach
	switch {
	case queue.Open:
		return wirepb.Verdict_VERDICT_GO_ON
	case hasWork && onlySetAside:
		return wirepb.Verdict_VERDICT_NEEDS_STORE
	case hasWork:
		return wirepb.Verdict_VERDICT_GO_ON
	case counts.Parked+queue.Stuck+queue.Stranded.GetItems() > 0:
		return wirepb.Verdict_VERDICT_STUCK
	}
	return wirepb.Verdict_VERDICT_DONE
}
