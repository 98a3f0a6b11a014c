package toolset

import (
	"context"
	"slices"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/keys/keyset"
	wirepb "raftboard/transport/pb"
)

// feederWait is what one call of bb_claims knows of the items that triggers will add to its pattern.
type feederWait struct {
	last    *wirepb.QueueAnswer
	own     string // the agent's item, for which it must not wait
	ownRead bool
}

// count reads the queue of the call's pattern, or of one of its keys.
func (w *feederWait) count(ctx context.Context, a *Agent, b *client.Board, awaited string) (*wirepb.QueueAnswer, error) {
	if !isPattern(awaited) {
		queue, _, err := b.Queue(ctx, awaited, client.ReadOptions{})
		return queue, err
	}
	if w.own != "" {
		ctx = client.InJob(ctx, w.own)
	}
	queue, _, err := b.QueueWithFeeders(ctx, awaited, w.last.GetFeeders().GetPostedBefore(), client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	if w.last = queue; queue.Feeders.GetAwaited() == 0 || w.ownRead || a.Item != nil {
		return queue, nil
	}
	held, err := a.heldItems(ctx)
	if w.ownRead = err == nil; len(held) == 0 {
		return queue, err
	}
	feeds := func(l *boardpb.Lease) bool {
		return slices.ContainsFunc(queue.Feeders.Patterns, func(pattern string) bool { return keyset.Match(pattern, l.Key) })
	}
	w.own = held[max(0, slices.IndexFunc(held, feeds))].Key
	return w.count(ctx, a, b, awaited)
}

func (w *feederWait) expectsMore() bool { return w.last.GetOwed()+w.last.GetFeeders().GetAwaited() > 0 }

// recount says when to count without an event. A pause ends no item, and the agent may not be allowed to watch the feeders.
func (w *feederWait) recount() <-chan time.Time {
	if !w.expectsMore() {
		return nil
	}
	return time.After(time.Second)
}
