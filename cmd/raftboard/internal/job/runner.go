package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"syscall"
	"time"

	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/platform"
)

// ErrNotStarted marks a command that did not run at all, which is not the item's fault.
var ErrNotStarted = errors.New("the command did not start")

// ErrCutShort refuses an output to which a process of the command could still have added when it was stopped.
var ErrCutShort = errors.New("the output may be incomplete, because the command ended while a background process still had it open; " +
	"wait for that process, or redirect its output")

// flushTime is how long background processes may keep a command's output open after it has ended. A
// filter such as `exec > >(tee log)` needs a moment; a daemon would keep it open for ever.
const flushTime = 2 * time.Second

// shortCommand is how long execute reads a command's output itself, before it starts goroutines for that. Short commands then need none.
// In return, logging the output or stopping the command can be delayed by this long.
const shortCommand = 20 * time.Millisecond

// Runner runs one command for many items. It is safe for concurrent use.
type Runner struct {
	Argv  []string
	Dir   string // "": the worker's own
	Guard *Guard
	Hold  *Hold // nil if the command may run without one
	// Steps is the directory through which "step --wait-for" or "--sleep" asks to end the command. If it is "", they cannot.
	Steps StepDir

	RequireFinish bool   // the command completes its item itself, so its output is only logged
	Prompt        bool   // the input is text that is passed on as it is, and not an item's value
	Instruction   string // the user's words for that prompt

	KeepFailed bool              // the worker stores the outputs of a command that fails
	Hidden     attachfile.Hidden // what the worker does with hidden outputs

	// Ended, if set, hears how the command has ended, while its background processes still run.
	Ended func(ctx context.Context, ending error)
}

// Log says where the output of one command goes. Any field may be nil.
type Log struct {
	Show           func(lines []byte) // for the worker's user: whole lines that are safe to show, in a buffer that is used again
	Stdout, Stderr io.Writer          // for the board: the streams as they are
	Mask           Mask               // for the output in errors
	// IsPrivate says that no error may quote the output, because the board is not to have it. It is asked only after a failure.
	IsPrivate func() bool
}

// quote returns the end of each stream for an error.
func (l Log) quote(streams ...tail) []string {
	words := make([]string, len(streams))
	for i := range streams {
		words[i] = streams[i].words(l.Mask)
	}
	if cmp.Or(words...) != "" && l.IsPrivate != nil && l.IsPrivate() {
		clear(words)
	}
	return words
}

// stream is one output of a command that is no result.
type stream struct {
	lines lineWriter
	end   tail
	log   io.Writer
}

func newStream(show func([]byte), log io.Writer) *stream {
	return &stream{lines: lineWriter{show: show}, log: cmp.Or(log, io.Discard)}
}

func (s *stream) Write(p []byte) (int, error) {
	_, _ = s.log.Write(p) // a command must not fail because of its log
	_, _ = s.end.Write(p)
	return s.lines.Write(p)
}

// Run gives the command an item's value on its standard input, and returns its standard output, which is nil only beside an error.
// No process of the command's group survives the call. With RequireFinish, the error after exit status 0 is an
// *UnfinishedError.
func (r *Runner) Run(ctx context.Context, value []byte, env []string, log Log) ([]byte, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if !r.Prompt {
		value = inputOf(value)
	}
	// The standard output goes to stdout, which collects the result, or with RequireFinish to said, which only logs it.
	stdout := &output{data: []byte{}, overflow: stop, log: log.Stdout}
	said := newStream(log.Show, log.Stdout)
	stderr := newStream(log.Show, log.Stderr)
	var to io.Writer = stdout
	if r.RequireFinish {
		to = said
	}
	err := r.execute(ctx, value, env, to, stderr)
	said.lines.flush()
	stderr.lines.flush()
	if err != nil {
		_, _ = said.end.Write(stdout.data) // there is no result, so the error may quote the output
	}
	addLastWords(err, said.end, stderr.end, log)
	switch {
	case r.RequireFinish && err == nil: // prefer stdout: an agent says there why it gave up, and some only log to stderr
		return nil, &UnfinishedError{Output: cmp.Or(log.quote(said.end, stderr.end)...)}
	case stdout.tooLarge:
		return nil, ErrTooLong
	case err != nil:
		return nil, err
	}
	return stdout.data, nil
}

