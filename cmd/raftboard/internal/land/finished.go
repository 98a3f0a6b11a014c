package land

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
)

// This file tells the board of finished work, in two stages. First the result is stored as an offer, which leaves the
// item open, and the commit is pushed to a ref of its own, so that another worker could land it. In the end, one
// transaction completes the item and moves the branch's tip.

// freeDeaths is how often a worker may die with an item's saved work before that uses the item's attempts. There is a
// limit because the check of this work may be what kills the workers.
const freeDeaths = 3

func (a *attempt) ownRef() string { return a.refs() + workRefs + a.id.inRef() }

// secure puts the commit and its result where the item's next attempt finds them if this worker dies. A refusal by the board or the
// remote is not returned, because the landing that follows meets the same refusal and looks for its cause.
func (a *attempt) secure(ctx context.Context) error {
	t := a.tree
	if err := errors.Join(a.describe(ctx, &a.note, t.Commit), t.save(ctx)); err != nil {
		return err
	}
	err := a.offerFinished(ctx)
	if err == nil {
		err = a.pushFinished(ctx)
	}
	a.secured = err == nil
	if a.secured {
		a.note.Stage, a.note.Problem = landnote.Waiting, ""
		return a.resumeReview(ctx, a.note.Next)
	}
	if a.note.Stage != landnote.HeldUp {
		a.log("no other machine can land this work yet: %v", err)
		a.reportStage(ctx, landnote.Waiting, nil)
	}
	return nil
}

// resumeReview stores the attempt's note on the board, without clearing the offer. From then until a command starts, the death of this
// worker uses none of the item's attempts, up to freeDeaths times.
func (a *attempt) resumeReview(ctx context.Context, work *landnote.Work) error {
	op := a.id.review(boardpb.ReviewStep_REVIEW_STEP_RESUME, a.note)
	op.GetReview().RefundIfLost = work.Deaths < freeDeaths
	return a.stepReview(ctx, op)
}

// pushFinished pushes the commit to its ref on the remote. Until then, the note says that only this host has the commit.
func (a *attempt) pushFinished(ctx context.Context) error {
	t := a.tree
	a.note.Commit, a.note.Ref = t.Commit, t.Ref
	a.note.OnlyOn = client.ThisProcess().Host
	if a.clone.remote == "" {
		return nil
	}
	isOnRemote, err := t.isShared(ctx)
	if err != nil {
		return err
	}
	if !isOnRemote {
		// Tell the board first: the push may take long, and a worker in this clone can land the work without it.
		a.note.Next.Unpushed = true
		if err := a.resumeReview(ctx, a.note.Next); err != nil {
			return err
		}
		if err := a.sideHooks.run(func() error { return a.push(ctx, t.Commit, t.Ref) }); err != nil {
			return err
		}
	}
	// The remote has the commit now.
	a.note.OnlyOn = ""
	a.note.Next.Unpushed = false
	t.shared = t.Commit
	if t.InUse {
		a.passingRefs[t.Ref] = true // the ref is deleted from the remote once the work has landed
	}
	return nil
}

// nextWork is what the next attempt goes on with.
func (a *attempt) nextWork() *landnote.Work {
	return &landnote.Work{Ref: a.tree.Ref, Commit: a.tree.Commit, Attached: hashOfFiles(a.done.Attachments), LostRaces: a.lostRaces, TakesTurn: a.takesTurn}
}

// offerFinished gives the board the result, and notes that the command need not run again.
func (a *attempt) offerFinished(ctx context.Context) error {
	for !a.offered {
		op := &boardpb.Complete{Result: a.done.Result, ResultsKey: a.done.ResultsKey, Cites: a.cites, Attachments: a.done.Attachments}
		err := a.retryOnBoard(ctx, func() error { return a.offer(ctx, op) })
		a.offered = err == nil
		if err != nil && !a.dropMissingCite(err) {
			return err
		}
	}
	next := a.nextWork()
	if from := a.note.From; from != nil {
		next.Postponed, next.Deaths = from.Postponed, from.Deaths
	}
	if a.uncommitted {
		next.Form, next.Refused = landnote.Uncommitted, a.tree.Refused
	} else if len(a.tree.Merged) > 0 {
		next.Form = landnote.Merge
	}
	// FinishedFor says that the work only has to land, as long as the task stays the same.
	next.FinishedFor = a.taskHash() + next.Form
	next.Ignored = a.note.Ignored
	a.note.Next = next
	return nil
}

// handOver postpones an item whose work is finished. Its next claimant only has to land it.
func (a *attempt) handOver(ctx context.Context, problem error) error {
	if err := a.offerFinished(ctx); err != nil {
		return err
	}
	a.note.Next.Postponed++
	return client.RetryAfter(pause(a.note.Next.Postponed, 2*time.Minute), problem)
}

// offer stores a result without completing the item. The attempt must have put the item under review on the board before. Otherwise the
// same operation would complete the item.
func (a *attempt) offer(ctx context.Context, op *boardpb.Complete) error {
	op.Key, op.Generation = a.id.Key, a.id.Generation
	return accepted(a.Lease.Loop().Txn(ctx, nil, []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Complete{Complete: op}}}))
}

// complete completes the item, and applies moveTip in the same transaction. This alone decides whether the work lands.
// The commit is "" if the item changes no file.
func (a *attempt) complete(ctx context.Context, commit string, moveTip ...*boardpb.TxnOp) error {
	note := landnote.Note{Branch: a.Name, Stage: landnote.Unchanged, Ignored: a.note.Ignored}
	if commit != "" {
		note.Stage = landnote.Landed
		note.Commit = commit
		note.Files, note.FilesChanged = a.note.Files, a.note.FilesChanged
	}
	ops := append([]*boardpb.TxnOp{a.id.review(boardpb.ReviewStep_REVIEW_STEP_END, note)}, moveTip...)
	err := a.retryOnBoard(ctx, func() error {
		err := accepted(a.Lease.CompleteAfter(ctx, ops, a.done, a.cites))
		unanswered := err != nil && !isFinal(err) && !errors.Is(err, errTipMoved)
		a.inDoubt = a.inDoubt || unanswered
		return err
	})
	// A try that got no answer may have completed the item, in which case the later tries were refused.
	if err == nil || a.inDoubt && a.wasCompletedWith(ctx, commit) {
		if commit != "" {
			a.landed.Store(true)
		}
		return nil
	}
	if a.dropMissingCite(err) {
		return a.complete(ctx, commit, moveTip...)
	}
	if errors.Is(err, client.ErrTooLarge) {
		return client.Permanent(fmt.Errorf("the board refused the result: %w", err))
	}
	return err
}

// dropMissingCite removes the citation for which the board has refused the result. It returns false if err is another
// error.
func (a *attempt) dropMissingCite(err error) bool {
	if refused, is := errors.AsType[*client.Error](err); is {
		var i int
		if n, _ := fmt.Sscanf(refused.Result.GetField(), "cites/%d", &i); n == 1 && i < len(a.cites) {
			a.log("the result cited %s, which the board no longer has", a.cites[i])
			a.cites = slices.Delete(a.cites, i, i+1)
			return true
		}
	}
	return false
}

// wasCompletedWith tells whether the item was completed with this commit.
func (a *attempt) wasCompletedWith(ctx context.Context, commit string) bool {
	item, err := a.readItem(context.WithoutCancel(ctx), a.id.Key)
	return err == nil && a.id.completed(item.Lease) && a.id.noteIn(item.Review).Commit == commit
}
