package client

import (
	"context"
	"errors"
	"iter"
	"time"

	wirepb "raftboard/transport/pb"
)

// RunOptions say what [Board.Follow] reads.
type RunOptions struct {
	Children bool   // also the events of the item's descendants, including those that are posted later
	After    string // the Cursor of the last event that the caller has; "" begins with what the board has
}

// Follow gives the states, progress, pieces and ending of an item, in order. It stops after the item's own end or the first error,
// and goes on by itself through the loss of a node or of the leader.
//
// Keep the pieces by Key and Step, and drop those of a step at its reset. You then end with exactly the pieces that led to the
// result, unless a gap says that some are missing. A missing item is ErrNotFound, and a cursor of another run is ErrBadRequest.
//
//	for event, err := range board.Follow(ctx, "jobs/acme/42", client.RunOptions{}) {
//		if err != nil {
//			return err
//		}
//		if event.Kind == wirepb.FollowEvent_KIND_PIECE {
//			fmt.Println(string(event.Value))
//		}
//	}
func (b *Board) Follow(ctx context.Context, key string, opts RunOptions) iter.Seq2[*wirepb.FollowEvent, error] {
	return func(yield func(*wirepb.FollowEvent, error) bool) {
		for events, err := range b.FollowPages(ctx, key, opts) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, e := range events {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// FollowPages is [Board.Follow] for a caller that relays the events. It gives those together that have come together. The first
// page comes at once, and an empty one after 10 seconds without events.
func (b *Board) FollowPages(ctx context.Context, key string, opts RunOptions) iter.Seq2[[]*wirepb.FollowEvent, error] {
	return func(yield func([]*wirepb.FollowEvent, error) bool) {
		after, wait := opts.After, time.Duration(0)
		// While events flow, any node that has the last rev will do. After a silence only a majority can tell that nothing has happened.
		consistency := Linearizable
		for earlyAnswers := 0; ; {
			asked := time.Now()
			q := &wirepb.FollowQuery{Key: key, Children: opts.Children, After: after, WaitMs: wait.Milliseconds()}
			resp, _, err := b.read(ctx, ReadOptions{Consistency: consistency}, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Follow{Follow: q}})
			hasBegun := wait > 0
			isBusy := hasBegun && errors.Is(err, ErrLimitRequests) && ctx.Err() == nil
			if err != nil && !isBusy && !b.waitsOutOutage(ctx, err) {
				yield(nil, err)
				return
			}
			page := resp.GetFollow()
			if err == nil {
				if !yield(page.Events, nil) || page.Ended {
					return
				}
				wait = heldTry
			}
			if n := len(page.GetEvents()); n > 0 {
				after, consistency, earlyAnswers = page.Events[n-1].Cursor, AtLeast, 0
				continue
			}
			consistency = Linearizable
			// A node that is stopping answers at once and with nothing. If ctx ends during the pause, the next read reports that.
			if (hasBegun || err != nil) && time.Since(asked) < time.Second {
				_ = b.c.rest(ctx, backoff(earlyAnswers, 50*time.Millisecond, time.Second))
				earlyAnswers++
			}
		}
	}
}
