package work

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/land"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/lazyregexp"
)

// maxParallelChecks bounds the load on the board, because each parallel check polls it several times a second.
const maxParallelChecks = 64

var placeholder = lazyregexp.New(`\{\w+\}`) // constant: matches a field such as {title} in --commit-message

func declareGitFlags(flags *pflag.FlagSet, git *land.Options) {
	flags.StringVar(&git.Name, "git", "", "run CMD in a work tree of its own, and merge its changes into this `branch` as the item completes")
	flags.StringVar(&git.Setup, "setup", "", "with --git, run this shell `command` in the work tree before CMD, and before each check")
	flags.StringVar(&git.Check, "check", "", "with --git, merge only if this shell `command` passes on the result")
	flags.IntVar(&git.ParallelChecks, "parallel-checks", 1, "with --check, check up to this many items at once across the workers, each on top of those ahead of it")
	flags.StringVar(&git.CommitMessage, "commit-message", "", "with --git, the `template` of a commit's message, with {title} and {key}; CMD's own messages go first (default: the title)")
}

func checkGitFlags(flags *pflag.FlagSet, git land.Options) error {
	for _, name := range []string{"git", "setup", "check", "parallel-checks", "commit-message"} {
		switch {
		case !flags.Changed(name):
		case flags.Lookup(name).Value.String() == "": // as from a variable that is not set
			return exitcode.Usagef("give it a value, or leave it out", "--%s is empty", name)
		case git.Name == "":
			return exitcode.Usagef("add --git BRANCH", "--%s goes with --git only", name)
		case flags.Changed("batch"):
			return exitcode.Usagef("leave out --batch", "with --git, each item has a work tree and a commit of its own")
		}
	}
	unknown := placeholder.FindString(strings.NewReplacer("{title}", "", "{key}", "").Replace(git.CommitMessage))
	switch {
	case unknown != "":
		return exitcode.Usagef("use {title} and {key}", "--commit-message has no value for %s", unknown)
	case git.ParallelChecks < 1 || git.ParallelChecks > maxParallelChecks:
		return exitcode.Usagef("--parallel-checks 4", "--parallel-checks %d is not between 1 and %d", git.ParallelChecks, maxParallelChecks)
	case git.ParallelChecks > 1 && git.Check == "":
		return exitcode.Usagef(hint.Local.Reword("add --check 'make test'"), "--parallel-checks goes with --check only")
	}
	return nil
}

// openBranch opens the branch of --git, with the options that "raftboard work" and "raftboard landing" share.
func (a *app) openBranch(ctx context.Context, b *client.Board, git land.Options) (_ *land.Branch, err error) {
	if git.Worker, err = a.remote.Me(ctx); err != nil {
		return nil, err
	}
	git.Board = b
	git.Mask = a.g.Mask
	git.ResumeHint = a.console.Hint("{landing-resume $branch}", git.Name)
	git.OwnEnv = a.remote.ConnectionEnv(ctx)
	git.RedoHint = func(key string) string { return a.console.Hint("{retry-done $key}", key) }
	git.WhyHint = func(key string) string { return a.console.Hint("{why $key}", key) }
	return land.Open(ctx, git)
}

// workOnBranch is the worker of --git.
func (w *workRun) workOnBranch(b *client.Board, opts client.WorkOptions, git land.Options) (err error) {
	// To land an item is to merge its changes into the branch, and items take turns at that. The wait for a turn is not the
	// item's fault, so the branch applies the time limit instead of the board.
	git.TimeLimit, opts.TimeLimit = opts.TimeLimit, 0
	git.Pattern, git.MaxAttempts = opts.Pattern, opts.MaxAttempts
	git.Guard = w.runner.Guard
	git.Say, git.Warn = w.display.say, w.display.sayLost
	git.Draining, git.Aborted = w.claiming.Done(), w.aborted.Done()
	if w.branch, err = w.openBranch(w.claiming, b, git); err != nil {
		return err
	}
	defer w.branch.Close()
	if err := w.branch.Start(w.claiming); err != nil {
		return cmp.Or(w.claiming.Err(), err)
	}
	watching, stopWatching := context.WithCancel(w.aborted)
	var watcher sync.WaitGroup
	watcher.Go(func() { w.branch.Watch(watching) })
	err = b.Work(w.claiming, opts, w.workOnItem)
	stopWatching()
	watcher.Wait()
	if refused, is := errors.AsType[*client.Error](err); is && errors.Is(err, client.ErrReset) { // the board was restored
		refused.Result.Hint, refused.Result.HintWording = "start the worker again, and it says how to resume landing", nil
	}
	if _, stuck := errors.AsType[*client.StuckError](err); err != nil && !stuck {
		return err
	}
	// behind says why the branch still lacks some done items, or is nil. It is an error only under --until-empty.
	behind := explainStop(w.branch.Finish(w.aborted))
	if !opts.UntilEmpty {
		return err
	}
	return cmp.Or(behind, err)
}

