package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/testing/planted"
)

// A work batch is one command with many claims, completions, failures and releases. Each is a WorkStep, which this file
// calls a step; it has nothing to do with Lease.Step. If the board refuses the batch as a whole, its steps go one by one.

// MaxBatch is the most items that ClaimBatch and WorkBatch take at once. A loop holds no more.
const MaxBatch = maxLeases

// maxBatchBytes is the room for the steps of a batch: the largest request, less the rest of the command.
const maxBatchBytes = 1<<20 - 4<<10

func checkBatchSize(n int) error {
	if n >= 1 && n <= MaxBatch {
		return nil
	}
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "batch", Limit: MaxBatch,
		Message: fmt.Sprintf("a batch of %d items", n), Hint: fmt.Sprintf("use 1 to %d", MaxBatch)}}
}

// DoBatch is Do for the steps of a work batch. It runs them in order under a loop, and returns a Result for each. If a step is
// refused or gets no answer, its Result says so. DoBatch does not renew the leases that it is granted, so workers use
// [Loop.ClaimBatch] and [Loop.FinishBatch] instead.
//
// The steps take one commit if they fit into one command. If the board refuses that as a whole, they go one by one.
// A retry under the same WithIdempotencyKey gets the same answers.
func (b *Board) DoBatch(ctx context.Context, loop string, steps []*boardpb.WorkStep) []*boardpb.Result {
	return batchRun{b: b, loop: loop}.run(ctx, steps)
}

// DoForLoops is DoBatch for steps that each name their loop. If they have to go one by one, only those of the same loop keep their
// order. The loops then go side by side, so that a hook which is slow, or rejects one step, costs the others little time.
func (b *Board) DoForLoops(ctx context.Context, steps []*boardpb.WorkStep) []*boardpb.Result {
	return batchRun{b: b, loopsAreIndependent: true}.run(ctx, steps)
}

type batchRun struct {
	b                   *Board
	loop                string // of the steps that name none
	loopsAreIndependent bool
}

func (r batchRun) run(ctx context.Context, steps []*boardpb.WorkStep) []*boardpb.Result {
	keys := keysFrom(ctx)
	results := make([]*boardpb.Result, 0, len(steps))
	for len(results) < len(steps) {
		part := r.doPart(ctx, keys, firstPart(steps[len(results):]))
		results = append(results, part...)
		for _, res := range part {
			if rest := unsent(res); rest != nil {
				return fillWith(results, rest, len(steps))
			}
		}
	}
	return results
}

// fillWith adds copies of res until there are n results.
func fillWith(results []*boardpb.Result, res *boardpb.Result, n int) []*boardpb.Result {
	for len(results) < n {
		results = append(results, proto.CloneOf(res))
	}
	return results
}

func (r batchRun) send(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	cmd.Loop = cmp.Or(cmd.Loop, r.loop)
	return r.b.submitKeyed(ctx, cmd)
}

// doPart sends steps that fit into one command.
func (r batchRun) doPart(ctx context.Context, keys *keyChain, steps []*boardpb.WorkStep) []*boardpb.Result {
	key := keys.key
	ans, err := r.b.sendBatch(keys.next(ctx), steps, r.send)
	// Each step alone would need a key too. If one got a key that has just become free, a retry could run it again with the batch.
	mayGoAlone := errors.Is(err, errOneByOne) && !errors.Is(err, ErrLimitKeys)
	switch {
	case mayGoAlone && r.loopsAreIndependent:
		return r.loopByLoop(ctx, key, steps)
	case mayGoAlone:
		return r.oneByOne(ctx, keys, steps)
	case err != nil:
		return fillWith(nil, resultOf(err), len(steps))
	}
	results := ans.result.Results
	// The answer to the batch lists the leases that the loop has lost. The first step's Result passes that on.
	results[0].Ended = append(results[0].Ended, ans.result.Ended...)
	return results
}