// RunBatch is Run for a command that reads JSON Lines, and prints a line for each of the keys. The answers that it has printed count, no
// matter how it ends, except those that come after it was told to stop. The error applies to the keys that got no answer, and is nil if there are none.
func (r *Runner) RunBatch(ctx context.Context, keys []string, lines []byte, env []string, log Log) (map[string]Answer, error) {
	stdout, stderr := newAnswers(keys, log), newStream(log.Show, log.Stderr)
	err := r.execute(ctx, lines, env, stdout, stderr)
	stdout.endLine()
	stderr.lines.flush()
	// The output may be about any of the items, and whoever may read the reason of one need not be allowed to read the others.
	if len(keys) == 1 {
		addLastWords(err, stdout.others.end, stderr.end, log)
	} else if exit, exited := errors.AsType[*ExitError](err); exited {
		exit.Output = "raftboard logs shows the output of its batch"
	}
	return stdout.collect(err)
}

// execute runs the command. It copies the output itself, because exec.Cmd either waits for every process that holds a
// pipe or, with WaitDelay, drops what it has not read yet.
func (r *Runner) execute(ctx context.Context, input []byte, env []string, stdout, stderr io.Writer) error {
	cmd := program.Command(r.Argv...)
	cmd.Env, cmd.Dir = env, r.Dir
	outPipe, err := pipeTo(stdout)
	if err != nil {
		return notStarted(err)
	}
	defer outPipe.Close()
	errPipe, err := pipeTo(stderr)
	if err != nil {
		return notStarted(err)
	}
	defer errPipe.Close()
	cmd.Stdout, cmd.Stderr = outPipe.W, errPipe.W
	var stdin io.WriteCloser // stays nil if the whole input could be put into a pipe in advance
	if filled := platform.FilledPipe(input); filled != nil {
		defer func() { _ = filled.Close() }()
		cmd.Stdin = filled
	} else if stdin, err = cmd.StdinPipe(); err != nil {
		return notStarted(err)
	}
	process, err := r.Guard.Start(cmd)
	if err != nil {
		return notStarted(err)
	}
	defer process.Forget()
	process.Hold = r.Hold
	group := process.group
	defer group.Kill()
	_, _ = outPipe.W.Close(), errPipe.W.Close()
	if stdin != nil {
		go func() { // A command need not read its input. Wait closes the pipe, which ends this write.
			_, _ = stdin.Write(input)
			_ = stdin.Close()
		}()
	}
	if outputsEnded := platform.ReadBriefly(shortCommand, outPipe.OutputPipe, errPipe.OutputPipe); outputsEnded {
		// Copy before the wait below, because the command may have closed its outputs and still run for long.
		outPipe.copyEarly()
		errPipe.copyEarly()
	} else {
		outPipe.copyRest()
		errPipe.copyRest()
	}
	if batch, isBatch := stdout.(*answers); isBatch {
		process.BeforeStop = func() {
			outPipe.catchUp() // the answers that are still in the pipe are not late
			batch.isStopping.Store(true)
		}
	}
	err = r.Steps.Await(ctx, process, process.Wait)
	if r.Ended != nil {
		r.Ended(ctx, err)
	}
	deadline := time.Now().Add(flushTime)
	outOpen, errOpen := outPipe.finish(deadline, group), errPipe.finish(deadline, group)
	if stopped, is := errors.AsType[*StoppedError](err); is {
		stopped.keptOpen = outOpen || errOpen
	}
	// A daemon that has left the process group goes on running, and is not taken for a part of the job.
	if _, isResult := stdout.(*output); isResult && err == nil && outOpen && !isDaemon(group) {
		return ErrCutShort
	}
	if err == nil && (outOpen || errOpen) {
		_, err = io.WriteString(stderr, "\nwarning: the command ended without waiting for its background processes; their later output is ignored\n")
	}
	return err
}

// isDaemon tells whether the process that keeps an output open has left the command's group. On Windows none can, and pipe.finish
// has ended the group by now.
func isDaemon(group *platform.Group) bool { return runtime.GOOS != "windows" && group.Empty() }

func notStarted(err error) error {
	if runtime.GOOS != "windows" && platform.IsErrno(err, syscall.ENOEXEC, syscall.ENOENT) {
		return fmt.Errorf("%w: %w (a script needs a #! line that names an installed interpreter)", ErrNotStarted, err)
	}
	return fmt.Errorf("%w: %w", ErrNotStarted, err)
}
