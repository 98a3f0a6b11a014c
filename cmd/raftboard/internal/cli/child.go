package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/fsm/state"
	"raftboard/internal/login/profile"
	"raftboard/internal/system/concurrent"
)

// This file starts the child processes of commands such as work, run and lock, and gives them the environment with
// which their own raftboard calls reach the same board under the same name.

// impliedNameVariable holds a copy of RAFTBOARD_AS if the user did not choose that name, but it was taken from the
// credential to tell the child who it is. A child does not send such a name to the nodes, which would refuse it if the
// child used another credential.
const impliedNameVariable = "RAFTBOARD_AS_IMPLIED"

// LearnName finds out whose credential this is, for ConnectionEnv. The caller has connected.
func (rem *Remote) LearnName(ctx context.Context) error {
	g := rem.g
	if g.As != "" || !g.HasCredential() {
		return nil
	}
	if g.login.token {
		g.impliedName = g.login.profile.Principal
		return nil
	}
	name, err := rem.Me(ctx)
	if state.CheckName(name) == "" { // the name in a node's certificate is reserved, so a script could not send it with curl
		g.impliedName = name
	}
	return err
}

// ConnectionEnv lets another process reach the same board under the same name. It spells out what the profile gave, and
// turns profiles off, so that a later login or switch cannot send a worker's commands to another cluster.
// The caller has called StartGuard.
func (rem *Remote) ConnectionEnv(ctx context.Context) []string {
	return rem.shared.Load().currentEnv(ctx, rem.g.identityEnv())
}

// QuickConnectionEnv is ConnectionEnv for a caller that holds a lock for which others may be waiting. It asks the nodes
// for their URLs only if none is configured.
func (rem *Remote) QuickConnectionEnv(ctx context.Context) []string {
	if shared := rem.shared.Load(); len(shared.urls.configured) > 0 {
		return shared.handOut(rem.g.identityEnv())
	}
	return rem.ConnectionEnv(ctx)
}

func (g *Globals) identityEnv() []string {
	as := cmp.Or(g.As, g.impliedName)
	if as == "" && !g.HasCredential() { // HTTP does not know the system's user
		as, _ = g.WhoAmI() // the connection has checked it
	}
	return append(append(os.Environ(), g.SecureEnv()...), "RAFTBOARD_BOARD="+g.Board, "RAFTBOARD_AS="+as, impliedNameVariable+"="+g.impliedName,
		profile.Variable+"="+profile.None, g.pinEnv())
}

// HasStrayURL tells whether RAFTBOARD_URL cannot be meant for the profile in use, whose cluster has TLS.
func (g *Globals) HasStrayURL() bool {
	return g.login.profile != nil && strings.Contains(strings.ToLower(Getenv("RAFTBOARD_URL")), "http://")
}

// profileURLs are those of the profile, with commas, if the command calls the profile's nodes.
func (g *Globals) profileURLs() string {
	if !g.login.endpoints {
		return ""
	}
	return strings.Join(g.login.profile.URLs, ",")
}

// StartGuard starts the process that cleans up if this one is killed, and shares the nodes with it and with all children.
func (rem *Remote) StartGuard(ctx context.Context) (guard *job.Guard, stop func(), err error) {
	con, stopSharing := rem.console, rem.ShareNodes(ctx)
	if con.g.HasStrayURL() {
		con.Warn("warning: RAFTBOARD_URL has no TLS, so it is not for the cluster of the profile %s, and the command does not get it", con.g.login.profile.Name)
	}
	if guard, err = job.StartGuard(rem.shared.Load().handOut(rem.g.identityEnv())); err != nil {
		stopSharing()
		return nil, nil, fmt.Errorf("starting the process that guards the commands: %w", err)
	}
	return guard, func() {
		defer stopSharing()
		if err := guard.Close(); err != nil {
			con.Warn("warning: the process that guards the commands ended early: %v", err)
		}
	}, nil
}

// SurviveClosedOutput keeps a closed stderr from ending the work. Unlike Ignore, Notify is not inherited by the child.
func SurviveClosedOutput() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// StartChild starts a command that writes to this process's output and, with stdin, reads its input.
func StartChild(guard *job.Guard, argv, env []string, stdin bool) (*job.Process, error) {
	cmd := program.Command(argv...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, os.Stdout, os.Stderr
	if stdin {
		cmd.Stdin = os.Stdin
	}
	return guard.Start(cmd)
}

// AwaitChild waits for a command that may run for as long as held lasts. If held ends first, it stops the command and returns
// the cause. After an interruption, which ends ctx, it stops the command and returns context.Canceled.
func AwaitChild(ctx, held context.Context, process *job.Process) error {
	running, stop := context.WithCancel(held)
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	err := process.Wait(running)
	process.Forget()
	if SignalledWithUs(ctx, err) {
		return context.Canceled
	}
	return err
}

// SignalledWithUs tells whether a command died of the signal that ends ctx. A service manager sends
// SIGTERM to all processes at once, and that is no failure of the item.
func SignalledWithUs(ctx context.Context, err error) bool {
	var exit *job.ExitError
	if !errors.As(err, &exit) || exit.Status != 128+int(syscall.SIGTERM) && exit.Status != 128+int(syscall.SIGINT) {
		return false
	}
	return concurrent.Sleep(ctx, SameSignal) != nil
}
