package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// MaxBatch is the most items that one call claims, finishes or renews.
const MaxBatch = boardpb.MaxWorkSteps

// Batch is the answer to a call about several items.
type Batch struct {
	Results []*boardpb.Result // one for each lease that the call named
	Grants  []Grant           // the items that the caller holds now, all in one loop
	Missing *boardpb.Result   // why there are fewer grants than were asked for: the outcome timeout, or a refusal
}

// An Ending completes, fails or releases a lease. Exactly one operation is set, without its key and generation.
type Ending struct {
	Handle   Handle
	Complete *boardpb.Complete
	Fail     *boardpb.Fail
	Release  *boardpb.Release
}

// Step returns the ending as an operation of a work batch.
func (e Ending) Step() *boardpb.WorkStep {
	h := e.Handle
	step := &boardpb.WorkStep{Loop: h.Loop}
	switch {
	case e.Complete != nil:
		e.Complete.Key, e.Complete.Generation = h.Key, h.Generation
		step.Op = &boardpb.WorkStep_Complete{Complete: e.Complete}
	case e.Fail != nil:
		e.Fail.Key, e.Fail.Generation = h.Key, h.Generation
		step.Op = &boardpb.WorkStep_Fail{Fail: e.Fail}
	default:
		e.Release.Key, e.Release.Generation = h.Key, h.Generation
		step.Op = &boardpb.WorkStep_Release{Release: e.Release}
	}
	return step
}

// Steps returns the operations that claim count items of the pattern r.Next. The leases will belong to the given loop
// (a session on the board), or to the command's loop if loop is "". A WorkStep is one operation of a batch, and has
// nothing to do with the saved steps of a job.
func (r Request) Steps(loop string, count int) []*boardpb.WorkStep {
	op := &boardpb.ClaimNext{Pattern: r.Next, DurationMs: r.TTLMs, MaxAttempts: r.MaxAttempts, TimeLimitMs: r.TimeLimitMs}
	step := &boardpb.WorkStep_ClaimNext{ClaimNext: op}
	// A claim with Joins gets no item if that would put a retried item into a batch with others. The first claim has nothing to join.
	steps := slices.Repeat([]*boardpb.WorkStep{{Loop: loop, Op: step, Joins: r.RetriesAlone}}, count)
	steps[0] = &boardpb.WorkStep{Loop: loop, Op: step}
	return steps
}

func checkCount(field string, count int) error {
	hint := "send several requests for more items"
	switch {
	case count < 1 && field == "count":
		hint = "ask for at least one item"
	case count < 1:
		hint = "name at least one, or skip this request"
	case count <= MaxBatch:
		return nil
	}
	return badRequest(field, fmt.Sprintf("a batch has 1 to %d items, not %d", MaxBatch, count), hint)
}

// ClaimBatch claims up to count items of req.Next in one commit. If none is ready, it waits in line for one as Claim
// does, and then adds what else is ready.
func (ls *Loops) ClaimBatch(ctx context.Context, who Caller, req Request, count int) (got Batch, err error) {
	if err := cmp.Or(checkCount("count", count), req.check()); err != nil {
		return Batch{}, err
	}
	who.Bound = who.board() // keep one handle of the board, which learns the board's incarnation from the answers
	err = ls.withClaimant(ctx, who, func(loop string, _, opened bool) (empty bool, err error) {
		ctx := ctx
		// Opening the loop has already passed the rate limit. From here on, wait for that limit instead of failing.
		if opened {
			ctx = inprocess.Patient(ctx)
		}
		got, err = ls.runBatch(ctx, who, loop, nil, req.Steps("", count))
		if err == nil && len(got.Grants) == 0 && got.Missing.Code != boardpb.Code_CODE_UNSPECIFIED {
			err = &client.Error{Result: got.Missing}
		}
		return err == nil && len(got.Grants) == 0, err
	})
	if err != nil || len(got.Grants) > 0 {
		return got, err
	}
	// PassedOver means that items are ready, but not for this worker. The board does not let such a claim wait.
	if mayWait := req.WaitMs != 0 && !got.Missing.PassedOver(); !mayWait {
		return got, nil
	}
	return ls.AwaitBatch(ctx, who, req, count)
}

