package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client/worker/attachfile"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// WorkOptions of Board.Work. Work never runs two of the callbacks at the same time.
type WorkOptions struct {
	Pattern    string        // of the items, for instance "claims/*"
	Duration   time.Duration // of each lease, which Work renews; 0: 30 s, unless a namespace of the pattern sets lease_ms
	RetryAfter time.Duration // of a failed item; 0: 1 s after the first failure, then twice as long each time, up to 5 min
	Loop       LoopOptions
	OnError    func(error) // hears what the worker survives: no leader, a refused completion

	// Concurrency is how many items are worked on at once, each in a loop of its own. 0 means 1.
	Concurrency int
	// UntilEmpty ends Work when no item of the pattern is ready, held, delayed, or blocked by an item that
	// can still succeed, and the queue is not open. So it stays for jobs that wait or sleep, but not for items of other
	// names. If parked or stuck items remain, Work returns a *StuckError. So it does for items whose files
	// no running worker can hold on its disk. Cancelled items are no error.
	UntilEmpty bool
	// MaxAttempts parks an item that fails on this attempt or a later one. With 0, the limit is 3, or the
	// higher max_attempts of a namespace of the pattern. The board also parks the item
	// if that attempt ends in another way, such as by the death of this process, but not if the function releases the item.
	MaxAttempts uint32
	// TimeLimit fails an attempt that takes longer, and ends its function's context with ErrTimeLimit. The board
	// frees the item even if the function never returns. 0 is no limit.
	TimeLimit time.Duration
	// LoopPerItem gives each item a new loop, so that the locks, waits and views of files that its work
	// leaves behind end with it. That costs three more commits for each item. Loop.Nonce is then ignored.
	LoopPerItem bool
	// NoLogs keeps what the function writes to its lease from the board. Progress, counts and reasons are still sent.
	NoLogs bool
	// Abort, once closed, stops Work and cancels the contexts of the running functions with the cause
	// ErrAborted. The items of those that see it, or return an error, go back without using up an attempt.
	Abort <-chan struct{}
	// OnItem is called after each attempt. A completion may have claimed the next item by then; if OnItem
	// stops the worker, that item goes back without using up an attempt.
	OnItem func(Attempt)
	// OnProgress is called about twice a second, and once more before Work returns.
	OnProgress func(WorkProgress)
	// OnNotice hears what the board has to tell the worker's user: why it is idle, that its jobs keep failing, or that its
	// pattern leaves out items. Without it, slog gets these texts. They are no errors, so OnError does not hear them.
	OnNotice func(*wirepb.Notice)
	// Language is for a program that offers Work under other names, such as the command line. Notices then use those names.
	Language wirepb.AdviceQuery_Language
	// DrainTimeout is how long the running functions may go on after the context of Work has ended; 0 is no limit.
	// Then Work warns and stops them as Abort does. If a function has not returned 3 s later, its item goes back
	// all the same, but Work still waits for it.
	DrainTimeout time.Duration
	// FinishesKept promises that the function begins with [Lease.UploadKept]. An item whose output this machine has kept
	// then does not wait for a spent budget; see [Lease.FinishOnly].
	FinishesKept bool
	// FailsWhenStopped promises that the function returns an error whenever it stops early. Its results are then stored even
	// if it has seen the end of its context.
	FailsWhenStopped bool
	// RetryFor tries a failed item again after pauses that double from 1 s to 5 minutes. The item is parked once it has used
	// MaxAttempts and its pauses add up to this time, so a shorter outage parks nothing. Return a Permanent
	// error for an item that is bad. Panics, lost leases and refused results get no extra tries, and a namespace's max_attempts
	// stays a hard limit. It is at most a day, and excludes RetryAfter and a MaxAttempts of 1.
	RetryFor time.Duration
	// Scope, unless nil, gives each job a credential of its own for [Lease.Board]. That reaches the job's group of Pattern, such as
	// jobs/acme/** for jobs/*/**, and these keys, such as "findings/{group}/**". Tools then run only on that board.
	// A scope confines a model's tools, and is no sandbox for the job's own code. It excludes WorkBatch.
	Scope []string

	Strict bool // has no effect
}

