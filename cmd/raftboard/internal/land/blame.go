package land

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/fsm/landnote"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// This file decides whether a failed check, push or commit is the item's fault. As a rule, it repeats the operation
// without the item's work: if that succeeds, the work is the cause. The blame functions turn an error of the first
// group below into one of the second.

// The cause of these failures is not known yet.
type (
	checkFailed struct{ error }
	pushFailed  struct {
		error
		commit, kind string // kind is that of the ref, such as landingRefs
	}
	conflict struct {
		error
		base  string
		files []string
	}
)

// These say what becomes of the work.
type (
	mendable    struct{ error } // the next attempt runs the command again, on top of the work
	landsLater  struct{ error } // a later attempt only lands it
	uncommitted struct{ error } // a later attempt commits and lands it
)

func (m mendable) Unwrap() error    { return m.error }
func (u uncommitted) Unwrap() error { return u.error }

func is[E error](err error) bool {
	_, found := errors.AsType[E](err)
	return found
}

// askAfter is how often an item is postponed because the check fails even without its work, before a person is asked.
const askAfter = 3

// blameCheck runs the check again without the item's work. If it passes then, the attempt fails. Otherwise the branch itself is broken.
// The item is then postponed rather than held, because the worker's next item may be the one that mends the branch.
func (a *attempt) blameCheck(ctx context.Context, failed candidate) error {
	err := a.tree.clean(ctx, failed.base)
	if err == nil {
		err = a.check(ctx, short(failed.base)+" without this work")
	}
	if err == nil {
		a.log("the check passes without this work, so the attempt fails")
		return mendable{withIgnored(failed.failure, a.note.Ignored)}
	}
	bare, failsToo := errors.AsType[checkFailed](err)
	if !failsToo {
		return err
	}
	advice := "mend that with a push or an item"
	if cannotRun(bare.error) {
		advice = "correct --check or --setup and start the worker again, or add the missing program"
	}
	problem := fmt.Errorf("the check fails on the tip %s of %s too, so %s: %w", short(failed.base), a.Name, advice, err)
	a.reportStage(ctx, landnote.HeldUp, problem)
	if from := a.note.From; from != nil && from.Postponed >= askAfter {
		a.askForHelp(ctx, failed.base)
	}
	return landsLater{problem}
}

// withIgnored adds to a check's failure the new files that Git ignores, because the check ran without them. It shortens the check's
// output, so that both fit into the reason that the board stores.
func withIgnored(failure error, ignored []string) error {
	if len(ignored) == 0 {
		return failure
	}
	const start = 44 // a text that is too long keeps this many bytes of its start, and loses the bytes after them
	const room = 470 // the most bytes for the text and the remark together
	text, remark := failure.Error(), "; it ran without these new files, which Git ignores: "+cut(someOf(ignored), 80)
	if excess := len(text) + len(remark) - room; excess > 0 {
		text = strings.ToValidUTF8(text[:start]+"…"+text[start+excess:], "")
	}
	return errors.New(text + remark)
}

// askForHelp asks a person to solve the problem in the attempt's note. Problems with the same id lead to only one question.
func (a *attempt) askForHelp(ctx context.Context, id string) {
	a.warn(ctx, a.ask(ctx, id, a.id.Key+" cannot land, because "+a.note.Problem))
}

// freeRaces is how often an item may conflict with others before that uses its attempts.
const freeRaces = 2

// blameConflict decides whether a conflict uses one of the item's attempts. It uses none if another item changed the
// same files and merely landed first, up to freeRaces times.
func (a *attempt) blameConflict(ctx context.Context, met conflict) error {
	once, err := a.runsOnlyOnce(ctx)
	if err != nil {
		return err
	}
	// winner is the newest commit of another item that has changed these files since the work began, or "".
	winner, err := a.clone.run(ctx, slices.Concat([]string{"--literal-pathspecs", "rev-list", "-1", "--full-history", "--grep=^" + itemTrailer + ": ",
		a.tree.Commit + "^.." + met.base, "--"}, met.files[:min(len(met.files), maxFiles)], a.note.Files)...)
	if err != nil {
		return err
	}
	a.takesTurn = true
	if once || winner == "" || a.lostRaces >= freeRaces {
		return mendable{met.error}
	}
	a.lostRaces++
	return mendable{client.RetryAfter(time.Millisecond, fmt.Errorf("%w; another item was faster, so this uses no attempt", met.error))}
}

// runsOnlyOnce tells whether the worker or the namespace allows one attempt. Such a command may not be safe to repeat.
func (a *attempt) runsOnlyOnce(ctx context.Context) (bool, error) {
	board, _, err := a.Board.Describe(ctx, client.ReadOptions{})
	for _, space := range board.GetHead().GetSettings().GetNamespaces() {
		if p, why := state.ParsePattern(space.Pattern); why == "" && p.Match(a.id.Key) && space.MaxAttempts == 1 {
			return true, nil
		}
	}
	return a.MaxAttempts == 1, err
}

