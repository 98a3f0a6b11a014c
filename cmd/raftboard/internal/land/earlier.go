package land

import (
	"context"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/model/modeltext"
	"raftboard/internal/worker/landnote"
	wirepb "raftboard/transport/pb"
)

// earlierWork is the saved work that this attempt goes on with, or nil.
func (a *attempt) earlierWork(item *wirepb.ReviewAnswer) *landnote.Work {
	if len(item.GetReview().GetNotes()) == 0 {
		return nil
	}
	last := attemptID{a.id.Key, item.Review.Notes[0].Generation}
	for _, p := range item.Lease.Previous {
		outdated := p.InputRef != "" || p.EndedBy == boardpb.EndedBy_ENDED_BY_CANCELLED || p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
		if outdated && p.Generation >= last.Generation {
			return nil
		}
	}
	note := last.noteIn(item.Review)
	work := note.From
	if ending := last.ending(item.Lease); note.Next != nil && (ending == boardpb.EndedBy_ENDED_BY_FAILED || ending == boardpb.EndedBy_ENDED_BY_RELEASED) {
		work = note.Next
	}
	if work == nil || note.Branch != a.Name || !landnote.IsCommit(work.Commit) {
		return nil
	}
	if kind, id := parseAttemptRef(work.Ref); kind != workRefs || id.Key != a.id.Key {
		return nil
	}
	if work.FinishedFor != a.taskHash() || item.Review.Offer == nil {
		work.FinishedFor = ""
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

// fetchEarlier goes by the ref, so that a note cannot name a commit which no worker has saved.
func (a *attempt) fetchEarlier(ctx context.Context) error {
	work := a.note.From
	if work == nil || a.clone.commitOf(ctx, work.Ref) == work.Commit {
		return nil
	}
	found, err := a.clone.remoteRefs(ctx, work.Ref)
	switch {
	case err != nil:
		return err
	case found[""] == work.Commit:
		return a.clone.fetch(ctx, work.Ref+":"+work.Ref)
	}
	a.log("%s does not have the earlier work %s, so this attempt starts from the tip", a.clone.remoteName(), work.Ref)
	a.note.From = nil
	return nil
}

// rules tells an agent how its work lands.
func (a *attempt) rules(conflicts []string) string {
	text := "Your working directory is a Git work tree of your own, which has the changes of the items that were done when you began. Change files only there. " +
		"After you complete the item and end your turn, the worker commits what you left and merges it. Do not push, stash or switch branches.\n"
	if a.Check != "" {
		text += "Your changes are merged only if this command passes: " + a.Mask(a.Check) + "\n"
	}
	if a.note.From != nil {
		text += "The files already have the work of an earlier attempt, which `git diff HEAD` shows. Go on from it, and mend what made it fail.\n"
	}
	if len(conflicts) > 0 {
		text += fmt.Sprintf("That work conflicts with newer changes in these files. Keep the intent of both sides, and leave no conflict markers. "+
			"A binary or deleted file has none; the earlier version is in the commit %s.\n%s\n", short(a.note.From.Commit),
			modeltext.Fence(someOf(conflicts)))
	}
	return text
}
