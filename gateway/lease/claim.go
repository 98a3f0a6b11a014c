package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
	"raftboard/transport/inprocess"
)

const (
	// A grant that ends a wait is provisional: it lapses unless this node confirms it within confirmWithin. The board
	// makes a grant provisional only if this time is shorter than the lease, and a default lease can be as short as 10 s.
	confirmWithin = 10*time.Second - time.Millisecond
	// askEvery is how often a waiting claim is repeated, which keeps its loop (its session on the board) alive.
	askEvery = privateTTL / 2
	// The clean-up after a failed claim may run for cleanUpFor. The answer to the caller waits for it only for cleanUpWait.
	cleanUpFor, cleanUpWait = time.Minute, time.Second / 2
)

// Request asks for exactly one of Key, Keys and Next.
type Request struct {
	Key      string
	Keys     []string // all or none
	Next     string   // a pattern
	TTLMs    *int64   // nil: the namespace's default
	WaitMs   int64
	Takeover bool // end the lease of another loop of the same principal

	MaxAttempts uint32 // 0: no limit
	TimeLimitMs int64  // 0: no limit

	RetriesAlone bool // in a batch, an item past its first attempt is granted without any others
	WaitsOnce    bool // a wait that an earlier try has cancelled is not begun again, so a late copy of the request claims nothing

	// OnGrant, if set, gets the board's answer for each granted key before its input is read, so that other reads can overlap that one.
	OnGrant func(*boardpb.Result)
}

func (r Request) check() error {
	given := min(len(r.Key), 1) + min(len(r.Keys), 1) + min(len(r.Next), 1) // how many of the three are not empty
	switch {
	case given != 1:
		return badRequest("key", "a claim needs exactly one of key, keys and next", "name a key, a list of keys, or a pattern such as claims/* in next")
	case r.Takeover && r.Next != "":
		return badRequest("takeover", "next grants only items that nobody holds", "name the key to take over")
	}
	return checkWait(r.WaitMs)
}

func checkWait(ms int64) error {
	if ms < 0 || ms > client.MaxWait.Milliseconds() {
		return badRequest("wait_ms", fmt.Sprintf("%d is not between 0 and %d", ms, client.MaxWait.Milliseconds()), "wait less, and then ask again")
	}
	return nil
}

// Claim returns grants only if the caller holds them now. Otherwise the Result has the outcome held,
// done, not_ready or timeout, or cancelled after an interrupt (see WithInterrupt). The retry of a claim
// whose lease has ended since is refused as a heartbeat would be.
//
// If ctx ends first, the claim stops waiting. What it was granted is given back, unless the caller
// has an idempotency key with which to ask again.
func (ls *Loops) Claim(ctx context.Context, who Caller, req Request) (grants []Grant, res *boardpb.Result, err error) {
	if err := req.check(); err != nil {
		return nil, nil, err
	}
	if grants, res, err = ls.acquire(ctx, who, req, nil); err != nil {
		return nil, nil, err
	}
	return grants, res, nil
}

// acquire runs a claim in the caller's loop, or in a private one. If lock is set, it asks for the paths in lock instead
// of keys. If the claim was granted a lease that has ended since, res is that grant, and err says what became of it.
func (ls *Loops) acquire(ctx context.Context, who Caller, req Request, lock *boardpb.LockPaths) (grants []Grant, res *boardpb.Result, err error) {
	until := time.Now().Add(time.Duration(req.WaitMs) * time.Millisecond)
	err = ls.withClaimant(ctx, who, func(loop string, private, opened bool) (empty bool, err error) {
		c := &claim{Request: req, lock: lock, loops: ls, who: who, board: who.board(), loop: loop, private: private, until: until, admitted: opened}
		grants, res, err = c.run(ctx)
		empty = err == nil && res.Outcome != boardpb.Outcome_OUTCOME_OK && !c.unsettled
		return empty, err
	})
	return grants, res, err
}