// Done is what a work function hands in. Result is JSON, so encode it with json.Marshal. ResultsKey,
// an owned key of this principal, receives the result in the commit that completes the item.
type Done struct {
	Result     []byte
	ResultsKey string
	FromStdout bool // Result is what Lease.Stdout got, so the log of a completed item leaves that out
	// Draft is output of which no result could be made yet. Only Lease.Keep and KeepOptions.Settle use it.
	Draft []byte
	// Printed is the Draft of which Result was made. If the board finds Result too large, this is kept in its place.
	Printed []byte

	Attachments []*boardpb.Attachment // the files of the result, from Lease.UploadDir or Board.Upload
	Cites       []string              // what the result rests on, as key@version
}

var (
	// ErrStopWork marks a fault of the worker and not of the item. When a work function returns an
	// error that wraps it, the item goes back without using up an attempt, and Work finishes its
	// other items and returns that error.
	ErrStopWork = errors.New("the worker cannot continue")
	// ErrAborted is the cause of a work function's context after WorkOptions.Abort was closed,
	// after WorkOptions.DrainTimeout, or after a panic or runtime.Goexit has left Work.
	ErrAborted = errors.New("the work was aborted")
)

// itemWait is how long one claim of a worker waits for an item, idle the pause until the next.
const (
	itemWait = time.Minute
	idle     = time.Second
)

// partingTime is how long a caller that is stopping waits for an answer that it can do without.
const partingTime = 3 * time.Second

// Work works on items until ctx ends: it waits for the next item, runs fn, and completes the item
// with what fn returns, or fails it with fn's error. A result that the board does not accept fails
// the item too, and one that is too large parks it, as a Permanent error does. An error that
// RetryAfter made postpones the item without using up an attempt, as do ErrStoreUnavailable and ErrLimitAttachments.
// Each completion claims the next item in the same commit, and slots that are ready at the same time share that commit.
//
// The end of ctx drains: Work claims nothing more, renews and finishes the items at hand, closes its
// loops and returns nil. fn's own context ends only when its lease is lost, its item is cancelled,
// its time is up or the work is aborted; fn should then return. If fn panics or calls runtime.Goexit, its
// attempt fails and the worker stops. The board gets the value and the stack, and the panic goes on.
//
// Once fn has seen the end of its context, what it returns is no result, because it may be incomplete. After an outage or an abort,
// the item then goes back without using up an attempt. fn sees the end by receiving from Done or [Lease.Lost], by an error from Err,
// or through a derived context that is still in use. If it has not looked, its result is stored.
//
// Work outlives elections, outages and limits that pass. On a full board it keeps the lease and the
// result until there is room; with UntilEmpty it gives the item back and returns the refusal.
// A later Work with UntilEmpty returns the refusal before any job, while the full board cannot take that result.
// A result that is too large, or finds no room, is kept on this machine. Once the board can take it, the item's next
// attempt here stores it without calling fn.
// Refusals that no retry can mend (wrong pattern, forbidden) end Work as an error.
func (b *Board) Work(ctx context.Context, opts WorkOptions, fn func(context.Context, *Lease) (Done, error)) error {
	return b.work(ctx, opts, &worker{fn: fn})
}

