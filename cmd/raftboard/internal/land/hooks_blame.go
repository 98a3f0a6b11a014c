package land

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/worker/kept"
	"raftboard/internal/worker/landnote"
)

// This file deals with a commit hook that rejects every commit. That is no fault of the item, so its command does not run
// again. But no hook has passed the work either, so it stays in this clone until one does.

// brokenHook is what a hook has said of a commit without the work.
type brokenHook struct{ error }

// blameCommit decides what becomes of work that could not be committed.
func (a *attempt) blameCommit(ctx context.Context, d draft, failure error) error {
	t := a.tree
	if t.Refused {
		a.warn(ctx, t.writeRecord()) // if this worker dies now, a sweep must not push the work
	}
	var refusal, untried error
	switch {
	case is[uncommitted](failure):
		return failure
	case is[messageRefused](failure):
		refusal, untried = a.tryMessageHooks(ctx, d.base)
		if !cannotRun(refusal) { // no message is known to be good, so only this shows that the hook rejects them all
			refusal = nil
		}
	case is[mendable](failure), errors.Is(failure, client.ErrTimeLimit):
		refusal, untried = a.tryCommitHook(ctx, d.base)
	}
	if refusal == nil && untried == nil {
		return mendable{failure}
	}
	if t.Refused = true; len(d.messages) > 0 {
		t.message = message(a.id, d.messages...)
	}
	if untried != nil {
		return uncommitted{untried}
	}
	return uncommitted{brokenHook{refusal}}
}

// cannotRun tells that a shell could not find or start a program.
func cannotRun(err error) bool {
	exit, is := errors.AsType[*job.ExitError](err)
	return is && (exit.Status == 126 || exit.Status == 127)
}

// trialFile is a harmless change, for a hook that fails whenever there is nothing to commit.
const trialFile = "raftboard-hook-test.txt"

// tryCommitHook returns the refusal of a pre-commit hook that takes neither an empty commit on base nor a harmless one.
func (a *attempt) tryCommitHook(ctx context.Context, base string) (refusal, err error) {
	if !a.clone.hasHook("pre-commit") {
		return nil, nil
	}
	err = a.inScratchTree(ctx, base, a.Env, func(trial *attempt) error {
		if err := trial.prepareForHook(ctx, base); err != nil {
			return err
		}
		if refusal = trial.runHook(ctx, "pre-commit", ""); refusal == nil {
			return nil
		}
		path := filepath.Join(trial.tree.Dir, trialFile)
		_ = os.Remove(path) // a link of this name could lead out of the tree
		if err := os.WriteFile(path, []byte("This file is never committed.\n"), 0o666); err != nil {
			return err
		}
		if err := trial.tree.git.do(ctx, "add", "--force", trialFile); err != nil {
			return err
		}
		refusal = trial.runHook(ctx, "pre-commit", "")
		return nil
	})
	return refusal, err
}

// waitForHook postpones the item, and has the board offer it to this machine first.
func (a *attempt) waitForHook(ctx context.Context, problem error) error {
	host := client.ThisProcess().Host
	held := fmt.Errorf("a Git hook on %s also rejects a commit without this work, so fix the hook or push a fix to %s: %w", host, a.Name, problem)
	a.tell(ctx, landnote.HeldUp, held)
	if from := a.note.From; from == nil || !from.Refused {
		a.askForHelp(ctx, "hook "+a.tree.Start)
	}
	return a.handOver(ctx, &kept.Error{Cause: held, Where: "the work is kept in " + a.clone.dir})
}

// redoAfterConflict is for work that has waited for a hook while the branch moved on. Its command has to run after all.
func (a *attempt) redoAfterConflict(ctx context.Context, files []string) error {
	once, err := a.runsOnlyOnce(ctx)
	if err != nil {
		return a.putOff(ctx, err)
	}
	a.note.From.FinishedFor, a.note.From.TakesTurn, a.note.Ref = "", true, a.note.From.Ref
	a.tell(ctx, landnote.Saved, nil)
	met := fmt.Errorf("the work conflicts with %s in %s", a.Name, someOf(files))
	if once {
		return met
	}
	return client.RetryAfter(time.Millisecond, fmt.Errorf("%w; it had to wait for a hook, so this uses no attempt", met))
}

// withoutRefusedSubject leaves the command's own message of work that was saved after a refusal.
func withoutRefusedSubject(text string) string {
	if strings.HasPrefix(text, refusedSubject) {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}
