package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
)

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

// startGuard starts the process that cleans up if this one is killed.
func (a *app) startGuard() (guard *job.Guard, stop func(), err error) {
	if guard, err = job.StartGuard(a.connectionEnv()); err != nil {
		return nil, nil, fmt.Errorf("starting the process that guards the commands: %w", err)
	}
	return guard, func() {
		if err := guard.Close(); err != nil {
			a.warn("warning: the process that guards the commands ended early: %v", err)
		}
	}, nil
}

// guardMain is that process. It frees the items only after it has killed their commands. If no node
// answers, the leases run out instead.
func guardMain() int {
	for _, loop := range job.RunGuard(os.Stdin) {
		err := run(context.Background(), []string{"loop", "close", loop, "--abandoned"})
		if err != nil { // feature level 1 has only the plain close
			err = run(context.Background(), []string{"loop", "close", loop})
		}
		if exitcode.From(err) == exitcode.Unavailable {
			return exitcode.Unavailable
		}
	}
	return exitcode.OK
}
