package land

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/client/worker/kept"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/fsm/landnote"
)

// This file deals with a commit hook that rejects every commit. That is no fault of the item, so its command does not run
// again. But no hook has passed the work either, so it stays in this clone until one does.

// brokenHook is the error of a hook that also rejects a commit without the item's work.
type brokenHook struct{ error }

// blameCommit decides what becomes of work that could not be committed. It returns a mendable error if the work is at fault, so that
// another attempt may mend it. It returns an uncommitted error if the finished work must be kept, as when a hook is at fault.
func (a *attempt) blameCommit(ctx context.Context, d draft, failure error) error {
	t := a.tree
	if t.Refused {
		a.warn(ctx, t.writeRecord()) // if this worker dies now, a sweep must not push the work
	}
	// The hooks are now tried without the work. refusal is set if they reject that too, and untried if they could not be run.
	var refusal, untried error
	switch timedOut := errors.Is(failure, client.ErrTimeLimit); {
	case is[uncommitted](failure):
		return failure
	// A message hook has refused, or has run out of time. Git writes messageFile only after the pre-commit hook has passed.
	case is[messageRefused](failure), timedOut && exists(t.own(messageFile)):
		refusal, untried = a.tryMessageHooks(ctx, d.base)
		if refusal != nil && !a.rejectsEveryMessage(ctx, d.base, refusal) {
			refusal = nil
		}
	case is[mendable](failure), timedOut:
		refusal, untried = a.tryCommitHook(ctx, d.base)
	}
	if refusal == nil && untried == nil {
		return mendable{failure}
	}
	t.Refused = true
	if len(d.messages) > 0 {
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

func (t *tree) stageTrialFile(ctx context.Context) error {
	path := filepath.Join(t.Dir, trialFile)
	_ = os.Remove(path) // a link of this name could lead out of the tree
	if err := os.WriteFile(path, []byte("This file is never committed.\n"), 0o666); err != nil {
		return err
	}
	return t.git.do(ctx, "add", "--force", trialFile)
}

// rejectsEveryMessage tells whether a message hook would refuse any message, so that a better one cannot help. In doubt, it returns
// false.
func (a *attempt) rejectsEveryMessage(ctx context.Context, base string, refusal error) (rejects bool) {
	if cannotRun(refusal) || errors.Is(refusal, client.ErrTimeLimit) {
		return true
	}
	a.warn(ctx, a.inScratchTree(ctx, base, a.Env, func(trial *attempt) error {
		q := a.clone.inquire(ctx)
		landedMessage := q.messageOf(base) // the branch has accepted this message before
		err := cmp.Or(q.err, trial.prepareForHook(ctx, base), trial.tree.stageTrialFile(ctx))
		for _, name := range a.clone.messageHooks() {
			if err == nil && !rejects {
				rejects, err = trial.failsWithoutReading(ctx, name, landedMessage)
			}
		}
		return err
	}))
	return rejects
}

// needsTemplate tells whether to ask the user for --commit-message after a hook has refused the worker's own message. A
// template cannot help if the hook cannot run, or if the work already waits for a hook that still rejects every
// message.
func (a *attempt) needsTemplate(ctx context.Context, base string, refusal error) bool {
	if from := a.note.From; from != nil && from.Refused {
		return !a.rejectsEveryMessage(ctx, base, refusal)
	}
	return !cannotRun(refusal)
}

// failsWithoutReading tells that a hook rejects a message, and says just the same when the message's file is missing.
// The rejection alone would prove nothing, because the hook's rules may be newer than any message that we know.
func (a *attempt) failsWithoutReading(ctx context.Context, hook, text string) (bool, error) {
	file, output := a.tree.own(messageFile), a.tree.own("raftboard-hook-output")
	a.Env = append(a.Env, "RAFTBOARD_HOOK_OUTPUT="+output) // the error would have only the end of the output
	if err := os.WriteFile(file, []byte(text+"\n"), 0o666); err != nil {
		return false, err
	}
	// The hook runs twice. The file is removed after the first run, so the second run does not have it.
	var answers [2]string
	for i := range answers {
		refusal := a.runHookWith(ctx, hook, file, `>"$RAFTBOARD_HOOK_OUTPUT" 2>&1`)
		said, err := os.ReadFile(output)
		if err = cmp.Or(err, os.RemoveAll(file)); err != nil || refusal == nil {
			return false, err
		}
		answers[i] = refusal.Error() + string(said)
	}
	return answers[0] == answers[1], nil
}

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
		if err := trial.tree.stageTrialFile(ctx); err != nil {
			return err
		}
		refusal = trial.runHook(ctx, "pre-commit", "")
		return nil
	})
	return refusal, err
}

// waitForHook postpones the item until the hook is fixed. Only this clone has the work, so the board gives the item to this machine
// first.
func (a *attempt) waitForHook(ctx context.Context, problem error) error {
	host := client.ThisProcess().Host
	held := fmt.Errorf("a Git hook on %s also rejects a commit without this work, so fix the hook or push a fix to %s: %w", host, a.Name, problem)
	a.reportStage(ctx, landnote.HeldUp, held)
	if from := a.note.From; from == nil || !from.Refused {
		a.askForHelp(ctx, "hook "+a.tree.Start)
	}
	return a.handOver(ctx, &kept.Error{Cause: held, Where: "the work is kept in " + a.clone.dir})
}

// redoAfterConflict is for work that has waited for a hook while the branch moved on. Its command has to run after all.
func (a *attempt) redoAfterConflict(ctx context.Context, files []string) error {
	once, err := a.runsOnlyOnce(ctx)
	if err != nil {
		return a.postponeStart(ctx, err)
	}
	a.note.From.FinishedFor = "" // the work no longer counts as finished
	a.note.From.TakesTurn = true // the next attempt first reserves the work's files
	a.note.Ref = a.note.From.Ref
	a.reportStage(ctx, landnote.Saved, nil)
	conflict := fmt.Errorf("the work conflicts with %s in %s", a.Name, someOf(files))
	if once {
		return conflict
	}
	return client.RetryAfter(time.Millisecond, fmt.Errorf("%w; it had to wait for a hook, so this uses no attempt", conflict))
}

// withoutRefusedSubject removes the subject that marks saved work as refused, and so leaves the command's own message.
func withoutRefusedSubject(text string) string {
	if strings.HasPrefix(text, refusedSubject) {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}