// work runs a worker of which only the function is set.
func (b *Board) work(ctx context.Context, opts WorkOptions, w *worker) error {
	if opts.Concurrency < 0 {
		return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "concurrency",
			Message: fmt.Sprintf("concurrency: %d is below 0", opts.Concurrency), Hint: "use 1 or more"}}
	}
	if opts.DrainTimeout < 0 {
		return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "drain_timeout",
			Message: fmt.Sprintf("drain_timeout: %v is below 0", opts.DrainTimeout), Hint: "use 0 for no limit"}}
	}
	if err := checkRetryFor(opts); err != nil {
		return err
	}
	if opts.LoopPerItem {
		opts.Loop.Nonce = "" // it would give the same loop again
	}
	w.b, w.opts, w.began, w.waiting = b, opts, time.Now(), newTurn()
	w.started, w.ranDry, w.burst = make(chan struct{}), make(chan struct{}, 1), make(chan struct{})
	w.idleSince, w.quietUntil = w.began, map[string]time.Time{}
	w.retryAfter = (*Lease).RetryAfter
	if opts.RetryAfter > 0 || opts.RetryFor > 0 { // with RetryFor it is 0, and the board chooses
		w.retryAfter = func(*Lease) time.Duration { return opts.RetryAfter }
	}
	w.claiming, w.stopClaiming = context.WithCancel(ctx)
	defer w.stopClaiming()
	defer w.cache.Clear()
	working, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	w.working = working
	parting, release := outlast(working, partingTime)
	w.parting, w.first = parting, newTurn()
	go func() {
		select {
		case <-opts.Abort:
			w.stopClaiming()
			abort()
		case <-working.Done():
		}
	}()

	w.start() // first, because it settles the pattern
	endScope, err := w.beginScope()
	if err != nil {
		release()
		return err
	}
	defer endScope()
	w.process = workerProcess(w.opts)

	var slots, monitor sync.WaitGroup
	monitoring, stopMonitor := context.WithCancel(working)
	defer stopMonitor()
	monitor.Go(func() { w.announceDrain(monitoring) })
	if opts.DrainTimeout > 0 {
		monitor.Go(func() { w.limitDrain(monitoring, ctx, abort) })
	}
	monitor.Go(func() { w.monitor(monitoring) })
	for i := 1; i < opts.Concurrency; i++ {
		loop := opts.Loop
		if loop.Nonce != "" { // the same nonce would give every slot the same loop
			loop.Nonce = fmt.Sprintf("%s-%d", loop.Nonce, i)
		}
		slots.Go(func() { w.runSlot(loop, i) })
	}
	w.runSlot(opts.Loop, 0) // on this goroutine, so that the caller of a single worker can recover a panic
	slots.Wait()
	w.flushLogs()
	stopMonitor()
	monitor.Wait()
	w.finalProgress()
	release() // not deferred: after a panic, the calls of the other slots still get partingTime
	return w.err
}

// worker is one run of Board.Work or Board.WorkBatch.
type worker struct {
	b     *Board
	opts  WorkOptions
	fn    func(context.Context, *Lease) (Done, error)
	batch *batchWork // in place of fn
	began time.Time
	cache attachfile.Cache

	process   *boardpb.Process // without a slot
	hadJob    atomic.Bool      // the board has granted it an item
	unfitDisk sync.Once        // warns

	retryAfter func(*Lease) time.Duration   // of a failed item
	onAnswer   func(*boardpb.Result, error) // if set, it hears each answer to a command that is to end a lease

	claiming     context.Context // ends when no more items are to be claimed
	stopClaiming context.CancelFunc
	working      context.Context // ends when the work is aborted
	parting      context.Context // ends partingTime after working
	closing      atomic.Pointer[closingCalls]
	noGrace      atomic.Bool // calls end with working, not partingTime after it
	drainedOut   atomic.Bool // DrainTimeout has ended working

	// A board allows only so many waits, and each takes an idempotency key. So one idle slot waits on
	// the board, and the others wait for this turn.
	waiting turn
	burst   chan struct{} // wakes a slot that waits for the turn, so that it claims at once

	started   chan struct{} // closed once the board has accepted a claim, and with it the pattern
	startOnce sync.Once
	first     turn          // of the one slot that claims until then
	ranDry    chan struct{} // tells the monitor to ask the board at once, because a slot found nothing to claim

	mu       sync.Mutex // also held during callbacks
	progress WorkProgress
	err      error

	begun      uint64               // attempts; guarded by mu, as are the next two
	idleSince  time.Time            // when the last attempt ended
	quietUntil map[string]time.Time // by the subject of a notice

	needStore map[string]error // by key, the refusals of the items that wait for a store; guarded by mu
	outages   map[string]int   // by key, how often an outage has stopped the item's job; guarded by mu
}

// stop drains the worker. The first reason to stop decides what Work returns.
func (w *worker) stop(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.claiming.Err() == nil {
		w.err = err
		w.stopClaiming()
	}
}

func (w *worker) report(err error) {
	if w.opts.OnError != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.opts.OnError(err)
	}
}

// warn is report for what must be heard even without OnError, or without a worker.
func (w *worker) warn(text string) { w.warnOf(errors.New(text)) }

func (w *worker) warnOf(err error) {
	if w == nil || w.opts.OnError == nil {
		slog.Warn("raftboard: " + err.Error())
		return
	}
	w.report(err)
}

// survivable errors go away by waiting, or with a new loop.
func survivable(err error) bool {
	switch CodeOf(err) {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT, boardpb.Code_CODE_LOOP_ENDED,
		boardpb.Code_CODE_RATE_LIMITED, boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_LIMIT_IN_FLIGHT,
		boardpb.Code_CODE_LIMIT_WAITS, boardpb.Code_CODE_LIMIT_LOOPS, boardpb.Code_CODE_LIMIT_LEASES,
		boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS:
		return true
	}
	return false
}

