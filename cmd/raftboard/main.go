package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client/partway"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	_ "raftboard/cmd/raftboard/internal/firstgc" // it must act before main
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/manual"
	"raftboard/cmd/raftboard/internal/release"
	"raftboard/cmd/raftboard/internal/server"
	"raftboard/cmd/raftboard/internal/winshell"
	"raftboard/cmd/raftboard/internal/work"
)

func main() { os.Exit(realMain()) }

// realMain exists for the test scripts, which run it under the name of the binary.
func realMain() int {
	server.LateTimers()
	if len(os.Args) == 2 && os.Args[1] == job.GuardArg {
		return guardMain()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(cli.SameSignal, stop) }) // a second signal ends a command at once
	defer stop()
	args, err := winshell.Arguments()
	if err != nil {
		a := newApp()
		return exitcode.From(cli.Reporter{Console: a.console, Remote: a.remote}.Report(ctx, err))
	}
	return exitcode.From(run(ctx, args))
}

// run executes one command line. What went wrong has been said on stderr when it returns.
func run(ctx context.Context, args []string) (err error) {
	ctx, end := context.WithCancel(partway.Track(ctx))
	defer end()
	a := newApp()
	root := a.root()
	if len(args) > 0 && args[0] == "help" { // as many programs have it
		args = append(slices.Clone(args[1:]), "--help")
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, positional []string) error {
		endOnHangup(cmd, end)
		if err := a.console.Prepare(cmd, positional); err != nil {
			return err
		}
		return cmp.Or(cli.RefuseDroppedValues(cmd, args), cli.RefuseFlagsInText(cmd, args))
	}
	var unknownFlag string
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown, is := errors.AsType[*pflag.NotExistError](err); is {
			unknownFlag = unknown.GetSpecifiedName()
		}
		return manual.FlagError(cmd, err)
	})
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	a.remote.Close()
	defer func() { work.TellWorker(ctx, a.console, cmd, args, err) }()
	if err == nil {
		return nil
	}
	if ctx.Err() != nil && job.OwnStepDir().IsEnded() { // a wait has ended this job, which is no error of this command
		return &exitcode.Silent{Status: exitcode.Interrupted}
	}
	if a.console.Command == nil && exitcode.From(err) == exitcode.Other {
		text := err.Error() // cobra's own: unknown command, arguments
		if !cmd.HasSubCommands() {
			text = strings.Replace(text, "unknown command", "unexpected argument", 1)
		}
		if cmd.Flags().Changed("attach") && len(cmd.Flags().Args()) > 1 { // as after --attach *.pdf
			text += "; repeat --attach for each file, or attach their directory"
		}
		err = exitcode.Usagef(manual.UsageHint(cmd, args), "%s", text)
	}
	err = cli.Reporter{Console: a.console, Remote: a.remote}.Report(ctx, a.console.HideSplitString(args, err))
	answered := manual.Translation(cmd, unknownFlag) != "" || cli.StringHint(args...) != ""
	if !answered && a.console.Command == nil && exitcode.From(err) == exitcode.Usage {
		for _, choice := range manual.Choices(cmd, unknownFlag) {
			a.console.Warn("%s", choice)
		}
	}
	return err
}

// linked is a constant: the version that the linker was told, with -ldflags "-X main.linked=…",
// for builds of one source that must be told apart; empty leaves it to the build.
var linked string

// version is the number of this release, such as 0.3.0, or of the next one, such as 0.3.0-dev+1a2b3c4.
func version() string {
	if linked != "" {
		return linked
	}
	info, _ := debug.ReadBuildInfo()
	return release.OfBuild(cmp.Or(info, &debug.BuildInfo{}))
}

// endOnHangup makes a closed terminal end a command in order, as SIGTERM does, except under nohup. The
// commands serve and work give SIGHUP their own meaning.
func endOnHangup(cmd *cobra.Command, end context.CancelFunc) {
	if cmd.Name() == "serve" || cmd.Name() == "work" || signal.Ignored(syscall.SIGHUP) {
		return
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // for good, because both the shell and the kernel send it
	go func() {
		<-hangups
		end()
	}()
}

// guardMain is the process that cleans up if run or work is killed.
// It frees the items only after it has killed their commands. If no node answers, the leases run out instead.
func guardMain() int {
	defer job.SweepAsGuard()
	for _, loop := range job.RunGuard(os.Stdin) {
		err := run(context.Background(), []string{"loop", "close", loop, "--abandoned"})
		if exitcode.From(err) == exitcode.Unavailable {
			return exitcode.Unavailable
		}
	}
	return exitcode.OK
}