// withClaimant calls use with the loop that is to hold the claim: the caller's own, or a private
// one if the caller has none. opened says that the private loop was opened for this call. use returns
// empty if the loop certainly holds nothing afterwards, so that a private loop can be used again.
func (ls *Loops) withClaimant(ctx context.Context, who Caller, use func(loop string, private, opened bool) (empty bool, err error)) error {
	if who.Loop == "" && who.Agent == "" {
		const private = true
		return ls.withPrivate(ctx, who, func(loop string, opened bool) (bool, error) { return use(loop, private, opened) })
	}
	return ls.With(ctx, who, func(loop *client.Loop) error {
		const private, opened = false, false
		_, err := use(loop.ID(), private, opened)
		return err
	})
}

// claim is one Request in progress, made in one loop. It may take several commands to the board.
type claim struct {
	Request
	loops   *Loops
	who     Caller
	board   *client.Board
	loop    string
	private bool
	until   time.Time // the end of the wait

	lock *boardpb.LockPaths // is sent in place of Request, if it is set

	completion *boardpb.Complete // carries the claim in place of Request, if it is set
	completed  *boardpb.Result   // the answer to completion, once the board has accepted it

	key       string // the idempotency key of the current command
	confirmMs int64  // the time to confirm a provisional grant; 0: no grant is provisional
	admitted  bool   // the request has passed the rate limit once
	unsettled bool   // the board may have a wait or a grant of which the caller knows nothing
	overdue   bool   // this node has had to end the wait, because the caller's time is up
}

// run sends the claim and accepts its grants. After a failure it cleans up what the board may hold.
func (c *claim) run(ctx context.Context) (grants []Grant, res *boardpb.Result, err error) {
	releaseKey := func() {}
	// Use the caller's idempotency key, or else reserve one. Tests can switch on the bug M43, which ignores the
	// caller's key, so that a retry becomes a new claim.
	c.key = c.who.Key
	if c.key == "" || planted.Bug("M43") {
		c.key, releaseKey = c.who.Client.ReserveKey()
	}
	if c.WaitMs > 0 && c.lock == nil {
		c.confirmMs = confirmWithin.Milliseconds()
	}
	if res, err = c.decide(ctx); res.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		if c.lock != nil {
			err = c.acceptLocks(ctx, res)
		} else {
			grants, err = c.accept(ctx, res)
		}
	}
	if err == nil {
		releaseKey()
		return grants, res, nil
	}
	if !c.unsettled { // the board holds nothing to clean up
		releaseKey()
		return nil, nil, err
	}
	granted := res
	cleanUpAfter(ctx, func(ctx context.Context) {
		defer releaseKey()
		c.abandon(ctx, granted)
	})
	if !final(err) { // the last command may say "nothing was done", which is not true of the whole claim
		err = interruption(c.verb())
	}
	if c.Next != "" && leaseLost(err) {
		return nil, granted, err
	}
	return nil, nil, err
}

// cleanUpAfter runs work that must outlive the request, and waits a moment for it.
func cleanUpAfter(request context.Context, work func(context.Context)) {
	ctx, done := context.WithTimeout(context.WithoutCancel(request), cleanUpFor)
	go func() {
		defer done()
		work(ctx)
	}()
	_ = concurrent.Sleep(ctx, cleanUpWait)
}

func interruption(what string) error {
	return &client.Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_UNAVAILABLE, Proposed: boardpb.Proposed_PROPOSED_UNKNOWN,
		Message: "the " + what + " was interrupted, because this node is stopping, is overloaded or cannot reach a leader",
		Hint:    "send it again to any node, with the same idempotency key if it had one"}}
}

func (c *claim) verb() string {
	if c.lock != nil {
		return "lock"
	}
	return "claim"
}

func transient(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrLimitRequests) || errors.Is(err, client.ErrReadTimeout)
}

