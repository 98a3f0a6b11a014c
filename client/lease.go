package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client/worker/joblog"
	"raftboard/client/worker/kept"
	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// Lease is a grant of a key to a loop. Until its work ends the client renews it. It is
// lost when an answer says so, or when its own deadline passes without an acknowledged
// renewal, also while no server can be reached: then Lost is closed and Context
// cancelled, once, and nothing else happens to the process.
//
// Its writes go to the server even when it is lost. They are fenced there: the server's
// refusal is the truth, and tells who holds the key now.
type Lease struct {
	loop        *Loop
	id          leaseID
	claimed     *boardpb.Result // the answer that granted it
	value       []byte
	previous    []*boardpb.Previous
	attempts    uint32
	duration    atomic.Int64 // a time.Duration, which only shorten changes
	grantSeq    uint64       // 0: granted under a key, so acknowledged by nature
	version     uint64
	work        context.Context // that the claim was made with
	watch       *workWatch      // nil if work cannot end
	keepsOutput atomic.Bool     // this machine has output of the job that could not be stored
	lastTry     atomic.Bool     // it has reached the attempt limit of the worker that claimed it
	hasJob      atomic.Bool     // a worker runs its job, or is ending its attempt
	grantedAt   time.Time
	timeLimit   time.Duration // that the claim asked for

	keptEarlier atomic.Pointer[kept.Place] // where the output of an earlier attempt would be

	output    atomic.Pointer[outputSource] // set once the job has looked for a kept output, or has uploaded its own
	elsewhere atomic.Pointer[Attempt]      // set once a wait, another process, or the end of a drain, is known to have ended it
	ticket    atomic.Pointer[ticket]       // set while a batch waits for the command that ends it

	log         atomic.Pointer[joblog.Log] // nil until the attempt has something to tell
	restOfBatch atomic.Pointer[[]*Lease]   // of the first lease of a batch, until they share its log
	finishing   atomic.Bool                // Finish or FinishBatch is at work, and flushes the log afterwards

	steps atomic.Pointer[steps.Memory] // nil until it is needed

	posts steps.PostCounter

	stopWatch atomic.Pointer[stopWatch] // set once a worker has called its function

	outbox atomic.Pointer[outbox] // nil until the job emits

	access atomic.Pointer[jobAccess] // nil until a scoped job needs it

	stepsInPlay atomic.Int64             // the steps that run now, and those that were skipped
	budgeted    atomic.Pointer[[]string] // the counts that have a budget, once the board was asked
	hasOutputs  atomic.Bool              // the job has uploaded files for its result

	mu       sync.Mutex
	stage    leaseStage
	explicit bool        // a keepalive may not cover it: renewed by heartbeat
	deadline time.Time   // monotonic: before the last acknowledged renewal was sent + duration
	limit    time.Time   // when the attempt is over its time limit; zero: it has none
	timer    *time.Timer // nil until the first check
	ended    Ended

	mayDoubt  bool      // see KeepInDoubt; guarded by mu
	doubtedAt time.Time // zero unless the lease is in doubt; guarded by mu

	lastStepAfter time.Duration // from the grant until the board last stored a step; guarded by mu

	// These are made when they are first asked for, and guarded by mu.
	ctx    context.Context
	cancel context.CancelCauseFunc
	cause  error // of ctx, if the lease ended before ctx was made
	lost   chan struct{}

	// These are what Context and Lost give out in place of ctx and lost. They too are made when first asked for, and guarded by mu.
	watched  *watchedContext
	lossBell *bell

	endSpan func(error) // of the job's run, while that lasts; guarded by mu
}

// leaseID names one grant: a generation of a key is never given twice.
type leaseID struct {
	key        string
	generation uint64
}

type leaseStage int

const (
	leaseLive   leaseStage = iota
	leaseLost              // ended without our doing
	leaseClosed            // completed, failed, released or let go
)

// Key is what is leased.
func (l *Lease) Key() string { return l.id.key }

// Generation is the fencing token.
func (l *Lease) Generation() uint64 { return l.id.generation }

// Value is the item as it was when the lease was granted; nil if it was not posted.
func (l *Lease) Value() []byte {
	if withheld := l.withheldInput(); withheld != nil && l.claimed.GetPostedVersion() == 0 {
		return withheld.value
	}
	return l.value
}

// Version is the version of Value.
func (l *Lease) Version() uint64 { return l.version }

// Previous tells of earlier grants, newest first: who had the item, why it ended, and
// which partial results they left.
func (l *Lease) Previous() []*boardpb.Previous { return l.previous }

// Attempts counts the grants of the item, this one included.
func (l *Lease) Attempts() uint32 { return l.attempts }

