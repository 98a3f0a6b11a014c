package toolset

import (
	"context"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// feederWait is what one call of bb_claims knows of the feeders of its pattern. A feeder is an
// unfinished item whose completion will make a trigger post items of the pattern, so a wait must
// outlast the feeders too.
type feederWait struct {
	last    *wirepb.QueueAnswer // the newest count of the pattern
	own     string              // the agent's item, for which it must not wait
	ownRead bool                // the items that the agent holds have been read
}

// count reads the queue of the call's pattern, or of one of its keys. The first time that it finds
// feeders, it counts again without the item that the agent itself holds.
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
	w.last = queue
	// No second count is needed if there are no feeders, or if we have looked for the agent's item before. Nor is it
	// needed for an agent that a worker started, whose item the context already names.
	if queue.Feeders.GetAwaited() == 0 || w.ownRead || a.Item != nil {
		return queue, nil
	}
	held, err := a.heldItems(ctx)
	w.ownRead = err == nil
	if len(held) == 0 {
		return queue, err
	}
	feeds := func(l *boardpb.Lease) bool {
		return slices.ContainsFunc(queue.Feeders.Patterns, func(pattern string) bool { return keynames.Match(pattern, l.Key) })
	}
	// Take the held item that is a feeder, or else the first one.
	w.own = held[max(0, slices.IndexFunc(held, feeds))].Key
	return w.count(ctx, a, b, awaited)
}

func (w *feederWait) expectsMore() bool { return w.last.GetOwed()+w.last.GetFeeders().GetAwaited() > 0 }

// recount returns a timer for the next count while more items are expected. Events are not enough
// then: a pause ends no item, and the agent may not be allowed to watch the feeders.
func (w *feederWait) recount() <-chan time.Time {
	if !w.expectsMore() {
		return nil
	}
	return time.After(time.Second)
}
