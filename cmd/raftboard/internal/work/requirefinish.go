package work

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
)

// This file deals with commands that complete or fail their items themselves, as coding agents do under
// --require-finish.

const requireFinishUsage = "fail the attempt unless CMD completes the item itself, with bb_finish or raftboard complete"

// isAgentHost tells whether a command is a coding agent, which takes its standard input for a prompt.
func isAgentHost(path string) bool {
	name, _, _ := strings.Cut(strings.ToLower(filepath.Base(path)), ".") // npm installs claude.cmd on Windows
	return slices.Contains([]string{"claude", "codex", "gemini", "opencode"}, name)
}

// promptFor is what an agent reads instead of the bare item.
func promptFor(ctx context.Context, b *client.Board, held *client.Lease, input []byte, instruction string) []byte {
	return []byte(toolset.ItemPrompt(ctx, b, lease.Grant{Handle: handleOf(held), Input: input, Attempt: held.Attempt(),
		Result: &boardpb.Result{Retried: held.Retried(), Needs: held.Needs(), Previous: held.Previous(), InputNotes: held.InputNotes()}}, instruction))
}

func handleOf(held *client.Lease) lease.Handle {
	loop := held.Loop()
	return lease.Handle{Incarnation: loop.Board().Incarnation(), Loop: loop.ID(), Key: held.Key(), Generation: held.Generation()}
}

// commandContext returns a context that ends when a command must be stopped. As a rule, that is when leaseCtx ends,
// which it does with the lease. But a command that has ended its lease itself, as by completing its item, may run on until
// abortCtx ends or the time limit is over.
func commandContext(leaseCtx, abortCtx context.Context, held *client.Lease, timeLimit time.Duration) (context.Context, context.CancelFunc) {
	began := time.Now()
	ctx, stop := context.WithCancelCause(context.WithoutCancel(leaseCtx))
	unhook := context.AfterFunc(leaseCtx, func() {
		if cause := context.Cause(leaseCtx); !errors.Is(cause, client.ErrLost) || !mayRunOn(ctx, held) {
			stop(cause)
			return
		}
		var overdue <-chan time.Time
		if timeLimit > 0 {
			overdue = time.After(timeLimit - time.Since(began))
		}
		select {
		case <-overdue:
			stop(client.ErrTimeLimit)
		case <-abortCtx.Done():
			stop(context.Cause(abortCtx))
		case <-ctx.Done():
		}
	})
	// Also stop a command that runs on after "raftboard step --wait-for" or "--sleep" has ended its attempt.
	watcher := time.AfterFunc(firstLookAtBoard, func() { stopAfterWait(ctx, held, stop) })
	return ctx, func() { unhook(); watcher.Stop(); stop(nil) }
}

// mayRunOn tells whether a lease was lost because its command has ended it itself. That can only be so if the loss has no known
// cause. Only then is it worth a read of the item: any other loss must stop the command at once.
func mayRunOn(ctx context.Context, held *client.Lease) bool {
	e, isLost := held.Ended(), errors.Is(context.Cause(held.Context()), client.ErrLost)
	unexplained := e.Cause == boardpb.EndedBy_ENDED_BY_UNSPECIFIED && e.Refused == nil
	return isLost && unexplained && endedItself(ctx, held)
}

// withLease returns a context that ends with ctx or with the lease.
func withLease(ctx context.Context, held *client.Lease) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	unhook := context.AfterFunc(held.Context(), func() { stop(context.Cause(held.Context())) })
	return ctx, func() { unhook(); stop(nil) }
}

func endedItself(ctx context.Context, held *client.Lease) bool {
	_, ended := held.EndedElsewhere(ctx)
	return ended
}

// afterCompletion describes how a command has failed after it completed its item. In "agent && tests", for example, the
// agent completes the item and then the tests fail. It returns nil if the command did not fail.
func afterCompletion(ending error) error {
	if _, failed := errors.AsType[*job.ExitError](ending); failed || errors.Is(ending, client.ErrTimeLimit) {
		return fmt.Errorf("after the completion, %w", ending)
	}
	if _, stopped := errors.AsType[*job.StoppedError](ending); stopped {
		return errors.New("after the completion, the command did not run to its end")
	}
	return nil
}

// requireFinish ends "run --require-finish" after the command has exited. It fails the attempt unless the command has ended
// it itself. exit is nil if the command's status was 0.
func (a *app) requireFinish(ctx context.Context, f *runFlags, files jobFiles, exit *job.ExitError) error {
	held := files.lease
	ended, itself := held.EndedElsewhere(ctx)
	if !itself {
		var failure error = &job.UnfinishedError{}
		if exit != nil {
			failure = files.afterPermanent(ctx, exit)
		}
		if err := a.finish(f, held, failure); err != nil {
			return err
		}
		ended = client.Attempt{Outcome: client.AttemptFailed, Err: failure}
	}
	switch {
	case ended.Outcome == client.AttemptDone:
		a.console.Warn("the command completed %s", held.Key())
		if exit != nil {
			if !f.noLogs {
				_, _ = fmt.Fprintf(held.Stderr(), "\nraftboard: %v\n", stillToLog(ended, exit)) // it cannot fail
			}
			a.console.WarnOfLoss("%s stays done, but %v", held.Key(), afterCompletion(exit))
		}
		return nil
	case ended.Outcome == client.AttemptWaiting:
		return a.notDoneYet(held.Key())
	case exit != nil:
		return &exitcode.Silent{Status: exit.Status}
	}
	text := fmt.Sprintf("%s was not completed (%s)", held.Key(), ended.Outcome)
	if ended.Err != nil {
		text += ": " + cli.Plain(ended.Err.Error())
	}
	return &exitcode.Error{Status: exitcode.State, Msg: text, Hint: a.console.Hint("{why $key}", held.Key())}
}