// Duration is how long the lease lives from each renewal.
func (l *Lease) Duration() time.Duration { return time.Duration(l.duration.Load()) }

// Loop is the loop that holds the lease.
func (l *Lease) Loop() *Loop {
	l.loop.handedOut.Store(true)
	return l.loop
}

// Ended tells how the lease was lost; the zero value while it is not.
func (l *Lease) Ended() Ended {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// Deadline is when the lease is lost unless a renewal is acknowledged before.
func (l *Lease) Deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slept := l.loop.c.sleptSince(l.deadline); slept > 0 {
		return time.Now().Add(time.Until(l.deadline) - slept)
	}
	return l.deadline
}

// For names this lease, for the ForClaim and Fence of other writes.
func (l *Lease) For() *boardpb.LeaseRef {
	return &boardpb.LeaseRef{Key: l.id.key, Generation: l.id.generation}
}

// Attach makes a write partial work under this claim: the next claimant finds it in
// Previous, and it is kept even if it arrives after the lease ended.
func (l *Lease) Attach(opts SetOptions) SetOptions {
	opts.ForClaim = l.For()
	return opts
}

// Set writes the leased key itself; without options whatever version is there.
func (l *Lease) Set(ctx context.Context, value []byte, opts SetOptions) (*boardpb.Result, error) {
	op := &boardpb.Set{
		Key: l.id.key, Value: value, IfVersion: opts.IfVersion, Overwrite: opts.Overwrite || opts.IfVersion == 0,
		Generation: l.id.generation, Source: opts.Source, Cites: opts.Cites, Summary: opts.Summary, Attachments: opts.Attachments,
	}
	return l.write(ctx, &boardpb.Command{Op: &boardpb.Command_Set{Set: op}})
}

// Append adds to the leased key.
func (l *Lease) Append(ctx context.Context, value []byte) (*boardpb.Result, error) {
	op := &boardpb.Append{Key: l.id.key, Value: value, Generation: l.id.generation}
	return l.write(ctx, &boardpb.Command{Op: &boardpb.Command_Append{Append: op}})
}

// Delete deletes the leased key; the lease goes on.
func (l *Lease) Delete(ctx context.Context, ifVersion uint64) (*boardpb.Result, error) {
	op := &boardpb.Delete{Key: l.id.key, IfVersion: ifVersion, Generation: l.id.generation}
	return l.write(ctx, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: op}})
}

// Heartbeat renews the lease now; extend 0 is its own duration. The client renews by
// itself: this is for a longer step ahead.
func (l *Lease) Heartbeat(ctx context.Context, extend time.Duration) (*boardpb.Result, error) {
	op := &boardpb.Heartbeat{Key: l.id.key, Generation: l.id.generation, ExtendMs: millis(extend)}
	return l.write(ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: op}})
}

// Complete stores the result and makes the item done, for ever. With a resultsKey, an
// owned key of this principal, the result is stored there in the same commit.
func (l *Lease) Complete(ctx context.Context, result []byte, resultsKey string) (*boardpb.Result, error) {
	return l.complete(ctx, Done{Result: result, ResultsKey: resultsKey})
}

// CompleteWith is Complete for a result that may have files.
func (l *Lease) CompleteWith(ctx context.Context, done Done) (*boardpb.Result, error) {
	l.noteResult(done)
	return l.complete(ctx, done)
}

func (l *Lease) complete(ctx context.Context, done Done) (*boardpb.Result, error) {
	if fault := l.stepFault(); fault != nil {
		return nil, fault
	}
	op := &boardpb.Complete{Key: l.id.key, Generation: l.id.generation, Result: done.Result, ResultsKey: done.ResultsKey, Attachments: done.Attachments, Cites: done.Cites}
	return l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: op}})
}

// RetryAfter is how long the item is best left alone when this attempt fails: 1 s after the first one, twice
// as long after each further one, at most 5 min.
func (l *Lease) RetryAfter() time.Duration {
	return RetryAfterAttempts(l.Attempt())
}

// Fail gives the item back with a reason, claimable again after retryAfter. The board keeps the first 512 bytes of the reason.
func (l *Lease) Fail(ctx context.Context, reason string, retryAfter time.Duration) (*boardpb.Result, error) {
	op := &boardpb.Fail{Key: l.id.key, Generation: l.id.generation, Reason: l.loop.c.secrets().Mask(reason), RetryAfterMs: wholeMillis(retryAfter)}
	return l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
}

// LetGo stops renewing the lease: it runs out within its duration. Nothing is sent
// before it returns. This is what happens when the context of the work ends; GiveBack,
// which frees the item at once, is for work that has really stopped.
func (l *Lease) LetGo() {
	if !l.finish() {
		return
	}
	l.loop.b.show(l.id)
	l.loop.addLetGo(l.For())
}