// blamePush fails the attempt if a hook accepts an empty commit but not the work, which may hold a secret or a file
// that is too large. Waiting would never end such a refusal. It returns nil if the push works now.
func (a *attempt) blamePush(ctx context.Context, failed pushFailed) error {
	// try pushes a commit. Unless it is the work's own commit, it is only a trial, and try deletes its ref again.
	try := func(commit string) error {
		ref := a.refs() + a.id.refOf(failed.kind, commit)
		if err := a.push(ctx, commit, ref); err != nil || commit == failed.commit {
			return err
		}
		return a.clone.moveRefs(ctx, ":"+ref)
	}
	// tryEmpty pushes a commit that has the work's parent and changes nothing.
	tryEmpty := func(message string) error {
		commit, err := a.clone.commitTree(ctx, failed.commit+"^^{tree}", message, failed.commit+"^")
		if err != nil {
			return err
		}
		return try(commit)
	}
	q := a.clone.inquire(ctx)
	message := q.messageOf(failed.commit)
	if q.err != nil {
		return errors.Join(failed.error, q.err)
	}
	if err := tryEmpty(trialMessage); err != nil {
		return err
	}
	err := try(failed.commit)
	// The empty commit was accepted. So Git's exit status 1 or a timeout now means that the work's commit is refused.
	isRefused := statusOf(err) == 1 || errors.Is(err, client.ErrTimeLimit)
	if !isRefused {
		return err
	}
	// If the worker wrote the message, try that message without the work.
	var ofMessage error
	if !a.commandsMessage {
		ofMessage = tryEmpty(message)
	}
	// If the empty commit now fails too, the refusals came from an outage. Otherwise either the worker's message or the work is the
	// cause.
	switch {
	case tryEmpty(trialMessage) != nil:
		return err
	case statusOf(ofMessage) == 1:
		return uncommitted{messageRefused{ofMessage}}
	}
	return mendable{err}
}

// messageRefused is what a hook or the server has said of a commit's message.
type messageRefused struct{ error }

// keepUncommitted hands over finished work that has no commit which could land.
func (a *attempt) keepUncommitted(ctx context.Context, problem error) error {
	t, from := a.tree, a.note.From
	// again says that an earlier attempt has already handed this work over uncommitted.
	again := from != nil && from.FinishedFor != "" && from.Form == landnote.Uncommitted
	a.uncommitted = true
	if again { // reuse the ref of the earlier attempt
		t.InUse = false
		t.Commit, t.Ref = from.Commit, from.Ref
		t.Refused = t.Refused || from.Refused
	} else if t.Commit != "" { // reword the commit, because with its refused message it could not be pushed
		commit, err := a.clone.commitTree(ctx, t.Commit+"^{tree}", savedSubject+a.id.Key, append([]string{t.Commit + "^"}, t.Merged...)...)
		a.warn(ctx, err)
		if err == nil {
			t.Commit, t.Ref = commit, a.ownRef()
		}
	}
	if is[brokenHook](problem) {
		return a.waitForHook(ctx, problem)
	}
	if !is[messageRefused](problem) {
		return a.handOver(ctx, problem)
	}
	advice := hint.Local.Reword("start the workers with a template that is accepted, such as --commit-message 'chore: {key}: {title}'")
	held := fmt.Errorf("the worker's commit message is refused, so %s: %w", advice, problem)
	a.reportStage(ctx, landnote.HeldUp, held)
	postponed := a.handOver(ctx, held)
	// If the default message is refused and nothing has landed yet, every further item would end here too.
	defaultNeverPassed := a.CommitMessage == "" && !a.landed.Load()
	if !again && defaultNeverPassed && a.offered {
		return fmt.Errorf("%w: %w", client.ErrStopWork, exitcode.Usagef(advice+"; the work then lands without another run", "the commit message for %s is refused", a.id.Key))
	}
	a.askForHelp(ctx, "message "+a.CommitMessage)
	return postponed
}

// mayBeOutage tells whether an error comes from Git, the operating system or the board, and so may pass by itself.
func mayBeOutage(err error) bool {
	ofGit := is[*gitError](err) || errors.Is(err, errNoProgress)
	return ofGit || is[syscall.Errno](err) || is[*client.Error](err)
}

// retryThroughOutage runs an operation on finished work that has no commit yet. While Git fails without that work too, as on a
// full disk or with a locked signing key, it waits and tries again.
func (a *attempt) retryThroughOutage(ctx context.Context, operation func(context.Context) error) error {
	for n, unexplained := 0, 0; ; n++ {
		limited, cancel := a.limited(ctx) // for the hooks
		err := operation(limited)
		cancel()
		causeIsKnown := is[mendable](err) || is[uncommitted](err)
		if !mayBeOutage(err) || causeIsKnown || ctx.Err() != nil {
			return err
		}
		// Test whether Git and the board work without the item's work. If they do, the failure is unexplained.
		_, trouble := a.clone.trialCommit(ctx, a.tree.Start)
		if trouble == nil {
			_, trouble = a.newestHead(ctx)
		}
		if trouble == nil {
			unexplained++
			if unexplained == 3 {
				return err
			}
			a.wait(ctx, 0) // the shortest pause
		} else if !a.waitThrough(ctx, n, err) {
			return uncommitted{err}
		}
	}
}
