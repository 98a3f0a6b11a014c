package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
	"raftboard/internal/units"
)

// stepWait is one run of step --wait-for or --sleep.
type stepWait struct {
	*app
	lists []string       // of --wait-for
	sleep *time.Duration // nil without --sleep
	opts  client.WaitOptions

	name     string
	held     lease.Handle // the job's lease
	openGate func()       // lets the job's steps and posts start again; it is called only if the job may go on
}

func (w *stepWait) declare(c *cobra.Command) {
	c.Flags().StringArrayVar(&w.lists, "wait-for", nil, "wait until the items with these `keys` or patterns have ended, and print their results")
	c.Flags().BoolVar(&w.opts.Partial, "partial", false, "with --wait-for, go on without the items that are parked, cancelled, invalidated, missing or late")
	c.Flags().BoolVar(&w.opts.Any, "any", false, "with --wait-for, end the wait at the first result, and print only that")
	c.Flags().Func("sleep", "wait for this `duration`, such as 90s or 7d; a plain number means seconds", func(text string) error {
		if _, err := strconv.ParseFloat(text, 64); err == nil {
			text += "s"
		}
		d, err := units.ParseDuration(text)
		w.sleep = &d
		return err
	})
}

func (w *stepWait) isWanted() bool {
	return w.lists != nil || w.sleep != nil || w.opts.Partial || w.opts.Any
}

func (w *stepWait) run(ctx context.Context, c *cobra.Command, args []string) error {
	var noJob error
	w.name = cli.First(args)
	w.held, noJob = lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
	if inBatch() {
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: steps.WaitInBatch(w.name).Error()}
	} else if noJob != nil {
		return exitcode.Usagef(w.console.Hint("to wait outside a job: {results PATTERN --wait forever}"), "step works only inside a command of work or run")
	}
	mistake := w.readFlags(c, args)
	if err := w.dialForJob(); err != nil {
		return &waitError{error: err, verdict: job.Fail}
	}
	loop := w.held.Attach(w.remote.Conn, w.g.Board)
	// A mistake in the flags counts as a failed wait. It is handled only now, because failOnBoard needs the connection.
	err := mistake
	if err == nil {
		err = w.wait(w.explainingDelays(ctx, w.name), loop, args[1:])
	}
	if err == nil {
		return nil
	}
	ending := w.judge(err)
	// The worker must hear that the wait has failed. If it cannot read a file from this process, but does poll the item,
	// then end the attempt on the board.
	if !ending.onBoard && workerReadsBoard() && !workerReadsNotes() {
		ending.onBoard = w.failOnBoard(ctx, loop, ending)
	}
	return ending
}

func (w *stepWait) readFlags(c *cobra.Command, args []string) error {
	hasTimeout := w.g.Typed("timeout")
	hasMore := len(args) > 1 || w.opts.Partial || hasTimeout
	switch {
	case w.lists == nil && w.opts.Any:
		return exitcode.Usagef("add --wait-for KEYS, or leave out --any", "--any goes with --wait-for only")
	case w.lists == nil && w.sleep == nil:
		return exitcode.Usagef("add --wait-for KEYS, or leave out --partial", "--partial goes with --wait-for only")
	case c.ArgsLenAtDash() >= 0:
		return exitcode.Usagef("run the command in a step of its own, after the wait", "a step that waits takes no command")
	case w.name == "":
		return exitcode.Usagef("write it as: step NAME --wait-for KEYS, or step NAME --sleep 1h", "a wait needs a name")
	case w.sleep != nil && w.lists != nil:
		return exitcode.Usagef("to limit a wait, give --timeout instead of --sleep", "--wait-for and --sleep exclude each other")
	case w.sleep != nil && hasMore:
		return exitcode.Usagef("write it as: step NAME --sleep 1h", "--sleep takes no keys, no --partial and no --timeout")
	case slices.ContainsFunc(w.lists, func(list string) bool { return strings.HasPrefix(list, "--") }):
		return exitcode.Usagef(`put a variable in quotes, as in --wait-for "$keys"`, "--wait-for is followed by another flag instead of its keys")
	case hasTimeout: // a typed --timeout limits the wait, so each call to the board keeps its usual timeout
		w.opts.Timeout = cmp.Or(w.g.Timeout, -1) // --timeout 0 becomes -1, because 0 would mean no limit in the options
		// Reset the global flag to the value that it would have if it had not been typed.
		flag := c.Flag("timeout")
		return flag.Value.Set(cmp.Or(cli.Getenv(cli.VariableOf(flag)), flag.DefValue))
	}
	return nil
}

func (w *stepWait) wait(ctx context.Context, loop *client.Loop, moreKeys []string) error {
	if job.InStep() {
		return steps.WaitInStep(w.name, cli.Getenv(steps.StepVariable))
	}
	// Read the keys first, because closeGate would hold back a "raftboard post" that writes them to our standard input.
	keys, err := w.readKeys(moreKeys)
	if err != nil {
		return err
	}
	if err := w.closeGate(ctx); err != nil {
		return err
	}
	if err := w.checkJob(ctx); err != nil {
		return err
	}
	ctx = steps.WithAttempt(ctx, w.attemptOfStep(w.held))
	got := &client.Waited{}
	if w.sleep != nil {
		err = loop.Sleep(ctx, w.held.Ref(), w.name, *w.sleep)
	} else {
		got, err = loop.WaitFor(ctx, w.held.Ref(), w.name, keys, w.opts)
	}
	if err != nil {
		return err
	}
	w.openGate() // do this before printing, because a step that is held back may be the reader of the output
	if w.sleep == nil && len(keys) == 0 {
		w.console.WarnOfLoss("note: the wait %s has no items, so the job goes on", w.name)
	}
	return w.print(got)
}