// AwaitBatch waits for the first item, and then claims the rest without waiting. These are two
// commands, so each gets its own idempotency key, which is derived from the caller's.
func (ls *Loops) AwaitBatch(ctx context.Context, who Caller, req Request, count int) (Batch, error) {
	if err := req.check(); err != nil {
		return Batch{}, err
	}
	waiter, rest := who, who
	waiter.Key, rest.Key = keynames.BranchSubkey(who.Key, "wait"), keynames.BranchSubkey(who.Key, "rest")
	claimRest := func(loop string) (Batch, error) {
		return ls.runBatch(inprocess.Patient(ctx), rest, loop, nil, req.Steps("", count)[1:])
	}
	first, res, err := ls.acquire(ctx, waiter, req, nil)
	// A retry must learn of the other items even if the first is lost by now, or they would be held for nobody.
	retryNeedsRest := who.Key != "" && count > 1
	lostFirst := err != nil && res != nil
	switch {
	case lostFirst && retryNeedsRest:
		var got Batch
		restErr := ls.withClaimant(ctx, who, func(loop string, _, _ bool) (empty bool, err error) {
			got, err = claimRest(loop)
			return false, err
		})
		if restErr != nil || len(got.Grants) == 0 {
			return Batch{}, cmp.Or(restErr, err)
		}
		return Batch{Grants: got.Grants, Missing: refusalOf(err)}, nil
	case err != nil:
		return Batch{}, err
	case len(first) == 0:
		return Batch{Missing: res}, nil
	case count == 1:
		return Batch{Grants: first}, nil
	case req.RetriesAlone && client.AttemptOf(first[0].Result) > 1:
		if retryNeedsRest {
			if err := useUpKey(ctx, rest, first[0].Handle); err != nil {
				return Batch{}, err
			}
		}
		return Batch{Grants: first, Missing: boardpb.RunsAlone(req.Next)}, nil
	}
	got, err := claimRest(first[0].Handle.Loop)
	if err != nil {
		if who.Key == "" { // without an idempotency key, the caller cannot ask for the first grant again
			cleanUpAfter(ctx, func(ctx context.Context) { ls.giveBackAll(ctx, who, []Handle{first[0].Handle}) })
		}
		return Batch{}, err
	}
	got.Grants = append(first, got.Grants...)
	return got, nil
}

// useUpKey renews a lease under the caller's idempotency key, so that the board refuses any other command with that key.
// Once a lease has ended, its item may no longer show that it had to run alone, and a late copy would claim the rest for nobody.
func useUpKey(ctx context.Context, who Caller, h Handle) error {
	_, err := send(inprocess.Patient(ctx), who.board(), h.Loop, who.Key, heartbeat(h.Key, h.Generation, nil))
	if err != nil && !final(err) {
		return interruption("claim")
	}
	return nil
}

// FinishBatch ends leases in one commit, each with its own answer. If next.Next is set, that commit then claims up to
// count items for the loop of the first lease, without waiting.
func (ls *Loops) FinishBatch(ctx context.Context, who Caller, endings []Ending, next Request, count int) (Batch, error) {
	if err := checkCount("items", len(endings)); err != nil {
		return Batch{}, err
	}
	who.Bound = who.boardOf(endings[0].Handle)
	var claims []*boardpb.WorkStep
	if next.Next != "" {
		if err := checkCount("count", count); err != nil {
			return Batch{}, err
		}
		claims = next.Steps(endings[0].Handle.Loop, count)
	}
	// Each step names its loop and the command none, so a retry is answered even after those loops have ended.
	got, err := ls.runBatch(ctx, who, "", endings, claims)
	if err != nil || len(got.Grants) > 0 {
		return got, err
	}
	return got, refusedAsAWhole(got.Results)
}

