package work

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/worker/kept"
	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/gateway/lease"
	"raftboard/internal/lazyregexp"
	wirepb "raftboard/transport/pb"
)

func (a *app) stepCommand() *cobra.Command {
	var c *cobra.Command
	var emits bool
	wait := &stepWait{app: a}
	c = cli.Leaf(cli.Verb{Use: "step NAME -- CMD [ARG...] | step NAME --wait-for KEY…|--sleep DURATION",
		Short: "Run a part of a job only once, or let the job wait without holding a slot",
		Long: `Use it inside a command of work or run. If CMD succeeds, the board stores what it has printed.
A later attempt at the item prints that again, on any machine, and does not run CMD. A step holds
no files, so one that changes $RAFTBOARD_OUT or the tree of work --git runs in every attempt.
Report its cost from inside CMD with progress --add, so that the two are stored together.

If CMD fails, step stores nothing and exits with its status. Output that is too large, or is not text,
parks the item, and stays on this machine. If a higher limit lets it in, a retry stores it without
running CMD again.

Give each step its own name. Steps of one name that run side by side are not stored. A later one
parks the item, because it would print the first one's output.
A skipped step reads its standard input to the end if CMD did, and otherwise leaves it alone.
If the job fails, its steps in the background have a minute to finish.

--wait-for prints a line of JSON for each item, with "key", "status", "input", "result" and "by". It
takes keys and patterns, separated by commas or white space, or - for standard input. If the items have
not ended, or the time of --sleep is not over, the worker ends the job and frees its slot. Later any
worker runs the job from the top, which uses no attempt, and the step returns. So put costly work into
steps, and write output files after the last wait. A batch and the CMD of a step cannot wait.

Beside --wait-for, --timeout limits the wait, as in --timeout 2d. If an item is parked, cancelled,
missing or late, the job is ended and its item is parked, even without set -e. With --partial the job
goes on instead, and the line of that item has another status than "done".`,
		Example: `raftboard run --claim claims/report -- raftboard step fetch -- echo fetched
raftboard post claims/nap 1
raftboard work claims/nap --until-empty -- raftboard step rest --sleep 1s`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			if wait.isWanted() && emits {
				return exitcode.Usagef("leave out --emit", "--emit sends the output of a command, and a wait has none")
			} else if wait.isWanted() {
				return wait.run(ctx, c, args)
			}
			if c.ArgsLenAtDash() != 1 || len(args) < 2 {
				return exitcode.Usagef("write it as: step NAME -- CMD", "step needs a name, and a command after --")
			}
			held, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
			if err != nil {
				return exitcode.Usagef(a.console.Hint("{run --claim KEY -- CMD}; in a batch, set RAFTBOARD_LEASE to the lease of one item"),
					"step works only inside a command of work or run")
			}
			if err := a.dialForJob(); err != nil {
				return err
			}
			return a.step(a.explainingDelays(ctx, args[0]), held.Attach(a.remote.Conn, a.g.Board), held, args[0], args[1:], emits)
		}})
	c.Flags().BoolVar(&emits, "emit", false, "also send what CMD prints, as it comes, to those who follow the item")
	wait.declare(c)
	return c
}

func (a *app) explainingDelays(ctx context.Context, step string) context.Context {
	return client.WithOnWait(ctx, func(refusal *boardpb.Result) {
		a.console.Warn("the step %s waits: %s", step, refusal.GetMessage())
		if refusal.GetCode() == boardpb.Code_CODE_LIMIT_BOARD_BYTES {
			a.console.Suggest("hint: it goes on by itself once there is room; {stats-room $board} shows how to make some", a.g.Board)
		}
	})
}

// dialForJob connects without waiting for a node to answer. The usual a.remote.Connect does wait, and so would fail the job
// during an outage.
func (a *app) dialForJob() error {
	if a.remote.Conn != nil {
		return nil
	}
	cfg, err := a.remote.ClientConfig()
	if err == nil {
		a.remote.Conn, err = client.Dial(cfg)
	}
	return err
}