func (w *stepWait) readKeys(more []string) (keys []string, _ error) {
	const byteOrderMark = '\ufeff' // "$(cat FILE)" passes on the mark that a file may begin with
	for _, list := range slices.Concat(w.lists, more) {
		if list == userfile.Standard {
			text, err := w.console.In.Text(list)
			if err != nil {
				return nil, steps.Final(err)
			}
			list = string(text)
		}
		keys = append(keys, strings.FieldsFunc(list, func(c rune) bool { return c == ',' || c == byteOrderMark || unicode.IsSpace(c) })...)
	}
	if len(keys) > 1 && keys[0] == "posted" {
		return nil, exitcode.Usagef("give post the flag -o name, so that it prints only the keys", "--wait-for got the message of post instead of keys")
	}
	return cli.AsPatterns(keys), nil
}

// closeGate lets the job's running steps and posts finish, and holds back new ones, because this wait may end the job.
func (w *stepWait) closeGate(ctx context.Context) (err error) {
	// The gate consists of files in the job's directory. If the worker does not share that, there is no gate, and openGate
	// does nothing.
	w.openGate = func() {}
	if !workerReadsNotes() {
		w.console.Warn("warning: this wait does not let running steps and posts finish, because it cannot write beside $RAFTBOARD_IN")
		return nil
	}
	defer time.AfterFunc(steps.Grace, func() { w.console.Warn("%s", steps.WaitHeldUp(w.name)) }).Stop()
	w.openGate, err = job.OwnStepDir().CloseGate(ctx, w.held.Ref(), w.name, w.sleep != nil)
	return err
}

// checkJob refuses a wait that would lose the job's files or changes, or would miss an item whose post has failed.
func (w *stepWait) checkJob(ctx context.Context) error {
	if failure, found := job.OwnStepDir().FailedPost(); found && w.sleep == nil {
		err := fmt.Errorf("the wait %q might miss an item, because a post of this job has failed: %s", w.name, failure)
		if _, isLasting := job.OwnStepDir().RefusedChild(); isLasting {
			return steps.Final(err)
		}
		return err
	}
	const named = 3 // the most changed files that the error names
	if files := job.ListOutputs(cli.Getenv("RAFTBOARD_OUT"), transfer.HiddenOutput()); len(files) > 0 {
		return fmt.Errorf("RAFTBOARD_OUT has %s, so %w", board.SomeOf([]string{files[0].Name}, uint64(len(files))), steps.WaitAfterFiles(w.name))
	}
	changed, err := treeChanges(ctx)
	if len(changed) > 0 {
		return fmt.Errorf("the job has changed %s, so %w", board.SomeOf(changed[:min(len(changed), named)], uint64(len(changed))), steps.WaitAfterChanges(w.name))
	}
	return err
}

func (w *stepWait) print(got *client.Waited) error {
	if !w.console.Out.Machine() {
		w.console.Out.Form = render.FormLines
	}
	for _, row := range got.Items {
		line := render.From(jsonform.AwaitedRow(row))
		if len(row.Result) == 0 { // print "result": null, as "raftboard needs" does
			line = append(line, render.Obj("result", jsonform.Raw(nil))...)
		}
		if err := w.console.Out.Stream(line, row.Key, nil, nil); platform.IsErrno(err, syscall.EPIPE) { // the reader has had enough
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// judge decides what a failed wait means for the item. It reduces a refusal to its text, because under -o json a
// refusal would go to standard output, where the job expects results.
func (w *stepWait) judge(cause error) *waitError {
	if errors.Is(cause, client.ErrSuspended) {
		if !workerReadsNotes() { // a worker says it itself
			w.console.WarnOfLoss("%v", cause)
		}
		return &waitError{error: &exitcode.Silent{Status: exitcode.State}, verdict: job.Suspend, onBoard: true}
	}
	words := &exitcode.Error{Status: exitcode.From(cli.Refused(cause)), Msg: w.g.Mask(w.console.ErrorText(cause))}
	if own, is := errors.AsType[*exitcode.Error](cause); is {
		words = own
	}
	verdict := job.Fail
	switch {
	case errors.Is(cause, client.ErrWaitFailed):
		verdict, words.Status = job.Park, exitcode.State
	case errors.Is(cause, steps.ErrFinal), words.Status == exitcode.Usage:
		verdict = job.Park
	case errors.Is(cause, client.ErrStopWork):
		verdict = job.StopWorker
	}
	return &waitError{error: words, verdict: verdict, failedWait: steps.FailedWait(cause)}
}

// failOnBoard fails or parks the item, for a worker that only watches the board. It tells whether the attempt has
// ended.
func (w *stepWait) failOnBoard(ctx context.Context, loop *client.Loop, ending *waitError) bool {
	const longestReason = 1000
	reason := endedAtWait + reasonFor(ending)
	op := &boardpb.Fail{Key: w.held.Key, Generation: w.held.Generation, Park: ending.verdict == job.Park, FailedWait: ending.failedWait,
		Reason: strings.ToValidUTF8(reason[:min(len(reason), longestReason)], "")}
	for {
		_, err := loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
		if !errors.Is(err, client.ErrUnavailable) || concurrent.Sleep(ctx, time.Second) != nil {
			return err == nil || errors.Is(err, client.ErrStaleLease) || errors.Is(err, client.ErrNoLease)
		}
	}
}
