package client

import (
	"context"
	"fmt"
	"strings"
	"time"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// WorkProgress counts the attempts of one call of Board.Work by their outcome.
type WorkProgress struct {
	Done      uint64
	Failed    uint64 // includes the attempts that parked their item
	GivenBack uint64
	Lost      uint64
	Cancelled uint64
	Postponed uint64
	Waiting   uint64 // the attempts that a wait or sleep has ended
	Running   uint64
	Elapsed   time.Duration
	// Queue is the state of the pattern's items across all workers, or nil if the board did not tell.
	// The last report also counts feeders, which are unfinished items whose completion will make a trigger post to the pattern.
	// No worker waits for those. See [Board.QueueWithFeeders].
	Queue *wirepb.QueueAnswer
}

// Left counts the items that can still succeed without an operator, including those that are held. It leaves
// out the items that are assigned to other names.
func (p WorkProgress) Left() uint64 {
	left := canSucceed(p.Queue)
	return left - min(p.Queue.GetForOthers(), left)
}

func (w *worker) attemptsBegan(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress.Running += uint64(n)
}

func (w *worker) attemptEnded(slot int, a Attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress.Running--
	w.noteNeedOfStore(a)
	switch a.Outcome {
	case AttemptDone:
		w.progress.Done++
		w.backsOff.Store(false)
		w.pausedSlots.noteSuccess(slot)
	case AttemptFailed, AttemptParked:
		w.progress.Failed++
	case AttemptGivenBack:
		w.progress.GivenBack++
	case AttemptLost:
		w.progress.Lost++
	case AttemptCancelled:
		w.progress.Cancelled++
	case AttemptPostponed:
		w.progress.Postponed++
	case AttemptWaiting:
		w.progress.Waiting++
	}
	if w.opts.OnItem != nil {
		w.opts.OnItem(a)
	}
}

// countEvery is how often the monitor counts the queue. It has to poll, because a waiting claim does not learn that
// another worker has finished the last item.
const countEvery = 500 * time.Millisecond

// monitor reports progress, and with UntilEmpty stops the worker when nothing is left.
func (w *worker) monitor(ctx context.Context) {
	select {
	case <-w.started:
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		asked := time.Now()
		queue, _, err := w.b.Queue(ctx, w.opts.Pattern, ReadOptions{})
		took := time.Since(asked)
		if ctx.Err() != nil {
			return
		}
		progress := w.tellProgress(queue)
		if survivable(err) {
			w.report(err)
		} else if w.opts.UntilEmpty {
			w.stopIfEmpty(progress, err)
		}
		// Counting a long queue costs the leader time, so slow answers are asked for less often.
		if w.b.c.rest(ctx, min(10*took, 2*time.Second)) != nil {
			return
		}
		select {
		case <-w.ranDry:
		case <-time.After(countEvery):
		case <-ctx.Done():
		}
	}
}

// stopIfEmpty stops the worker if the counts in p show that it has nothing left to do. If the queue could not be counted,
// err says why, and that stops the worker too.
func (w *worker) stopIfEmpty(p WorkProgress, err error) {
	parked, stuck := p.Queue.GetCounts().GetParked(), p.Queue.GetStuck()
	stranded := p.Queue.GetStranded()
	switch {
	case err != nil:
		w.stop(err)
	case p.Running > 0 || p.Queue.GetOpen(): // a job still runs, or more items are expected, so the worker goes on
	case p.Left() > stranded.GetItems(): // some items can still succeed, unless they all need a store for attachments
		if err := w.restNeedsStore(p); err != nil {
			w.stop(err)
		}
	case parked+stuck+stranded.GetItems() > 0:
		w.stop(&StuckError{Pattern: w.opts.Pattern, Parked: parked, Stuck: stuck, Causes: p.Queue.GetParked(), Stranded: stranded})
	default:
		w.stop(nil)
	}
}

func (w *worker) tellProgress(queue *wirepb.QueueAnswer) WorkProgress {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress.Queue, w.progress.Elapsed = queue, time.Since(w.began)
	if w.opts.OnProgress != nil {
		w.opts.OnProgress(w.progress)
	}
	return w.progress
}

func (w *worker) finalProgress() {
	if w.opts.OnProgress == nil {
		return
	}
	ctx, cancel := w.callContext(partingTime)
	defer cancel()
	const postedAnyTime = 0
	// After an error queue is nil, which WorkProgress allows.
	queue, _, _ := w.b.QueueWithFeeders(ctx, w.opts.Pattern, postedAnyTime, ReadOptions{})
	w.tellProgress(queue)
}

// StuckError ends a Board.Work with UntilEmpty when only items remain that cannot succeed.
type StuckError struct {
	Pattern string
	Parked  uint64 // items of the pattern that are parked
	Stuck   uint64 // items of the pattern that are blocked until somebody acts
	// Causes are up to 10 of the items on which somebody must act. Each is a parked item, a cancelled item that others need,
	// an outdated item, or a blocked item that waits for a pattern which no item has matched.
	Causes []*boardpb.Lease
	// Stranded counts the items that wait for a worker whose disk can hold their files. It is nil if there are none.
	Stranded *wirepb.Stranded
}

func (e *StuckError) Error() string {
	keys := map[string][]string{}
	for _, item := range e.Causes {
		status := marktext.StatusWord(item)
		keys[status] = append(keys[status], item.GetKey())
	}
	text := fmt.Sprintf("the remaining items of %s cannot succeed: %d parked, %d stuck", e.Pattern, e.Parked, e.Stuck)
	if e.Stranded != nil {
		stranded := advice.Stranded(e.Stranded) + "; start one on Linux, or attach the files under other names"
		if e.Parked+e.Stuck == 0 {
			return stranded
		}
		text += "; " + stranded
	}
	advise := func(status, format string) {
		if len(keys[status]) > 0 {
			text += fmt.Sprintf(format, strings.Join(keys[status], ", "))
		}
	}
	advise("parked", "; fix and retry %s")
	advise("cancelled", "; retry the cancelled %s, or cancel the dependents too")
	advise(marktext.WordOutdated, "; redo the outdated %s with raftboard retry KEY --outdated, or use raftboard accept KEY")
	advise("blocked", "; no item matches an after pattern of %s, so post one or finish that queue")
	return text
}