// HeartbeatBatch is Heartbeat for several leases, each with its own answer.
func (ls *Loops) HeartbeatBatch(ctx context.Context, who Caller, leases []Handle, extendMs *int64) ([]*boardpb.Result, error) {
	if err := checkCount("leases", len(leases)); err != nil {
		return nil, err
	}
	results := make([]*boardpb.Result, len(leases))
	err := sideBySide(len(leases), func(i int) (err error) {
		if results[i], err = ls.Heartbeat(inprocess.Patient(ctx), who, leases[i], extendMs); final(err) {
			results[i], err = refusalOf(err), nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return results, refusedAsAWhole(results)
}

// refusedAsAWhole returns an error if every item got the same refusal, and that refusal names no item.
// A missing role is an example.
func refusedAsAWhole(results []*boardpb.Result) error {
	for _, res := range results {
		if res.Code == boardpb.Code_CODE_UNSPECIFIED || res.Code != results[0].Code || res.Key != "" {
			return nil
		}
	}
	return &client.Error{Result: results[0]}
}

// runBatch sends endings and then claims. If it fails, it gives back what was granted, unless the
// caller has an idempotency key with which to ask again.
func (ls *Loops) runBatch(ctx context.Context, who Caller, loop string, endings []Ending, claims []*boardpb.WorkStep) (Batch, error) {
	steps := make([]*boardpb.WorkStep, 0, len(endings)+len(claims))
	for _, e := range endings {
		steps = append(steps, e.Step())
	}
	steps = append(steps, claims...)
	key, releaseKey := who.Key, func() {}
	if key == "" {
		key, releaseKey = who.Client.ReserveKey()
	}
	ask := func(ctx context.Context) []*boardpb.Result {
		return who.Bound.DoBatch(client.WithIdempotencyKey(ctx, key), loop, steps)
	}
	c := &claim{loops: ls, who: who, board: who.Bound, loop: loop, admitted: true}
	if len(claims) > 0 {
		c.loop = cmp.Or(claims[0].Loop, loop)
	}

	results := ask(ctx)
	outcomes, err := ls.acceptAll(ctx, who, loop, steps, results)
	if len(claims) > 0 {
		err = cmp.Or(err, ctx.Err())
	}
	if err == nil || !anyMayHaveRun(results) {
		releaseKey()
		return BatchOf(outcomes), err
	}
	if who.Key == "" && len(claims) > 0 {
		cleanUpAfter(ctx, func(ctx context.Context) {
			defer releaseKey()
			// Repeat the batch under the same key to learn what it was granted.
			if slices.ContainsFunc(results, inDoubt) {
				results = ask(inprocess.Patient(ctx))
			}
			var granted []Handle
			for _, res := range results[len(endings):] {
				if res.Outcome == boardpb.Outcome_OUTCOME_OK {
					granted = append(granted, c.handle(c.loop, res))
				}
			}
			ls.giveBackAll(ctx, who, granted)
		})
	} else {
		releaseKey()
	}
	return Batch{}, interruption("batch")
}

func inDoubt(res *boardpb.Result) bool { return res.Proposed == boardpb.Proposed_PROPOSED_UNKNOWN }

func anyMayHaveRun(results []*boardpb.Result) bool {
	return slices.ContainsFunc(results, func(res *boardpb.Result) bool { return res.Outcome == boardpb.Outcome_OUTCOME_OK || inDoubt(res) })
}

// BatchOf gathers outcomes, whose claims all belong to one loop.
func BatchOf(outcomes []Outcome) (got Batch) {
	for _, o := range outcomes {
		if o.Result != nil {
			got.Results = append(got.Results, o.Result)
		}
		if o.Grant != nil {
			got.Grants = append(got.Grants, *o.Grant)
		} else if got.Missing == nil {
			got.Missing = o.Claim
		}
	}
	return got
}

// giveBackAll releases grants that nobody was told of. If that fails, the leases run out.
func (ls *Loops) giveBackAll(ctx context.Context, who Caller, granted []Handle) {
	// Propose to give each lease back. Leave out the leases that another claim has already decided to keep.
	const keep = false
	granted = slices.DeleteFunc(granted, func(h Handle) bool { return ls.decideOnce(h, keep) })
	who.Key = ""
	_ = sideBySide(len(granted), func(i int) error {
		const refund = true // the attempt does not count
		_, err := ls.Release(inprocess.Patient(ctx), who, granted[i], refund)
		return err
	})
}

// sideBySide makes n calls, several at a time so that they share commits, and returns the first error.
func sideBySide(n int, call func(i int) error) error {
	var calls errgroup.Group
	calls.SetLimit(heartbeatsAtOnce)
	for i := range n {
		calls.Go(func() error { return call(i) })
	}
	return calls.Wait()
}

// FinalRefusal returns the refusal in err if it may stand as the outcome of one part of a request: asking again would not change it,
// and it is not about the whole request. Otherwise it returns nil.
func FinalRefusal(err error) *boardpb.Result {
	if !final(err) || concernsRequest(refusalOf(err)) {
		return nil
	}
	return refusalOf(err)
}

// final reports whether err is a refusal that asking again would not change.
func final(err error) bool { return refusalOf(err) != nil && !transient(err) }

func leaseLost(err error) bool {
	return loopGone(err) || slices.ContainsFunc([]error{client.ErrNoLease, client.ErrStaleLease, client.ErrLeaseExpired, client.ErrNotHolder},
		func(lost error) bool { return errors.Is(err, lost) })
}
