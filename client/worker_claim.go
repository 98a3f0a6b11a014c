package client

import (
	"context"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// A worker has one slot for each job that may run at once, and each slot claims for itself. Of the idle slots, only one waits on the
// board, and the others wait to take its place. The board may also pass over a worker or a slot: it then has ready items but leaves
// them to others, for example after failures, and says when to ask again.

// next claims the next item or batch, and waits if no item is ready. holding is the parent of the leases' contexts, and loop is the
// slot's session on the board. w.first and w.waiting are turns, which one slot has at a time: a send takes one, and give returns it.
func (w *worker) next(holding context.Context, loop *Loop) ([]*Lease, error) {
	// Only one slot claims at first. Its answer shows how large the items are, and so how many claims the link can carry.
	if !concurrent.Closed(w.started) {
		select {
		case w.first <- struct{}{}:
			defer w.first.give()
		case <-w.started:
		case <-w.claiming.Done():
			return nil, w.claiming.Err()
		}
	}
	// A slot that waits on the board is granted one item, and then claims more to fill its batch. A claim in between would split
	// that batch. So if another slot is waiting, a batch worker's slot skips the claim in the first round.
	skipsClaim := w.wanted() > 1 && len(w.waiting) > 0
	for ; w.claiming.Err() == nil; skipsClaim = false {
		var pause claimPause
		if !skipsClaim {
			// If the worker stops, a claim that is under way still waits a little for its answer. Otherwise its item would lose an
			// attempt.
			ctx, cancel := outlast(w.claiming, partingTime)
			const noWait = 0
			leases, passed, err := w.claim(ctx, holding, loop, noWait)
			cancel()
			if err != nil {
				return nil, err
			}
			w.startOnce.Do(func() { close(w.started) })
			if len(leases) > 0 {
				w.wakeIdleSlots()
				return leases, nil
			}
			pause = passed
		}
		if w.opts.UntilEmpty {
			concurrent.Notify(w.ranDry)
		}
		if pause.ofSlot { // leave the waiting on the board to a slot that is not passed over
			return nil, w.b.c.rest(w.claiming, time.Until(pause.until))
		}
		select {
		case w.waiting <- struct{}{}:
			leases, pause, err := w.waitForItems(holding, loop, pause)
			if pause.ofSlot {
				err = w.b.c.rest(w.claiming, time.Until(pause.until))
			}
			return leases, err
		// Another slot has found ready items, so this one claims again at once.
		case <-w.burst:
		case <-w.claiming.Done():
		}
	}
	return nil, w.claiming.Err()
}

// claimPause is when to claim again after the board has passed over the worker, or only this slot.
type claimPause struct {
	until  time.Time
	ofSlot bool
}

// waitForItems waits on the board for items, and then gives up the slot's turn to wait. While the board passes over the whole
// worker, it pauses and asks again.
func (w *worker) waitForItems(holding context.Context, loop *Loop, pause claimPause) (leases []*Lease, _ claimPause, err error) {
	defer w.waiting.give()
	for {
		if left := time.Until(pause.until); left > 0 {
			if err := w.b.c.rest(w.claiming, left); err != nil {
				return nil, pause, err
			}
		}
		asked, waited := time.Now(), false
		ctx := WithOnWait(w.claiming, func(res *boardpb.Result) {
			waited = true
			awaitedIn(w.claiming).begin(res)
		})
		leases, pause, err = w.claim(ctx, holding, loop, itemWait)
		switch {
		// Only this slot is passed over. It returns, so that another slot can wait in its place.
		case pause.ofSlot:
		// The whole worker is passed over, so this slot pauses and asks again.
		case !pause.until.IsZero():
			continue
		case len(leases) == 0 && err == nil:
			err = w.b.c.rest(w.claiming, idle-time.Since(asked)) // a wait that ends at once must not spin
		case len(leases) > 0 && !waited:
			w.wakeIdleSlots()
		}
		return leases, pause, err
	}
}

// These bound the pause of a worker that is passed over. It asks again before a longer pause is over, because the worker that the
// board prefers may leave.
const shortestPause, longestPause = 10 * time.Millisecond, 2 * time.Second

// claim asks for an item or a batch. The pause is empty unless the board passes the worker over.
func (w *worker) claim(ctx, holding context.Context, loop *Loop, wait time.Duration) (_ []*Lease, pause claimPause, _ error) {
	leases, res, err := loop.claimBatch(ctx, holding, ClaimOptions{Wait: wait}, w.claimOp(), w.wanted())
	if len(leases) > 0 {
		w.hadJob.Store(true)
	}
	if res, err = SplitOutcome(res, err); !res.PassedOver() {
		return leases, pause, err
	}
	notice := w.question(wirepb.AdviceQuery_ASK_UNSPECIFIED).PassedOver(new(uint32(loop.slot)), res)
	if notice != nil && w.tell(notice) {
		concurrent.Notify(w.ranDry) // the board may have more to say, such as which items it holds back
	}
	ofSlot := res.Field == boardpb.FieldSlotPaused || res.Field == boardpb.FieldLeftToOtherSlots
	length := min(max(time.Duration(res.RetryAfterMs)*time.Millisecond, shortestPause), longestPause)
	return nil, claimPause{until: time.Now().Add(length), ofSlot: ofSlot}, nil
}

// burstFanOut is how many idle slots a slot wakes when it finds an item without waiting. A burst of items thus fills all slots in a
// few commits, whereas items that trickle in wake none.
const burstFanOut = 4

func (w *worker) wakeIdleSlots() {
	for range burstFanOut {
		concurrent.Notify(w.burst)
	}
}