func explainStop(err error) error {
	if stop, is := errors.AsType[*land.StoppedError](err); is {
		return &exitcode.Error{Status: exitcode.State, Msg: "landing on " + stop.Branch + " has stopped, because " + stop.Cause, Hint: stop.NextStep}
	}
	return err
}

// landItem runs the command in a work tree, and completes the item unless it returns an error.
func (w *workRun) landItem(ctx context.Context, files jobFiles, argv []string, input []byte, env []string, log job.Log) error {
	files.kind = w.branch.KindOfOutput()
	// This context outlasts an outage, so the merge can go on. That is safe, because the board refuses it if the lease is
	// over. Only the command must stop with the lease, so the function Run below ties it to the lease again.
	ctx, stop := files.lease.FinishContext(ctx)
	defer stop()
	// The result is only sent when the work lands. So it is checked before, while the files and the commit can still be kept with it.
	settle := func(ctx context.Context, done client.Done, out string) (client.Done, error) {
		settled, err := files.settle(ctx, done, out)
		if err == nil && len(done.Draft) > 0 {
			if tooLarge := files.lease.CheckResult(ctx, settled); errors.Is(tooLarge, client.ErrTooLarge) { // after another error, the landing decides
				return done, tooLarge
			}
		}
		return settled, err
	}
	files.settleKept = func(ctx context.Context, kept client.Done, out string) (client.Done, error) {
		if kept.Draft == nil {
			return kept, nil
		}
		settled, err := settle(ctx, client.Done{Draft: kept.Draft}, out)
		if err != nil {
			return kept, err
		}
		memo, err := land.WithResult(kept.Result, settled.Result)
		return client.Done{Result: memo}, err
	}
	var commandErr, unfit error
	var draft []byte // with unfit
	err := w.branch.Attempt(ctx, land.Task{Lease: files.lease, Input: input, Env: env, Log: log,
		Run: func(ctx context.Context, place land.Place) (done client.Done, err error) {
			if err := context.Cause(files.lease.Context()); err != nil {
				return done, err
			}
			ctx, stop := withLease(ctx, files.lease)
			defer stop()
			done, commandErr = w.runIn(ctx, files, argv, input, place, log)
			if commandErr == nil {
				done, unfit = settle(ctx, done, files.out)
				draft, done.Draft = done.Draft, nil
			}
			return done, commandErr
		},
		Kept: files.storeKept,
		Files: func(ctx context.Context, offer *boardpb.Offer, memo []byte) ([]*boardpb.Attachment, error) {
			// Files is called for work that counts as a success, so forget the command's error. If the command has called
			// "raftboard complete", the board holds that result as an offer, whose files are uploaded already.
			commandErr = nil
			if offer != nil {
				files.checkAttached(offer.Attachments)
				return offer.Attachments, nil
			}
			if unfit != nil {
				return nil, files.keep(client.Done{Result: memo, Draft: draft}, unfit)
			}
			done, err := files.store(ctx, client.Done{Result: memo}, nil, false)
			return done.Attachments, err
		}})
	// Deal with the output files of a failed attempt. A lost lease may be one too, because the command may have failed its item itself.
	if commandFailed(commandErr) || errors.Is(err, client.ErrLost) {
		_, err = files.store(w.aborted, client.Done{}, err, commandFailed(commandErr))
	}
	return err
}