// runSlot works on one item after the other until the worker stops.
func (w *worker) runSlot(opts LoopOptions, slot int) {
	var loop *Loop
	defer func() { w.close(loop) }()
	var current atomic.Pointer[Lease]
	// Without Abort, fn runs under its lease's context, which saves one for each item. A panic that leaves Work
	// must still end it. The lease is renewed until fn has returned.
	if !w.abortable() {
		defer context.AfterFunc(w.working, func() {
			w.stopClaiming() // first, so that no later lease begins
			if lease := current.Load(); lease != nil {
				lease.endContext(ErrAborted)
			}
		})()
	}
	for failures := 0; w.claiming.Err() == nil; {
		var err error
		if loop == nil {
			loop, err = w.openLoop(opts, slot)
		}
		worked := false
		if err == nil {
			worked, err = w.series(loop, &current)
		}
		if worked && w.opts.LoopPerItem {
			used := loop
			if loop = nil; w.claiming.Err() == nil { // first, so that the name never seems to have left the board
				loop, err = w.openLoop(opts, slot)
			}
			w.close(used)
		}
		if errors.Is(err, ErrLoopEnded) {
			loop = nil // it was silent for too long, in a pause perhaps; the next one starts afresh
		}
		switch {
		case w.b.c.ctx.Err() != nil:
			w.stop(ErrClosed)
		case err == nil || w.claiming.Err() != nil:
			failures = 0
		case survivable(err):
			w.report(err)
			_ = w.b.c.rest(w.claiming, backoff(failures, 50*time.Millisecond, time.Second))
			failures++
		default:
			w.stop(err)
		}
	}
}

// series claims an item, unless none comes in time, and works for as long as each completion brings another.
func (w *worker) series(loop *Loop, current *atomic.Pointer[Lease]) (worked bool, err error) {
	holding, letGo := context.WithCancel(context.WithoutCancel(w.working))
	defer letGo() // also when fn panics
	leases, err := w.next(holding, loop)
	switch {
	case len(leases) == 0:
		return false, err
	case w.batch != nil:
		w.attemptBatch(leases)
		return true, nil
	}
	for lease := leases[0]; lease != nil; {
		var ended Attempt
		w.attemptsBegan(1)
		current.Store(lease)
		ended, lease = w.attempt(holding, lease)
		current.Store(nil)
		w.attemptEnded(ended)
	}
	return true, nil
}

// mayBegin is false once the worker stops, and for a grant that is out of date when it arrives. That happens if
// its first answer was lost, and others may have the item then.
func (w *worker) mayBegin(lease *Lease) bool {
	return w.claiming.Err() == nil && time.Now().Before(lease.Deadline())
}

// attempt works on one item. It also returns the next one, if the completion claimed it.
func (w *worker) attempt(holding context.Context, lease *Lease) (Attempt, *Lease) {
	if !w.mayBegin(lease) {
		return w.giveBack(lease, nil), nil
	}
	w.beginRun(lease)
	ctx := lease.ownContext()
	if w.abortable() { // an abort ends only fn's context: the lease is renewed until fn has returned
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(ErrWorkEnded)
		defer context.AfterFunc(w.working, func() { cancel(ErrAborted) })()
	}
	returned := false
	defer func() {
		if !returned {
			lease.endRun(errPanicked)
			w.abandon(recover(), lease)
		}
	}()
	lease.lastTry.Store(w.mayBeLast(lease))
	lease.beginJob()
	done, err := w.callOne(ctx, lease)
	returned = true
	return w.finish(holding, lease, done, err)
}

func (w *worker) claimOp() *boardpb.ClaimNext {
	return &boardpb.ClaimNext{Pattern: w.opts.Pattern, DurationMs: millis(w.opts.Duration), MaxAttempts: w.opts.MaxAttempts,
		TimeLimitMs: wholeMillis(w.opts.TimeLimit)}
}

func (w *worker) close(loop *Loop) {
	if loop == nil {
		return
	}
	ctx, cancel := w.callContext(w.b.c.cfg.Timeout)
	defer cancel()
	if err := loop.Close(ctx); err != nil {
		w.report(err)
	}
}
