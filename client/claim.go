package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// ClaimOptions of Claim and ClaimNext.
type ClaimOptions struct {
	Duration time.Duration // of the lease; 0: the namespace's default
	Takeover bool          // Claim: end the lease of another loop of this principal
	After    uint64        // ClaimNext: continue behind this queue position
	Timeout  time.Duration // bounds the call; 0: Config.Timeout, or the deadline of ctx
	Wait     time.Duration // how long to wait for what others hold, or for an item; at most MaxWait; 0: not at all

	// MaxAttempts makes the board park the item if Lease.Attempt is at least this and the lease ends without a
	// completion or a refund. With 0, the namespace's limit applies, or else the third failure parks a posted item.
	MaxAttempts uint32
	// TimeLimit fails the attempt this long after the grant, however often the lease is renewed. The lease's context
	// then ends with ErrTimeLimit. 0 is no limit.
	TimeLimit time.Duration
	// RetriesAlone makes ClaimBatch end before an item that is past its first attempt, or after it if it comes first.
	// Where each item takes a commit of its own, the batch always ends after that item.
	RetriesAlone bool
}

// Claim asks for the lease of a key. Granted, it returns a *Lease that is kept alive;
// otherwise the error is ErrHeld, ErrDone or ErrNotReady, and the Result says more.
//
// With ClaimOptions.Wait a claim whose key is held, delayed, blocked, paused or at a limit waits on the
// board, in the order of arrival, across changes of the leader and lost connections. It is
// granted in the commit that frees the key. If that does not come in time, the error is ErrTimeout.
// It does not wait for an item that is parked, cancelled or assigned to another name.
// When the board has no room for another wait, the claim polls instead, behind those that wait there.
// The client confirms a grant that it waited for. If the program has died meanwhile, the key is free
// again within 5 s and has used no attempt.
//
// ctx is the context of the work and not of the call alone: when it ends, the lease is
// let go and runs out. So derive it, and cancel it when the work function returns. If
// ctx ends while the claim's outcome is unknown, the client finds out and gives a grant
// back that nobody awaits.
func (l *Loop) Claim(ctx context.Context, key string, opts ClaimOptions) (*Lease, *boardpb.Result, error) {
	op := &boardpb.Claim{Key: key, DurationMs: millis(opts.Duration), Takeover: opts.Takeover, MaxAttempts: opts.MaxAttempts,
		TimeLimitMs: wholeMillis(opts.TimeLimit)}
	return l.claim(ctx, ctx, opts, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}})
}

// ClaimAll asks for the leases of several keys, all or none: granted, there is one Lease for
// each, in their order. Otherwise the Result is the outcome of the first key that could not
// be granted, and InTheWay names them all. The rest is as in Claim; no keys are bad_request.
func (l *Loop) ClaimAll(ctx context.Context, keys []string, opts ClaimOptions) ([]*Lease, *boardpb.Result, error) {
	if len(keys) == 0 {
		return nil, nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "keys",
			Message: "keys: an empty list claims nothing", Hint: "name the keys to claim"}}
	}
	op := &boardpb.Claim{Keys: keys, DurationMs: millis(opts.Duration), Takeover: opts.Takeover, MaxAttempts: opts.MaxAttempts,
		TimeLimitMs: wholeMillis(opts.TimeLimit)}
	return l.claimAny(ctx, ctx, opts, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}})
}

// ClaimNext asks for the first claimable posted item that matches pattern; none is
// ErrTimeout, with the namespace's counts in the Result. A wait ends early, with the Field "finished", once
// an open queue has been finished and its last item has ended. The rest is as in Claim.
func (l *Loop) ClaimNext(ctx context.Context, pattern string, opts ClaimOptions) (*Lease, *boardpb.Result, error) {
	return l.claim(ctx, ctx, opts, claimNextCommand(opts.next(pattern)))
}

func (o ClaimOptions) next(pattern string) *boardpb.ClaimNext {
	return &boardpb.ClaimNext{Pattern: pattern, DurationMs: millis(o.Duration), After: o.After, MaxAttempts: o.MaxAttempts,
		TimeLimitMs: wholeMillis(o.TimeLimit)}
}

// millis leaves out a zero duration and sends any other as it is: the server judges it.
func millis(d time.Duration) *int64 {
	if d == 0 {
		return nil
	}
	ms := wholeMillis(d)
	return &ms
}

// wholeMillis never turns a duration into 0, which the nodes read as "not given".
func wholeMillis(d time.Duration) int64 {
	return cmp.Or(d.Milliseconds(), int64(cmp.Compare(d, 0)))
}

func (l *Loop) claim(ctx, work context.Context, opts ClaimOptions, cmd *boardpb.Command) (*Lease, *boardpb.Result, error) {
	leases, res, err := l.claimAny(ctx, work, opts, cmd)
	if len(leases) == 0 {
		return nil, res, err
	}
	return leases[0], res, err
}