// step runs argv as the step with this name, unless the board already has that step's output. Either way it prints the
// output. If emits is set, the output of a command that runs also goes to the item's readers.
func (a *app) step(ctx context.Context, loop *client.Loop, held lease.Handle, name string, argv []string, emits bool) (err error) {
	attempt := a.attemptOfStep(held)
	attempt.Command = commandOfStep(argv)
	if attempt.Ledger, err = ledgerOf(held); err != nil {
		return err
	}
	// Until leaveGate is called, a --wait-for or --sleep elsewhere in the job does not end the job.
	leaveGate, err := a.passGate(ctx)
	if err != nil {
		return err
	}
	var printed, output []byte // output is the JSON that is made of what the command has printed
	ran := false               // stays false if the board or this machine already has the step's output
	// If the command runs, the function below replaces these two with the real clean-ups.
	stopNotice := func() bool { return false }
	dropPending := func() {}
	ctx = steps.WithAttempt(ctx, attempt)
	value, err := loop.Step(ctx, held.Ref(), name, func(ctx context.Context) (_ []byte, err error) {
		before := filesOfJob()
		ran = true
		readers, allSent := io.Discard, func() bool { return true }
		if emits {
			readers, allSent = a.readersOfStep(ctx, loop, held)
		}
		printed, output, err = a.outputOfStep(ctx, name, argv, readers)
		readersHaveAll := allSent()
		if err == nil && !slices.Equal(before, filesOfJob()) {
			return nil, errChangedFiles
		}
		// A step is stored only after its pieces.
		if err == nil && !readersHaveAll {
			return nil, context.Cause(ctx)
		}
		// Save a copy of the output, which the worker stores if an outage makes it stop the job. An error here is ignored:
		// without the copy, the step is still stored unless an outage outlasts the lease.
		if err == nil {
			dropPending, _ = job.StepDirOf(cli.Getenv("RAFTBOARD_IN")).KeepPending(held.Ref(), &boardpb.StepValue{Name: name, Value: output})
		}
		stopNotice = time.AfterFunc(10*time.Second, func() {
			a.console.Suggest("the step $name waits to be stored, because the board is full or does not answer: {why $key}", name, held.Key)
		}).Stop
		return output, err
	})
	leaveGate()
	// Only a step that was stopped still needs its saved copy.
	if wasStopped := err != nil && ctx.Err() != nil; !wasStopped {
		dropPending()
	}
	stopNotice()
	if errors.Is(err, errChangedFiles) {
		a.console.Warn("the step %s %v", name, err)
		value, err = output, nil
	}
	isUnfit := errors.Is(err, client.ErrTooLarge) || errors.Is(err, errUnfitOutput) || errors.Is(err, job.ErrCutShort)
	if ran && isUnfit {
		park := &boardpb.Fail{Key: held.Key, Generation: held.Generation, Park: true}
		_, park.KeepsOutput = errors.AsType[*kept.Error](err)
		if madeNoValue := printed != nil && output == nil; madeNoValue {
			err = keepUnfitStep(loop.Board(), held.Key, name, printed, err)
		}
		park.Reason = a.g.Mask(err.Error())
		defer job.OwnStepDir().CloseGateToPark(ctx)()
		_, notParked := loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: park}})
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: errors.Join(err, notParked).Error()}
	} else if errors.Is(err, steps.ErrRepeated) {
		return &exitcode.Error{Status: exitcode.Unacceptable, Msg: err.Error()}
	} else if err != nil {
		return cli.Refused(err)
	}
	if !ran {
		countFileOf(held.Ref()).NoteSkippedStep()
		// If the command read all of its standard input when it ran, skipping it must use up the input too.
		if bytes.HasSuffix(value, []byte(usedInputMark)) {
			if err := a.discardInput(ctx, name); err != nil {
				return err
			}
		}
	}
	// A JSON string is printed without its quotes. A program may have stored other JSON. Unmarshal then leaves text alone, so
	// that JSON is printed as it is.
	text := string(value) + "\n"
	_ = json.Unmarshal(value, &text)
	_, err = fmt.Fprint(a.console.Stdout, text)
	return err
}

var (
	errUnfitOutput  = errors.New("write it to a file of the result instead, and then retry the item")
	errChangedFiles = fmt.Errorf("%w, because the job's files changed while it ran", steps.ErrNotStored)
)

var inCache = lazyregexp.New(`(^|/)(__pycache__|\.\w*cache)/`) // constant: matches files in caches, which tools fill again by themselves

// filesOfJob lists the files that become a part of the job's result. A step that changes them is not stored, because an
// attempt that skipped the step would lack those changes.
func filesOfJob() []job.File {
	files := append(job.ListFiles(cli.Getenv("RAFTBOARD_OUT")), job.ListFiles(cli.Getenv("RAFTBOARD_WORK_TREE"))...)
	return slices.DeleteFunc(files, func(f job.File) bool { return inCache.MatchString(f.Name) })
}