// loopByLoop is oneByOne for each loop, and runs those side by side. key is that of the refused batch.
func (r batchRun) loopByLoop(ctx context.Context, key string, steps []*boardpb.WorkStep) []*boardpb.Result {
	var loops []string
	places := map[string][]int{} // of each loop's steps
	for i, step := range steps {
		if places[step.Loop] == nil {
			loops = append(loops, step.Loop)
		}
		places[step.Loop] = append(places[step.Loop], i)
	}
	results := make([]*boardpb.Result, len(steps))
	const atOnce = 32 // enough to keep the hooks busy, and to share commits
	_ = concurrent.Each(len(loops), atOnce, func(n int) error {
		var own []*boardpb.WorkStep
		for _, i := range places[loops[n]] {
			own = append(own, steps[i])
		}
		// The keys follow from the loop's number and not its id, so that ever new loops take no new lanes.
		keys := &keyChain{keynames.BranchSubkey(key, fmt.Sprint("loop ", n))}
		for j, res := range r.oneByOne(ctx, keys, own) {
			results[places[loops[n]][j]] = res
		}
		return nil
	})
	return results
}

// oneByOne sends each step as a command of its own, after the one before it.
func (r batchRun) oneByOne(ctx context.Context, keys *keyChain, steps []*boardpb.WorkStep) (results []*boardpb.Result) {
	metRetry := false // a claim has got an item that is past its first attempt
	for i, step := range steps {
		switch {
		// The previous step got an answer after which nothing more may be sent.
		case i > 0 && unsent(results[i-1]) != nil:
			return fillWith(results, unsent(results[i-1]), len(steps))
		// A retried item must run alone, so a claim that would join it is refused, as the board does within a batch.
		case metRetry && step.GetJoins() && step.GetClaimNext() != nil:
			results = append(results, boardpb.RunsAlone(step.GetClaimNext().Pattern))
		// The same claim has just got nothing. Its answer is copied, so that a poll of an empty queue does not cost a commit for
		// each claim.
		case i > 0 && results[i-1].Outcome != boardpb.Outcome_OUTCOME_OK && sameClaim(step, steps[i-1]):
			same := proto.CloneOf(results[i-1])
			same.Ended = nil
			results = append(results, same)
		default:
			one, err := r.send(keys.next(ctx), commandOf(step))
			if err != nil {
				one.result = resultOf(err)
			}
			results = append(results, one.result)
			if step.GetClaimNext() != nil && one.result.Outcome == boardpb.Outcome_OUTCOME_OK && AttemptOf(one.result) > 1 {
				metRetry = true
			}
		}
	}
	return results
}

func sameClaim(a, b *boardpb.WorkStep) bool {
	return a.GetClaimNext() != nil && a.GetLoop() == b.GetLoop() && proto.Equal(a.GetClaimNext(), b.GetClaimNext())
}

// unsent decides whether more steps may follow a step that was answered with res. If so, it returns nil. Otherwise it returns the
// answer that the remaining steps get without being sent.
func unsent(res *boardpb.Result) *boardpb.Result {
	switch res.Code {
	case boardpb.Code_CODE_UNAVAILABLE:
		return unanswered(boardpb.Proposed_PROPOSED_NO, nil, "an earlier step got no answer: %s", res.Message).Result
	case boardpb.Code_CODE_REQUEST_ID_REUSED, boardpb.Code_CODE_EXPIRED_REQUEST:
		return res
	// The board does not remember these refusals, so a retry would run the step after those that follow it.
	case boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_LIMIT_IDEMPOTENCY_KEYS:
		return res
	}
	return nil
}

// resultOf is a copy of the Result that stands for an error.
func resultOf(err error) *boardpb.Result {
	refused, ok := errors.AsType[*Error](err)
	if !ok {
		refused = unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, err, "%v", err)
	}
	return proto.CloneOf(refused.Result)
}

// keyChain gives each command of one call an identity that follows from the caller's idempotency key, if there is one.
type keyChain struct{ key string }

func keysFrom(ctx context.Context) *keyChain { return &keyChain{stringFrom(ctx, identityKey)} }

func (k *keyChain) next(ctx context.Context) context.Context {
	if k.key != "" {
		ctx = WithIdempotencyKey(ctx, k.key)
		k.key = keynames.NextSubkey(k.key)
	}
	return ctx
}

// firstPart returns as many steps as fit into one command, and at least one.
func firstPart(steps []*boardpb.WorkStep) []*boardpb.WorkStep {
	size := 0
	for n, step := range steps {
		size += proto.Size(step) + packedExtra
		if n == boardpb.MaxWorkSteps || n > 0 && size > maxBatchBytes {
			return steps[:cutBeforeJoined(steps, n)]
		}
	}
	return steps
}