// write sends a command under this lease. An accepted write renews it (SPEC LS-5), and a
// refusal that names the lease ends it here as well.
func (l *Lease) write(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	ans, err := l.loop.submit(ctx, ctx, cmd)
	if err != nil {
		return nil, err
	}
	return settled(l.written(ans))
}

// written applies the answer to a command under this lease.
func (l *Lease) written(ans answer) (*boardpb.Result, error) {
	res, err := refusal(ans.result)
	if cause, over := overBy(err); over {
		if told := ans.result.GetYourLease().GetCause(); lossError(told) != ErrLost {
			cause = told
		}
		l.lose(cause, ans.result.WallMs, false)
	}
	// A replayed answer speaks of a renewal of unknown age.
	if err == nil && res.Outcome == boardpb.Outcome_OUTCOME_OK && !res.Replayed {
		l.renewed(ans.sentAt)
	}
	return res, err
}

// close sends the command that ends the lease; done, it is not renewed any more.
func (l *Lease) close(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	ans, err := l.submitLast(ctx, ctx, cmd)
	if err != nil {
		return nil, err
	}
	res, err := settled(l.written(ans))
	if err == nil {
		l.finish()
	}
	l.loop.flushLogs(ctx, l)
	return res, err
}

// overBy says whether a refusal means that the lease named in the call is over.
func overBy(err error) (boardpb.EndedBy, bool) {
	switch {
	case errors.Is(err, ErrLeaseExpired):
		return boardpb.EndedBy_ENDED_BY_EXPIRED, true
	case errors.Is(err, ErrLoopEnded):
		return boardpb.EndedBy_ENDED_BY_LOOP_CLOSED, true
	case errors.Is(err, ErrStaleLease), errors.Is(err, ErrNoLease), errors.Is(err, ErrNotHolder):
		return boardpb.EndedBy_ENDED_BY_UNSPECIFIED, true
	}
	return boardpb.EndedBy_ENDED_BY_UNSPECIFIED, false
}

// grant makes the Lease of an answer, or renews the one there is already. Its deadline
// counts from before the answered try was sent: nothing the server said is older.
func (l *Loop) grant(work context.Context, cmd *boardpb.Command, g grant, sentAt time.Time) *Lease {
	id := leaseID{g.key, g.res.Generation}
	duration := time.Duration(g.res.DurationMs) * time.Millisecond
	left := timeLeft(g.res)
	l.granting.Lock()
	defer l.granting.Unlock()
	if have := l.b.lease(id); have != nil && have.loop == l {
		if cmd.GetLockPaths() != nil && duration > 0 && duration < have.Duration() {
			have.shorten(duration, sentAt, left)
		}
		have.until(sentAt.Add(left))
		have.setLimit(limitOf(g.res, sentAt))
		return have
	}
	lease := &Lease{
		loop: l, id: id, claimed: g.res, value: g.res.Value, version: g.res.Version, previous: g.res.Previous, attempts: g.res.Attempts,
		grantSeq: cmd.Seq, work: work, deadline: sentAt.Add(left),
		grantedAt: time.Now(), timeLimit: timeLimitOf(cmd), limit: limitOf(g.res, sentAt),
		// Keepalives may not cover a lease that was let go and claimed again, nor one that Do got and nobody has confirmed.
		explicit: g.res.Renewed || cmd.GetClaimNext().GetConfirmMs() > 0 || cmd.GetClaim().GetConfirmMs() > 0,
	}
	if duration <= 0 {
		duration = left
	}
	lease.duration.Store(int64(duration))
	lease.mu.Lock() // nobody may end it before it is complete
	lease.schedule()
	displaced := l.b.add(lease)
	l.mu.Lock()
	l.leases[lease] = true
	l.follow(lease)
	l.mu.Unlock()
	lease.mu.Unlock()
	if displaced != nil { // the board's timer no longer finds it
		displaced.startClock()
	}
	if !l.manual {
		l.c.keeper.grew(l, sentAt.Add(duration/3))
		l.b.pollEndings()
	}
	return lease
}

// timeLeft reads how long a grant lives from the board time of the answer on, which is
// not before the try that got the answer was sent.
func timeLeft(res *boardpb.Result) time.Duration {
	ms := res.ExpiresInMs
	if res.TMs != 0 && res.ExpiresTMs != 0 {
		ms = res.ExpiresTMs - res.TMs
	}
	if ms == 0 && res.ExpiresTMs == 0 {
		ms = res.DurationMs
	}
	return time.Duration(max(ms, 0)) * time.Millisecond
}