// outputOfStep runs a step's command, and returns its output as the JSON to store. printed is that output as it came, if the command
// has succeeded, and readers get it meanwhile. It leaves stopping the command to the worker, which signals all processes of its job.
func (a *app) outputOfStep(ctx context.Context, name string, argv []string, readers io.Writer) (printed, value []byte, _ error) {
	if _, err := program.Find(argv...); err != nil {
		return nil, nil, &exitcode.Error{Status: exitcode.Other, Msg: err.Error(), Hint: a.g.Mask(program.Advise(argv, err))}
	}
	starter := program.NewStarter()
	defer starter.Close()
	var out stepOutput
	hadInput := a.hasInputLeft()
	cmd := program.Command(argv...)
	cmd.Env = append(cmd.Environ(), steps.TryIn(ctx).Environ()...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.console.Stdin, io.MultiWriter(&out, readers), a.console.Stderr
	cmd.WaitDelay = 2 * time.Second
	err := job.AsExitError(starter.Run(context.WithoutCancel(ctx), cmd))
	exit, failed := errors.AsType[*job.ExitError](err)
	switch {
	case len(out) > job.LongestOutput:
		return nil, nil, fmt.Errorf("the output of the step %q is too large, at over %d MiB; %w", name, job.LongestOutput>>20, errUnfitOutput)
	case failed:
		_, _ = a.console.Stdout.Write(out) // the output may say why the command failed
		return nil, nil, &exitcode.Silent{Status: exit.Status}
	// Either the step was stopped, in which case even a command that exits with 0 may be half done, or the command could not
	// be run.
	case ctx.Err() != nil, err != nil && !errors.Is(err, exec.ErrWaitDelay):
		return nil, nil, cmp.Or(ctx.Err(), err)
	case err != nil:
		return nil, nil, fmt.Errorf("the step %q is not stored: %w", name, job.ErrCutShort)
	case len(out) > state.MaxValueBytes:
		return out, nil, fmt.Errorf("the output of the step %q is too large, at over 1 MiB; %w", name, errUnfitOutput)
	case !utf8.Valid(out) || bytes.IndexByte(out, 0) >= 0:
		return out, nil, fmt.Errorf("the output of the step %q is not UTF-8 text; %w", name, errUnfitOutput)
	}
	value = jsonform.AppendString(nil, string(out))
	if hadInput && !a.hasInputLeft() {
		value = append(value, usedInputMark...)
	}
	return out, value, nil
}

// stepOutput collects a step's output. Once that is too large to be kept, Write fails, which closes the pipe.
type stepOutput []byte

func (o *stepOutput) Write(p []byte) (int, error) {
	*o = append(*o, p...)
	if len(*o) > job.LongestOutput {
		return 0, errUnfitOutput
	}
	return len(p), nil
}

func (a *app) stepsCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "steps KEY", Short: "List the stored steps from which an item's next attempt resumes",
		Long: `-o json adds their results. An item that is done has no steps. To run them again, give retry --forget-steps.`,
		Example: `raftboard post claims/half 1
raftboard run --claim claims/half -- sh -c 'raftboard step plan -- echo a; false' || true
raftboard steps claims/half`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			all := &wirepb.StepsAnswer{}
			q := &wirepb.StepsQuery{Key: args[0], WithoutValues: !a.console.Out.Machine()}
			for more := true; more; more = q.After != "" {
				page, _, err := b.Steps(ctx, q, a.remote.Reading())
				if err != nil {
					return cli.Refused(err)
				}
				all.Steps = append(all.Steps, page.Steps...)
				q.After = page.Next
			}
			view := render.View{Object: render.From(jsonform.Steps(q.Key, all)), Table: &render.Table{Columns: render.Cols("STEP", "SIZE", "WORKER", "GEN", "STORED")}}
			rows := asOneRow(all.Steps, "__langgraph__/", "(checkpoints of LangGraph)")
			rows = asOneRow(rows, steps.KeptPrefix, "(notes of kept output)")
			for _, row := range asOneRow(rows, steps.PostStepPrefix, "(keys of posted items)") {
				view.Table.Row(row.Step.Name, render.Bytes(row.Bytes), row.Step.Author, cli.Num(row.Step.Generation), render.Time(row.Step.WallMs))
			}
			for _, row := range all.Steps {
				view.Names = append(view.Names, row.Step.Name)
			}
			if len(all.Steps) == 0 && !a.console.Out.Machine() {
				a.console.Warn("%s has no stored steps; an item loses them when it is done or its input changes", q.Key)
				return nil
			}
			return a.console.Out.Print(view)
		}})
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// asOneRow replaces the steps whose names have a prefix with one row that sums them up. Their names are only hashes. The row
// has their total size, and the other details of the newest.
func asOneRow(rows []*wirepb.StepRow, prefix, label string) (shown []*wirepb.StepRow) {
	sum := &wirepb.StepRow{}
	for _, row := range rows {
		s := row.Step
		if !strings.HasPrefix(s.Name, prefix) {
			shown = append(shown, row)
			continue
		}
		sum.Bytes += row.Bytes
		if s.WallMs >= sum.Step.GetWallMs() {
			sum.Step = &boardpb.JobStep{Name: label, Author: s.Author, Generation: s.Generation, WallMs: s.WallMs}
		}
	}
	if sum.Step != nil {
		shown = append(shown, sum)
	}
	return shown
}