// cutBeforeJoined moves the index at which steps are cut back to the start of a run of claims with Joins. They must stay together,
// because Joins applies only within one command. If the run begins at the first step, the cut stays.
func cutBeforeJoined(steps []*boardpb.WorkStep, cut int) int {
	start := cut
	for start > 0 && steps[start].GetJoins() {
		start--
	}
	return cmp.Or(start, cut)
}

// errOneByOne says that a batch did nothing, and that each step has to be sent as a command of its own.
var errOneByOne = errors.New("the steps have to go one by one")

// sendBatch sends steps that fit into one command. Without an error, the answer has a Result for each.
func (b *Board) sendBatch(ctx context.Context, steps []*boardpb.WorkStep, send func(context.Context, *boardpb.Command) (answer, error)) (answer, error) {
	// Under the caller's idempotency key, the batch is sent anyway, because a retry must find the answer of its first try.
	if b.keysShort.lasts() && stringFrom(ctx, identityKey) == "" {
		return answer{}, errOneByOne
	}
	ans, err := send(ctx, &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: &boardpb.WorkBatch{Steps: steps}}})
	return ans, b.judgeBatch(ans, err, len(steps))
}

// judgeBatch returns nil if a batch of n steps ran, errOneByOne if the steps may fare better alone, and otherwise the error that
// applies to all of them.
func (b *Board) judgeBatch(ans answer, err error, n int) error {
	if err == nil {
		if ans.result.Outcome == boardpb.Outcome_OUTCOME_OK {
			if len(ans.result.Results) == n {
				return nil
			}
			return unanswered(boardpb.Proposed_PROPOSED_UNKNOWN, nil, "the answer to %d steps has %d results: %s", n, len(ans.result.Results), ans.result.Message)
		}
		err = &Error{Result: ans.result}
	}
	switch CodeOf(err) {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_REQUEST_ID_REUSED,
		boardpb.Code_CODE_UNAUTHENTICATED, boardpb.Code_CODE_RESET:
		return err
	// This is a late copy of a batch that has run. One by one, its steps would get new keys, and so run again.
	case boardpb.Code_CODE_EXPIRED_REQUEST:
		if !planted.Bug("M80") {
			return err
		}
	}
	if errors.Is(err, ErrLimitKeys) {
		b.keysShort.note()
		return errors.Join(errOneByOne, err)
	}
	return errOneByOne
}

// step is the answer that a step of this batch would have got alone.
func (ans answer) step(i int) answer {
	return answer{result: ans.result.Results[i], sentAt: ans.sentAt, from: ans.from, uncertain: ans.uncertain}
}

// stepOf returns a command as a step of a batch, or nil if it cannot be one.
func stepOf(cmd *boardpb.Command) *boardpb.WorkStep {
	switch op := cmd.Op.(type) {
	case *boardpb.Command_Complete:
		return &boardpb.WorkStep{Op: &boardpb.WorkStep_Complete{Complete: op.Complete}}
	case *boardpb.Command_Fail:
		return &boardpb.WorkStep{Op: &boardpb.WorkStep_Fail{Fail: op.Fail}}
	case *boardpb.Command_Release:
		return &boardpb.WorkStep{Op: &boardpb.WorkStep_Release{Release: op.Release}}
	case *boardpb.Command_ClaimNext:
		return &boardpb.WorkStep{Op: &boardpb.WorkStep_ClaimNext{ClaimNext: op.ClaimNext}}
	}
	return nil
}

// commandOf is the reverse of stepOf.
func commandOf(step *boardpb.WorkStep) *boardpb.Command {
	cmd := &boardpb.Command{Loop: step.GetLoop()}
	switch op := step.GetOp().(type) {
	case *boardpb.WorkStep_Complete:
		cmd.Op = &boardpb.Command_Complete{Complete: op.Complete}
	case *boardpb.WorkStep_Fail:
		cmd.Op = &boardpb.Command_Fail{Fail: op.Fail}
	case *boardpb.WorkStep_Release:
		cmd.Op = &boardpb.Command_Release{Release: op.Release}
	case *boardpb.WorkStep_ClaimNext:
		cmd.Op = &boardpb.Command_ClaimNext{ClaimNext: op.ClaimNext}
	case *boardpb.WorkStep_StoreSteps:
		cmd.Op = &boardpb.Command_StoreSteps{StoreSteps: op.StoreSteps}
	case *boardpb.WorkStep_Emit:
		cmd.Op = &boardpb.Command_Emit{Emit: op.Emit}
	}
	return cmd
}