// renewed moves the deadline after an acknowledged renewal that was sent at sentAt.
func (l *Lease) renewed(sentAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extend(sentAt.Add(l.Duration()))
}

// shorten gives a lock the time of its own that it has on the board once it is no longer for an item.
func (l *Lease) shorten(duration time.Duration, sentAt time.Time, left time.Duration) {
	l.mu.Lock()
	l.duration.Store(int64(duration))
	l.deadline = sentAt.Add(left) // expire looks at it within wakeCheck
	l.mu.Unlock()
	l.loop.c.keeper.grew(l.loop, sentAt.Add(duration/3))
}

func (l *Lease) until(deadline time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extend(deadline)
}

// extend never moves the deadline back. Called with l.mu held.
func (l *Lease) extend(deadline time.Time) {
	if l.stage != leaseLive || !deadline.After(l.deadline) {
		return
	}
	l.deadline = deadline
	l.endDoubt()
	l.schedule()
}

// wakeCheck is how soon a lease notices that the machine was suspended. Timers stand still meanwhile.
const wakeCheck = time.Second

// nextCheck is the time until expire must run. Called with l.mu held.
func (l *Lease) nextCheck() time.Duration {
	return min(time.Until(l.deadline), l.untilLimit(), wakeCheck)
}

// expire is the lease's own clock: it needs no server.
func (l *Lease) expire() {
	l.mu.Lock()
	slept := l.loop.c.sleptSince(l.deadline)
	left, toLimit := time.Until(l.deadline)-slept, l.untilLimit()
	if l.stage == leaseLive && min(left, toLimit) > 0 {
		l.timer.Reset(min(left, toLimit, wakeCheck))
		l.mu.Unlock()
		if slept > 0 {
			l.loop.c.keeper.hurry(l.loop)
		}
		return
	}
	ranOut := left < toLimit
	stays := l.staysInDoubt(ranOut)
	l.mu.Unlock()
	switch {
	case stays: // the renewal that confirms it sets the timer again
		l.loop.c.keeper.hurry(l.loop)
	case ranOut:
		l.Expire()
	default: // the board ends it too, so it need not be let go
		l.lose(boardpb.EndedBy_ENDED_BY_TIME_LIMIT, 0, true)
	}
}

// lose notes that the lease is over.
func (l *Lease) lose(cause boardpb.EndedBy, wallMs int64, own bool) bool {
	wall := time.Now().UTC()
	if wallMs > 0 {
		wall = time.UnixMilli(wallMs).UTC()
	}
	return l.signal(Ended{Cause: cause, Wall: wall, OwnClock: own})
}

// refused notes that the lease is renewed no more, and that nothing can be stored under it. Should another
// credential come, the work has stopped all the same.
func (l *Lease) refused(r *boardpb.Result) {
	if l.signal(Ended{Wall: time.Now().UTC(), Refused: r}) {
		l.loop.addLetGo(l.For())
	}
}

// signal tells of the loss once: the work's context, the channel, then the callback.
func (l *Lease) signal(e Ended) bool {
	e.Board, e.Loop, e.Key, e.Generation = l.loop.b.name, l.loop.id, l.id.key, l.id.generation
	if !l.leave(leaseLost, e) {
		return false
	}
	first := l.loop.b.show(l.id) // before anybody acts on the loss and hears of it again
	l.endContext(lossError(e.Cause))
	close(l.lostChannel())
	l.bellOfLoss().ring()
	if first {
		l.loop.b.call(e)
	}
	return true
}

// lossError is the cause of the context of a lease that ended in this way.
func lossError(cause boardpb.EndedBy) error {
	switch cause {
	case boardpb.EndedBy_ENDED_BY_CANCELLED:
		return ErrItemCancelled
	case boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		return ErrTimeLimit
	}
	return ErrLost
}

// finish ends the care for a lease whose work is over.
func (l *Lease) finish() bool {
	if !l.leave(leaseClosed, Ended{}) {
		return false
	}
	l.dropUsedOutput()
	l.endContext(ErrWorkEnded)
	return true
}

// leave takes a live lease out of everybody's care; false if it was not live any more.
func (l *Lease) leave(stage leaseStage, e Ended) bool {
	l.mu.Lock()
	if l.stage != leaseLive {
		l.mu.Unlock()
		return false
	}
	l.stage, l.ended = stage, e
	if l.timer != nil {
		l.timer.Stop()
	}
	l.mu.Unlock()
	l.loop.mu.Lock()
	delete(l.loop.leases, l)
	l.loop.unfollow(l)
	l.loop.mu.Unlock()
	l.loop.b.remove(l)
	return true
}