// decide sends the claim until it gets an outcome to pass on to the caller. Where the first cases below
// do not return, they change the idempotency key, and the claim is sent again.
func (c *claim) decide(ctx context.Context) (*boardpb.Result, error) {
	lostToCleanUp := false        // the claim is sent again for this reason only once
	var cancelled *boardpb.Result // the answer to the previous wait
	for {
		res, err := c.await(ctx)
		switch {
		case cancelled != nil && errors.Is(err, client.ErrRequestIDReused): // another try has given up there, and has answered the caller
			return c.timeout(cancelled), nil
		case err != nil:
			return nil, err
		case res.Outcome == boardpb.Outcome_OUTCOME_CANCELLED:
			switch gaveUp, err := c.giveUpIfOver(ctx); {
			case err != nil:
				return nil, err
			case gaveUp && interrupted(ctx):
				return res, nil
			case gaveUp:
				return c.timeout(res), nil
			}
			cancelled, c.key = res, keynames.NextSubkey(c.key)
		case !lostToCleanUp && !c.keepRenewed(ctx, res): // the clean-up of an earlier claim has given the lease back
			c.key = keynames.NextSubkey(c.key)
			lostToCleanUp = true
		default:
			return res, nil
		}
	}
}

// giveUpIfOver decides whether a cancelled wait is the claim's last. If an earlier try has cancelled it because its caller
// hung up, a retry waits again under the next idempotency key. So a claim that gives up uses that key for another command,
// or a late copy of its request would pass for such a retry, and claim for nobody.
func (c *claim) giveUpIfOver(ctx context.Context) (gaveUp bool, err error) {
	if c.WaitsOnce {
		return true, nil
	}
	if isOver := c.overdue || interrupted(ctx); !isOver || c.who.Key == "" { // without a key, no copy finds this wait
		return isOver, nil
	}
	switch _, err := c.send(ctx, c.loop, keynames.NextSubkey(c.key), cancelWait(c.key)); {
	case errors.Is(err, client.ErrRequestIDReused): // another try has begun the next wait, whose outcome is ours too
		return false, nil
	case err != nil && !final(err):
		return false, err
	}
	return true, nil
}

// await repeats the current command for as long as it is pending.
func (c *claim) await(ctx context.Context) (*boardpb.Result, error) {
	if c.WaitMs == 0 {
		return c.ask(ctx)
	}
	defer CancelOnInterrupt(ctx, c.board, c.loop, c.key)()
	for answered := time.Now(); ; {
		sent := time.Now()
		try, cancel := context.WithTimeout(ctx, askEvery)
		res, err := c.ask(try)
		cancel()
		switch {
		case res.GetOutcome() == boardpb.Outcome_OUTCOME_PENDING:
			answered = time.Now()
			// Give up on a final answer, after a long outage, or if the rate limit refuses the first try.
		case !transient(err), time.Since(answered) > patience, !c.admitted && errors.Is(err, client.ErrLimitRequests):
			return res, err
		}
		// The board ends a wait by itself. But it does so late after an election, or if the claim has rejoined
		// the line of waiting claims. So we end a wait that is a second overdue.
		if err == nil && time.Since(c.until) > time.Second {
			left, err := c.leaveLine(ctx)
			if err != nil {
				return nil, err
			}
			if left.Outcome == boardpb.Outcome_OUTCOME_CANCELLED || left.Outcome == boardpb.Outcome_OUTCOME_PENDING {
				c.overdue = true
				return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED, Key: res.Key, Holder: res.Holder, Rev: left.Rev}, nil
			}
		}
		// A node that is stopping answers at once, so without this pause we would spin.
		if concurrent.Sleep(ctx, 4*shortestPause-time.Since(sent)) != nil || ctx.Err() != nil {
			return nil, errors.Join(err, ctx.Err())
		}
	}
}

// timeout is the answer to a wait that a node has cancelled.
func (c *claim) timeout(cancelled *boardpb.Result) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: cancelled.Key, Holder: cancelled.Holder, Rev: cancelled.Rev,
		Message: "nothing was granted within the wait", Hint: c.verb() + " again"}
}

