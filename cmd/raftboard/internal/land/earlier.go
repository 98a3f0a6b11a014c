package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// An attempt that does not land saves its work as a commit, and names that commit in its note on the board. This file
// lets the item's next attempt find the work and go on with it. Finished work only has to land. Otherwise the command
// runs again, on files that already have the earlier changes.

// earlierWork is the saved work that this attempt goes on with, or nil.
func (a *attempt) earlierWork(item *wirepb.ReviewAnswer) *landnote.Work {
	// The first note is the newest. A note from before a cancellation does not count.
	if len(item.GetReview().GetNotes()) == 0 || item.Review.Notes[0].Generation <= item.Review.CancelledAfter {
		return nil
	}
	last := attemptID{a.id.Key, item.Review.Notes[0].Generation}
	for _, p := range item.Lease.Previous {
		// The work is outdated if its attempt or a later one ended in a cancellation or a completion, or had an input that was replaced
		// since.
		outdated := p.InputRef != "" || p.EndedBy == boardpb.EndedBy_ENDED_BY_CANCELLED || p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
		if outdated && p.Generation >= last.Generation {
			return nil
		}
	}
	note := last.noteIn(item.Review)
	work := cmp.Or(note.Next, note.From) // what the last attempt has left, or else what it started from
	if work == nil || note.Branch != a.Name || !landnote.IsCommit(work.Commit) {
		return nil
	}
	if kind, id := parseAttemptRef(work.Ref); kind != workRefs || id.Key != a.id.Key {
		return nil
	}
	// The work counts as finished only if the task is unchanged and the board still has its result.
	if work.FinishedFor != a.taskHash()+work.Form || item.Review.Offer == nil {
		work.FinishedFor, work.Ignored = "", nil
	}
	if ending := last.ending(item.Lease); ending == boardpb.EndedBy_ENDED_BY_EXPIRED || ending == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED {
		work.Deaths++
	}
	return work
}

// taskHash changes with anything that the command is told to do.
func (a *attempt) taskHash() string {
	parts := []string{string(a.Input), a.Lease.Retried().GetNote()}
	for _, need := range a.Lease.Needs() {
		parts = append(parts, need.Key, need.ResultRef)
	}
	return shortHash(parts...)
}

// fetchEarlier brings the earlier work into this clone. It fetches the work's ref and not the commit, so that a forged
// note cannot name a commit which no worker has saved.
func (a *attempt) fetchEarlier(ctx context.Context) error {
	work := a.note.From
	if work == nil {
		return nil
	}
	if here, err := a.clone.commitOf(ctx, work.Ref); err != nil || here == work.Commit {
		return err
	}
	found, err := a.clone.remoteRefs(ctx, work.Ref)
	switch {
	case err != nil:
		return err
	case found[""] == work.Commit: // found is keyed by what follows work.Ref in a ref's name, so "" is that ref itself
		return a.clone.fetch(ctx, "+"+work.Ref+":"+work.Ref)
	case work.FinishedFor != "" && work.Unpushed:
		return unusableWork{errors.New("its finished work has not been pushed, so it waits for a worker in the clone that has it")}
	}
	a.log("%s does not have the earlier work %s, so this attempt starts from the tip", a.clone.remoteName(), work.Ref)
	a.note.From = nil
	return nil
}

// unusableWork says why this attempt cannot go on with the earlier work. A later one may be able to.
type unusableWork struct{ error }

// awaitEarlier postpones an item whose earlier work cannot be used now. After about ten minutes it gives up on that work, because
// otherwise no attempt might ever start.
func (a *attempt) awaitEarlier(ctx context.Context, problem error) error {
	const mostTries = 12
	work := a.note.From
	work.Unusable++
	delay := pause(work.Unusable, 2*time.Minute)
	once, readErr := a.runsOnlyOnce(ctx)
	if work.Unusable >= mostTries && readErr == nil {
		problem = fmt.Errorf("the next attempt starts without the work in %s: %w", work.Ref, problem)
		a.note.From = nil // this gives the work up
		delay = time.Second
	}
	a.reportStage(ctx, landnote.HeldUp, problem)
	// If the finished work was given up and the item allows only one attempt, the item fails: its command must not run a second time.
	if a.note.From == nil && once && work.FinishedFor != "" {
		return problem
	}
	return client.RetryAfter(delay, fmt.Errorf("%w: %w", ErrCannotStart, problem))
}

// takeOver prepares to land the work that an earlier attempt has finished. It reuses that attempt's commit and ref.
func (a *attempt) takeOver(ctx context.Context, work *landnote.Work, offer *boardpb.Offer) error {
	err := a.tree.checkOut(ctx)
	if err == nil && work.Commit != "" {
		err = a.tree.adoptMerged(ctx, work.Commit)
	}
	if err != nil {
		return a.postponeStart(ctx, err)
	}
	a.tree.Commit, a.tree.Ref = work.Commit, work.Ref
	return a.adoptOffer(ctx, work, offer)
}

func (a *attempt) adoptOffer(ctx context.Context, work *landnote.Work, offer *boardpb.Offer) error {
	a.log("the work of an earlier attempt only has to land, so the command does not run again")
	a.note.Ignored = fitIntoNote(work.Ignored)
	a.accept(offer, a.Worker)
	a.note.Stage = landnote.Working
	return a.resumeReview(ctx, work)
}

// commitEarlier prepares to land finished work that still has to pass the commit hooks. It does not run the command again.
func (a *attempt) commitEarlier(ctx context.Context, offer *boardpb.Offer) (err error) {
	// The work is normally committed on its old base, where it has no conflict. But if a hook has refused it, it goes on the tip of the
	// branch, because only the tip can have the fix for a hook that refuses everything.
	onTip := a.note.From.Refused
	if !onTip {
		a.tree.Start, err = a.clone.commitOf(ctx, a.note.From.Commit+"^")
	}
	var conflicts []string
	if err == nil {
		conflicts, err = a.prepare(ctx)
	}
	if err != nil {
		return a.postponeStart(ctx, err)
	}
	if onTip && len(conflicts) > 0 {
		return a.redoAfterConflict(ctx, conflicts)
	}
	if err = a.adoptOffer(ctx, a.note.From, offer); err != nil {
		return err
	}
	a.tree.InUse = true
	return a.commit(ctx)
}

// rules tells an agent how its work lands.
func (a *attempt) rules(conflicts []string) string {
	text := "Your working directory is a Git work tree of your own, which has the changes of the items that were done when you began. Change files only there. " +
		"After you complete the item and end your turn, the worker commits what you left, except files that Git ignores, and merges it. Do not push, stash or switch branches.\n"
	if a.Check != "" {
		text += "Your changes are merged only if this command passes: " + a.Mask(a.Check) + "\n"
	}
	if a.note.From != nil {
		text += "The files already have the work of an earlier attempt, which `git diff HEAD` shows. Go on from it, and mend what made it fail.\n" + a.ruleOfRefusal()
	}
	if len(a.tree.Merged) > 0 {
		text += "That work includes a merge, which the worker will record as one. Do not merge again.\n"
	}
	if len(conflicts) > 0 {
		text += fmt.Sprintf("That work conflicts with newer changes in these files. Keep the intent of both sides, and leave no conflict markers. "+
			"A binary or deleted file has none; the earlier version is in the commit %s.\n%s\n", short(a.note.From.Commit),
			modeltext.Fence(someOf(conflicts)))
	}
	return text
}