func (l *Loop) claimAny(ctx, work context.Context, opts ClaimOptions, cmd *boardpb.Command) ([]*Lease, *boardpb.Result, error) {
	if err := checkWait(opts.Wait); err != nil {
		return nil, nil, err
	}
	if opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.Timeout)
		defer cancel()
	}
	ans, err := l.claimWithin(ctx, work, cmd, opts.Wait)
	if err != nil {
		return nil, nil, err
	}
	res, err := settled(refusal(ans.result))
	if err != nil {
		return nil, res, err
	}
	return ans.leases, res, nil
}

// Txn applies several operations at once, or none. A failing guard is
// ErrConflict, with FailedGuard; a refused operation an *Error with FailedOp. What it claims
// is kept alive while ctx lives: Held finds the Lease.
func (l *Loop) Txn(ctx context.Context, guards []*boardpb.Guard, ops []*boardpb.TxnOp) (*boardpb.Result, error) {
	return l.apply(ctx, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Guards: guards, Ops: ops}}})
}

// Txn is Loop.Txn without a loop: it cannot claim.
func (b *Board) Txn(ctx context.Context, guards []*boardpb.Guard, ops []*boardpb.TxnOp) (*boardpb.Result, error) {
	return b.applyOnce(ctx, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &boardpb.Txn{Guards: guards, Ops: ops}}})
}

// Held finds the lease this client holds by key and generation, or nil.
func (l *Loop) Held(key string, generation uint64) *Lease {
	if lease := l.b.lease(leaseID{key, generation}); lease != nil && lease.loop == l {
		return lease
	}
	return nil
}

// maxLeases is how many leases a loop can hold (SPEC F-13).
const maxLeases = 1024

// grant is one lease that a Result grants.
type grant struct {
	key string
	res *boardpb.Result
}

func (g grant) same(other grant) bool {
	return g.key == other.key && g.res.Generation == other.res.Generation
}

// grants says whether a command can be granted a lease.
func grants(cmd *boardpb.Command) bool {
	switch op := cmd.Op.(type) {
	case *boardpb.Command_Claim, *boardpb.Command_ClaimNext, *boardpb.Command_PhaseLock, *boardpb.Command_LockPaths:
		return true
	case *boardpb.Command_Complete:
		return op.Complete.GetNext() != nil
	case *boardpb.Command_WorkBatch:
		return slices.ContainsFunc(op.WorkBatch.GetSteps(), func(step *boardpb.WorkStep) bool { return grants(commandOf(step)) })
	case *boardpb.Command_Txn:
		for _, o := range op.Txn.Ops {
			if o.GetClaim() != nil {
				return true
			}
		}
	}
	return false
}

// granted lists what a Result grants.
func granted(cmd *boardpb.Command, res *boardpb.Result) []grant {
	if res.Outcome != boardpb.Outcome_OUTCOME_OK {
		return nil
	}
	switch op := cmd.Op.(type) {
	case *boardpb.Command_Claim, *boardpb.Command_ClaimNext:
		if keys := cmd.GetClaim().GetKeys(); len(keys) > 0 {
			var out []grant
			for i, one := range res.Results {
				out = append(out, grant{keys[i], one})
			}
			return out
		}
		return []grant{{grantedKey(cmd, res), res}}
	case *boardpb.Command_LockPaths:
		return grantedLocks(res)
	case *boardpb.Command_Complete:
		if len(res.Results) > 0 && res.Results[0].Outcome == boardpb.Outcome_OUTCOME_OK {
			return []grant{{res.Results[0].Key, res.Results[0]}}
		}
	case *boardpb.Command_WorkBatch:
		var out []grant
		for i, step := range op.WorkBatch.GetSteps() {
			if i < len(res.Results) && step.GetLoop() == "" { // this loop cannot renew the grants of another
				out = append(out, granted(commandOf(step), res.Results[i])...)
			}
		}
		return out
	case *boardpb.Command_Txn:
		var out []grant
		for i, o := range op.Txn.Ops {
			if claim := o.GetClaim(); claim != nil && i < len(res.Results) && res.Results[i].Generation != 0 {
				out = append(out, grant{claim.Key, res.Results[i]})
			}
		}
		return out
	}
	return nil
}

func grantedKey(cmd *boardpb.Command, res *boardpb.Result) string {
	if claim := cmd.GetClaim(); claim != nil {
		return claim.Key
	}
	return res.Key
}