// ask sends the current command once.
func (c *claim) ask(ctx context.Context) (*boardpb.Result, error) {
	res, err := c.sendCurrent(ctx)
	if err == nil {
		c.unsettled = res.Outcome == boardpb.Outcome_OUTCOME_OK || res.Outcome == boardpb.Outcome_OUTCOME_PENDING
	} else if errors.Is(err, client.ErrUnknown) {
		c.unsettled = true
	}
	return res, err
}

func (c *claim) sendCurrent(ctx context.Context) (*boardpb.Result, error) {
	if c.completion != nil {
		return c.sendCompletion(ctx)
	}
	if c.lock != nil {
		return c.send(ctx, c.loop, c.key, &boardpb.Command{Op: &boardpb.Command_LockPaths{LockPaths: c.lock}})
	}
	cmd := &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: c.Key, Keys: c.Keys, Takeover: c.Takeover,
		DurationMs: c.TTLMs, WaitMs: c.WaitMs, ConfirmMs: c.confirmMs, MaxAttempts: c.MaxAttempts, TimeLimitMs: c.TimeLimitMs}}}
	if c.Next != "" {
		cmd.Op = &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: c.Next,
			DurationMs: c.TTLMs, WaitMs: c.WaitMs, ConfirmMs: c.confirmMs, MaxAttempts: c.MaxAttempts, TimeLimitMs: c.TimeLimitMs}}
	}
	return c.send(ctx, c.loop, c.key, cmd)
}

// send sends one command of the claim. The rate limit may refuse the first command. Later ones wait for the limit instead.
func (c *claim) send(ctx context.Context, loop, key string, cmd *boardpb.Command) (*boardpb.Result, error) {
	if c.admitted {
		return send(inprocess.Patient(ctx), c.board, loop, key, cmd)
	}
	res, err := send(ctx, c.board, loop, key, cmd)
	c.admitted = !errors.Is(err, client.ErrLimitRequests)
	return res, err
}

// leaveLine takes the claim out of the line of waiting claims, or returns its outcome if it has
// one. The outcome is pending if the wait belongs to the private loop of an earlier try. Such a
// wait ends with that loop.
func (c *claim) leaveLine(ctx context.Context) (*boardpb.Result, error) {
	return c.send(ctx, c.loop, "", cancelWait(c.key))
}

func cancelWait(key string) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_WaitCancel{WaitCancel: &boardpb.WaitCancel{IdempotencyKey: key}}}
}

// abandon cleans up after a claim whose caller gets no grant. granted is the board's answer, if
// there was one. If the clean-up fails, nobody can be told, and the wait or lease runs out by itself.
func (c *claim) abandon(ctx context.Context, granted *boardpb.Result) {
	if granted == nil && c.WaitMs > 0 {
		left, err := c.leaveLine(ctx)
		if errors.Is(err, client.ErrNotFound) && concurrent.Sleep(ctx, time.Second) == nil { // the cancellation may have overtaken the claim
			left, _ = c.leaveLine(ctx)
		}
		if left.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			return // no grant is known, so there is nothing to give back
		}
	}
	if c.who.Key != "" {
		return // another node may be handing this grant to a retry
	}
	if granted == nil {
		granted, _ = c.ask(ctx) // under the same idempotency key, the board repeats what it has granted
	}
	if c.lock != nil {
		c.giveBackLocks(ctx, granted)
		return
	}
	if granted.GetReplayed() && len(c.Keys) > 0 && !c.private {
		return // this replay does not say which of the keys the loop held before
	}
	var fresh []Handle
	for _, one := range perKey(granted) {
		if !one.Renewed {
			fresh = append(fresh, c.handle(c.loop, one))
		}
	}
	c.loops.giveBackAll(ctx, c.who, fresh)
}
