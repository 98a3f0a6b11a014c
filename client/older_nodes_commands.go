package client

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/counts"
	"raftboard/internal/worker/workerlimit"
)

// Each function here sends a command in full. If the cluster lacks a feature of older_nodes.go that the command uses,
// it sends a plainer copy.

// submitOpen opens a loop, and describes the calling process to the board as far as the cluster's feature level allows. It tries the
// process with its policy, then without the policy, and then no process at all.
func (b *Board) submitOpen(ctx context.Context, op *boardpb.LoopOpen, process *boardpb.Process) (answer, error) {
	openWith := func(process *boardpb.Process) (answer, error) {
		named := proto.CloneOf(op)
		named.Process = process
		return b.submit(ctx, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: named}})
	}
	if process.GetPolicy() != nil {
		required := process.Policy.RetryForMs != 0 // featureRetryFor has no fallback
		if required || !b.features.lacks(featureWorkerPolicy) {
			ans, err := openWith(process)
			if !featureWorkerPolicy.refusedIn(ans.result) {
				b.features.learnOfReports(ans.result)
				return ans, err
			}
			if required {
				return ans, err
			}
			b.features.noteMissing(featureWorkerPolicy)
		}
		process = proto.CloneOf(process)
		process.Policy = nil
	}
	if process != nil && !b.features.lacks(featureReports) {
		ans, err := openWith(process)
		b.features.learnOfReports(ans.result)
		if !featureReports.refusedIn(ans.result) {
			return ans, err
		}
	}
	return b.submit(ctx, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: op}})
}

// submitFinishingLoop opens a loop with finishes_work. An older cluster grants no item past a budget, so it needs no such flag.
func (b *Board) submitFinishingLoop(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if err != nil || !featureFinishesWork.refusedIn(ans.result) {
		return ans, err
	}
	plain := proto.CloneOf(cmd)
	plain.GetLoopOpen().Process.Policy.FinishesWork = false
	return b.resubmit(ctx, plain)
}

func namesDiskLimit(cmd *boardpb.Command) bool {
	return slices.ContainsFunc(workerlimit.Releases(cmd), func(op *boardpb.Release) bool {
		return op.DiskLimit != boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED
	})
}

// submitDiskLimits sends releases that say which file names this disk cannot hold. An older cluster gets them without that field,
// and postpones the items instead.
func (b *Board) submitDiskLimits(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if err != nil || !featureDiskLimit.refusedIn(ans.result) {
		return ans, err
	}
	plain := proto.CloneOf(cmd)
	for _, op := range workerlimit.Releases(plain) {
		op.DiskLimit = boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED
	}
	return b.submit(ctx, plain)
}

func namesFailureKind(cmd *boardpb.Command) bool {
	return slices.ContainsFunc(failuresIn(cmd), func(op *boardpb.Fail) bool {
		return op.Kind != boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED || op.KeepsOutput
	})
}

// submitFailureKinds sends failures that have a kind or keeps_output. No rule of an older cluster reads those,
// and a refusal would leave the item held.
func (b *Board) submitFailureKinds(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if err != nil || !featureFailureKind.refusedIn(ans.result) {
		return ans, err
	}
	plain := proto.CloneOf(cmd)
	for _, op := range failuresIn(plain) {
		op.Kind, op.KeepsOutput = boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED, false
	}
	return b.submit(ctx, plain)
}

// notPaused is the message of a release whose pause of the worker has become a delay of the item.
const notPaused = "a worker cannot pause below feature level 5, so the item was postponed for that time instead"

// pausesOrExplains tells whether a command needs featureReleaseDetails.
func pausesOrExplains(cmd *boardpb.Command) bool {
	return slices.ContainsFunc(workerlimit.Releases(cmd), func(op *boardpb.Release) bool { return op.PauseWorkerMs != 0 || op.Reason != "" || op.KeepsOutput })
}

// submitReleases sends releases that have a reason, a pause or keeps_output. An older cluster gets them without these fields,
// because a refusal would fail the job's attempt. A pause of the worker then becomes a delay of the item.
func (b *Board) submitReleases(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if err != nil || !featureReleaseDetails.refusedIn(ans.result) {
		return ans, err
	}
	plain, pauses := proto.CloneOf(cmd), map[string]bool{}
	for _, op := range workerlimit.Releases(plain) {
		pauses[op.Key] = op.PauseWorkerMs != 0
		if pauses[op.Key] {
			op.RetryAfterMs = max(op.RetryAfterMs, op.PauseWorkerMs)
		}
		op.PauseWorkerMs, op.Reason, op.KeepsOutput = 0, "", false
	}
	ans, err = b.resubmit(ctx, plain)
	for _, res := range append([]*boardpb.Result{ans.result}, ans.result.GetResults()...) {
		if res.GetOutcome() == boardpb.Outcome_OUTCOME_OK && pauses[res.Key] {
			res.Message = notPaused
		}
	}
	return ans, err
}

// submitPastClaimLimit sends releases that must not park their items, even if the attempt limit that the claim set is reached.
func (l *Loop) submitPastClaimLimit(ctx, work context.Context, cmd *boardpb.Command) (answer, error) {
	marked := proto.CloneOf(cmd)
	for _, op := range workerlimit.Counted(marked) {
		op.IgnoreClaimLimit = l.ignoresClaimLimit(op)
	}
	plain := proto.CloneOf(marked)
	ans, err := l.submitAlone(ctx, work, marked)
	if err != nil || !featureIgnoreClaimLimit.refusedIn(ans.result) {
		return ans, err
	}
	for _, op := range workerlimit.Counted(plain) {
		if op.IgnoreClaimLimit {
			if err := l.liftClaimLimit(ctx, op); err != nil {
				return answer{}, err
			}
			op.IgnoreClaimLimit = false
		}
	}
	return l.submitAlone(ctx, work, plain)
}

// liftClaimLimit claims an item again with a limit that it cannot reach, so that a plain release does not park it.
// It ignores a refusal, such as that of a lost lease, because the release will get the same one.
func (l *Loop) liftClaimLimit(ctx context.Context, op *boardpb.Release) error {
	got, _, err := l.b.Get(ctx, op.Key, ReadOptions{})
	if held := got.GetLease(); held.GetMaxAttempts() > 0 && held.Attempts >= held.MaxAttempts {
		lift := workerlimit.Lift(&boardpb.LeaseRef{Key: op.Key, Generation: op.Generation}, held.DurationMs)
		lift.Loop = l.id
		_, err = l.b.submitKeyed(WithIdempotencyKey(ctx, ""), lift)
	}
	if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrReadTimeout) || errors.Is(err, ErrLimitRequests) {
		return err
	}
	return nil
}

// doWithCounts is Client.do with a fallback for counts that are marked as sums of additions: an older cluster gets them as plain
// totals. The board ignores counts when it compares a retry with the first try, so it takes both forms for the same command.
func (c *Client) doWithCounts(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := c.do(ctx, cmd)
	if featureAddedCounts.refusedIn(ans.result) {
		if plain := counts.BelowLevel6(cmd); plain != nil {
			return c.do(ctx, plain)
		}
	}
	return ans, err
}