// adopt makes the leases of what an answer grants, in the care of the keeper.
func (l *Loop) adopt(work context.Context, cmd *boardpb.Command, ans answer) (leases []*Lease) {
	for _, g := range granted(cmd, ans.result) {
		leases = append(leases, l.grant(work, cmd, g, ans.sentAt))
	}
	l.c.claims.note(leases)
	return leases
}

// disownLater runs disown and then after in the background, unless the client closes.
func (l *Loop) disownLater(cmd *boardpb.Command, inUse func(grant) bool, after func()) (started bool) {
	disown := func() { l.disown(cmd, inUse); after() }
	if !grants(cmd) { // nothing is lost if the loop closes first
		return l.c.start(disown)
	}
	_, started = l.tidyUp(disown)
	return started
}

// giveBackLater is giveBackAll in the background, where it can outlive the caller's context.
func (l *Loop) giveBackLater(unawaited []grant, inUse func(grant) bool) (done <-chan struct{}) {
	done, _ = l.tidyUp(func() { l.giveBackAll(unawaited, inUse) })
	return done
}

// tidyUp starts a task for which Flush waits.
func (l *Loop) tidyUp(task func()) (done chan struct{}, started bool) {
	done = make(chan struct{})
	l.tidying.Add(done)
	leave := func() { l.tidying.Delete(done); close(done) }
	if started = l.c.start(func() { defer leave(); task() }); !started {
		leave()
	}
	return done, started
}

// Flush waits until the client has withdrawn the claims of this handle whose callers gave up, and has given
// back their grants. Call it before a process exits and leaves the loop open. If ctx ends first, it returns ctx's error.
func (l *Loop) Flush(ctx context.Context) error {
	for _, done := range l.tidying.Members() {
		select {
		case <-done.(chan struct{}):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// disown finds out what became of a claim whose caller left, under the same identity,
// and gives back what it was granted, except what is inUse. It owns the claim's seq until it knows: a floor
// above it would tell the server that the grant was acknowledged, and keepalives would
// then hold it for ever. It ends with an answer or with the client.
func (l *Loop) disown(cmd *boardpb.Command, inUse func(grant) bool) {
	defer l.win.finish(cmd.Seq)
	for n := 0; ; n++ {
		ans, err := l.settle(cmd)
		if err == nil && ans.result.Code == boardpb.Code_CODE_UNAUTHENTICATED {
			_, err = refusal(ans.result)
		}
		if err == nil {
			l.check(ans.result)
			l.giveBackAll(granted(cmd, ans.result), inUse)
			l.unlockUnawaited(cmd.GetPhaseLock(), ans.result)
			return
		}
		if concurrent.Closed(l.ended) {
			return
		}
		// With a new token, or once the node is less busy, this client's keepalives would hold the grant.
		mayPass := !l.manual && !l.attached && (errors.Is(err, ErrUnauthenticated) || errors.Is(err, ErrLimitRequests))
		if !mayPass && CodeOf(err) != boardpb.Code_CODE_UNAVAILABLE || l.c.rest(l.c.ctx, backoff(n, 100*time.Millisecond, time.Second)) != nil {
			return
		}
	}
}

// giveBackAll gives back the grants that are not inUse. With a nil inUse, none is.
func (l *Loop) giveBackAll(unawaited []grant, inUse func(grant) bool) {
	for _, g := range unawaited {
		if inUse == nil || !inUse(g) {
			l.giveBack(g.key, g.res.Generation)
		}
	}
}

// giveBack releases a grant that nobody awaits; if even that gets no answer, the lease is
// let go and runs out. A lease that another call of the loop was given too stays.
func (l *Loop) giveBack(key string, generation uint64) {
	_, lock := boardpb.LockPath(key)
	if !lock { // the board counts the grants of a lock, and a refund takes back only one
		leave, err := l.gate.enter(l.c.ctx, givingBack, key)
		if err != nil {
			return // the client has closed, so nothing renews the lease
		}
		defer leave()
		if l.Held(key, generation) != nil {
			return
		}
	}
	op := &boardpb.Release{Key: key, Generation: generation, Refund: true} // nobody worked on the item, so it keeps its attempt
	_, err := l.submit(l.c.ctx, l.c.ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
	// A lock that the loop had taken before outlives the refund, even if its work has ended since.
	if err != nil || lock && l.Held(key, generation) == nil {
		l.addLetGo(&boardpb.LeaseRef{Key: key, Generation: generation})
	}
}

// addLetGo queues a lease that the next keepalive must not renew. A loop holds at most
// maxLeases, so of more the oldest have run out.
func (l *Loop) addLetGo(ref *boardpb.LeaseRef) {
	l.mu.Lock()
	if !l.over && !l.attached {
		l.letGo = append(l.letGo, ref)
		l.letGo = l.letGo[max(0, len(l.letGo)-maxLeases):]
	}
	l.mu.Unlock()
	l.c.keeper.hurry(l)
}
