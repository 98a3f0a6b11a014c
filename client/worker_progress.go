package client

import (
	"context"
	"time"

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
	w.begun += uint64(n)
}

func (w *worker) attemptEnded(a Attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress.Running--
	w.idleSince = time.Now()
	w.noteNeedOfStore(a)
	switch a.Outcome {
	case AttemptDone:
		w.progress.Done++
		delete(w.outages, a.Key)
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

// countEvery is how often the monitor reports progress, and looks whether the worker has become idle.
const countEvery = 500 * time.Millisecond

// monitor reports progress, and asks the board for advice while the worker is idle.
func (w *worker) monitor(ctx context.Context) {
	select {
	case <-w.started:
	case <-ctx.Done():
	}
	var askAt time.Time
	for ctx.Err() == nil {
		began := time.Now()
		var queue *wirepb.QueueAnswer
		if !began.Before(askAt) {
			var pause time.Duration
			queue, pause = w.askWhileIdle(ctx)
			askAt = time.Now().Add(pause)
		}
		wakeAt := askAt
		if w.opts.OnProgress != nil {
			w.countAndTell(ctx, queue)
			wakeAt = time.Now().Add(countEvery)
		}
		// Counting a long queue costs the leader time, so slow answers are asked for less often.
		if w.b.c.rest(ctx, min(10*time.Since(began), 2*time.Second)) != nil {
			return
		}
		select {
		case <-w.ranDry:
			askAt = time.Time{}
		case <-time.After(time.Until(wakeAt)):
		case <-ctx.Done():
		}
	}
}

// countAndTell reports progress. It counts the queue unless the caller has the counts.
func (w *worker) countAndTell(ctx context.Context, queue *wirepb.QueueAnswer) {
	var err error
	if queue == nil {
		queue, _, err = w.b.Queue(ctx, w.opts.Pattern, ReadOptions{})
	}
	if ctx.Err() != nil {
		return
	}
	w.tellProgress(queue)
	if survivable(err) {
		w.report(err)
	}
}

func (w *worker) tellProgress(queue *wirepb.QueueAnswer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.progress.Queue, w.progress.Elapsed = queue, time.Since(w.began)
	w.opts.OnProgress(w.progress)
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
