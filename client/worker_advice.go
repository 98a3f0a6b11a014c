package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// Advice asks what a worker should claim, whether it is finished, and what it should tell its user. [Board.Work] does so by itself.
func (b *Board) Advice(ctx context.Context, q *wirepb.AdviceQuery) (*wirepb.AdviceAnswer, Read, error) {
	q = proto.CloneOf(q)
	q.UnderItem = cmp.Or(q.UnderItem, b.itemIn(ctx, jobKey{}), b.itemIn(ctx, underItemKey{}))
	resp, at, err := b.read(ctx, ReadOptions{}, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Advice{Advice: q}})
	if q.Ask == wirepb.AdviceQuery_ASK_START && errors.Is(err, ErrNotFound) { // the worker's first write may create the board
		return advice.Worker{AdviceQuery: q, Board: b.name}.Start(nil), at, nil
	}
	return resp.GetAdvice(), at, err
}

// question describes the worker, as far as its options do.
func (w *worker) question(ask wirepb.AdviceQuery_Ask) advice.Worker {
	q := &wirepb.AdviceQuery{Ask: ask, Pattern: w.opts.Pattern, Language: cmp.Or(w.opts.Language, wirepb.AdviceQuery_LANGUAGE_GO),
		RetryForMs: wholeMillis(w.opts.RetryFor), UntilEmpty: w.opts.UntilEmpty}
	if w.opts.MaxAttempts > 0 {
		q.MaxAttempts = new(w.opts.MaxAttempts)
	}
	return advice.Worker{AdviceQuery: q, Board: w.b.name}
}

// start lets the board fill in the options that the caller has left open. It waits out an outage, and stops the worker if it fails.
func (w *worker) start() {
	for failures := 0; w.claiming.Err() == nil; failures++ {
		answer, err := w.askAtStart()
		switch {
		case err == nil:
			w.opts.Pattern, w.opts.MaxAttempts = answer.Start.Pattern, answer.Start.MaxAttempts
			w.opts.Duration = cmp.Or(w.opts.Duration, time.Duration(answer.Start.TtlMs)*time.Millisecond)
			w.tell(answer.Notices...)
			return
		case w.b.c.ctx.Err() != nil:
			w.stop(ErrClosed)
		case survivable(err) && w.claiming.Err() == nil:
			w.report(err)
			_ = w.b.c.rest(w.claiming, backoff(failures, 50*time.Millisecond, time.Second))
		default:
			w.stop(err)
		}
	}
}

// askAtStart also serves the nodes of 0.6.0, which give no advice. Their settings are enough for a worker that needs no verdict.
func (w *worker) askAtStart() (*wirepb.AdviceAnswer, error) {
	asker := w.question(wirepb.AdviceQuery_ASK_START)
	answer, _, err := w.b.Advice(w.claiming, asker.AdviceQuery)
	if !isUnknownQuery(err) {
		return answer, err
	}
	if w.opts.UntilEmpty {
		return nil, tooOldFor("a worker that ends with its queue needs nodes of release 0.7.0 or later")
	}
	if err := w.b.refuseOldNodes(w.claiming); err != nil {
		return nil, err
	}
	described, _, err := w.b.Describe(w.claiming, ReadOptions{})
	if err != nil && !errors.Is(err, ErrNotFound) { // the first write may create the board
		return nil, err
	}
	return asker.Start(described.GetHead().GetSettings()), nil
}

// askWhileIdle asks the board for its verdict and its notices, unless a job runs, and stops the worker if it is finished.
// It returns the queue's counts if the answer has them, and the pause until it is to be called again.
func (w *worker) askWhileIdle(ctx context.Context) (_ *wirepb.QueueAnswer, pause time.Duration) {
	q := w.question(wirepb.AdviceQuery_ASK_IDLE).AdviceQuery
	w.mu.Lock()
	running, begun := w.progress.Running, w.begun
	q.HadJob, q.IdleMs, q.LackingStore = w.hadJob.Load(), time.Since(w.idleSince).Milliseconds(), uint64(len(w.needStore))
	w.mu.Unlock()
	if running > 0 {
		return nil, countEvery
	}
	answer, _, err := w.b.Advice(ctx, q)
	switch {
	case ctx.Err() != nil:
	case err == nil:
		w.follow(answer, begun)
		return answer.Queue, time.Duration(answer.AskAgainMs) * time.Millisecond
	case !w.opts.UntilEmpty: // it misses only notices, and its claims report the trouble
		return nil, time.Minute
	case survivable(err):
		w.report(err)
	default:
		w.stop(err)
	}
	return nil, countEvery
}

// follow acts on an answer, unless a job has begun since the question. Such a job may have ended its item, and still post others.
func (w *worker) follow(answer *wirepb.AdviceAnswer, begunAtQuestion uint64) {
	w.mu.Lock()
	isOutdated := w.begun != begunAtQuestion
	w.mu.Unlock()
	if isOutdated {
		return
	}
	w.tell(answer.Notices...)
	switch queue := answer.Queue; answer.Verdict {
	case wirepb.Verdict_VERDICT_DONE:
		w.stop(nil)
	case wirepb.Verdict_VERDICT_STUCK:
		w.stop(&StuckError{Pattern: w.opts.Pattern, Parked: queue.Counts.Parked, Stuck: queue.Stuck, Causes: queue.Parked,
			Stranded: queue.Stranded, Advice: answer.Stuck})
	case wirepb.Verdict_VERDICT_NEEDS_STORE:
		if err := w.lackOfStore(); err != nil {
			w.stop(err)
		}
	}
}

// tell passes on each notice whose subject the user has not heard of lately, and reports whether there was one.
func (w *worker) tell(notices ...*wirepb.Notice) (told bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(w.quietUntil, func(_ string, until time.Time) bool { return !now.Before(until) })
	for _, notice := range notices {
		if _, isQuiet := w.quietUntil[notice.Subject]; isQuiet {
			continue
		}
		w.quietUntil[notice.Subject] = now.Add(time.Duration(notice.QuietMs) * time.Millisecond)
		told = true
		if w.opts.OnNotice != nil {
			w.opts.OnNotice(notice)
		} else {
			slog.Warn("raftboard: " + notice.Text)
		}
	}
	return told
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
	// Advice says all this in words, with the next steps.
	Advice *wirepb.StuckAdvice
}

func (e *StuckError) Error() string { return e.Advice.GetMessage() + "; " + e.Advice.GetHint() }
