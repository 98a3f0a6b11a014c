package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

// sameSignal is how long a signal that comes again is the same one: timeout sends it to the process and
// to its group.
const sameSignal = 200 * time.Millisecond

func main() { os.Exit(realMain()) }

// realMain exists for the test scripts, which run it under the name of the binary.
func realMain() int {
	lateTimers()
	if len(os.Args) == 2 && os.Args[1] == job.GuardArg {
		return guardMain()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) }) // a second signal ends a command at once
	defer stop()
	return exitcode.From(run(ctx, os.Args[1:]))
}

// run executes one command line. What went wrong has been said on stderr when it returns.
func run(ctx context.Context, args []string) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	a := newApp()
	root := a.root()
	if len(args) > 0 && args[0] == "help" { // as many programs have it
		args = append(slices.Clone(args[1:]), "--help")
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		endOnHangup(cmd, end)
		return a.prepare(cmd, args)
	}
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	a.close()
	if err != nil && a.command == nil && exitcode.From(err) == exitcode.Other {
		text := err.Error() // cobra's own: unknown command, arguments
		if !cmd.HasSubCommands() {
			text = strings.Replace(text, "unknown command", "unexpected argument", 1)
		}
		err = exitcode.Usagef(usageHint(cmd, args), "%s", text)
	}
	return a.report(ctx, err)
}

// usageHint leads to the command that was meant, or shows how this one is called.
func usageHint(cmd *cobra.Command, args []string) string {
	if !cmd.HasSubCommands() {
		return cmd.UseLine() + "   (--help says more)"
	}
	for distance := 1; distance <= 2; distance++ { // the nearest first
		cmd.SuggestionsMinimumDistance = distance
		for _, arg := range args {
			if near := cmd.SuggestionsFor(arg); len(near) > 0 {
				return cmd.CommandPath() + " " + slices.Min(near) + "?"
			}
		}
	}
	for _, group := range cmd.Commands() {
		for _, c := range group.Commands() {
			if slices.Contains(args, c.Name()) {
				return c.CommandPath() + "?"
			}
		}
	}
	return cmd.CommandPath() + " --help"
}

// report says what went wrong: words on stderr, and for programs the refusal itself on stdout.
func (a *app) report(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil && (exitcode.From(err) == exitcode.Unavailable || a.in.Interrupted()) { // nobody waited for the answer or the input
		err = fmt.Errorf("interrupted: %w", context.Canceled)
	}
	step := a.advise(ctx, err)
	line, hint := exitcode.Explain(err)
	hint = a.withGlobalFlags(hint)
	if line == "" {
		return err
	}
	a.printRefusal(err, step)
	w := a.safeErr()
	fmt.Fprintln(w, plain(line))
	if data := conflictData(err); data != "" {
		_, _ = fmt.Fprintln(w, "it now holds: "+data)
	}
	if hint != "" && !a.g.quiet {
		fmt.Fprintln(w, "hint: "+hint)
	}
	if e, is := errors.AsType[*exitcode.Refused](err); is && statusLine(e.Result) != "" {
		fmt.Fprintln(w, statusLine(e.Result))
	}
	return err
}
