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

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
)

// This file starts the child processes of commands such as work, run and lock, and gives them the environment with
// which their own raftboard calls reach the same board under the same name.

// impliedNameVariable has the same value as a child's RAFTBOARD_AS if that name comes from the credential, and not from the user.
// Such a name only tells the child who it is. The child does not send the name to the nodes, because they would refuse it if the
// child used another credential.
const impliedNameVariable = "RAFTBOARD_AS_IMPLIED"

// LearnName finds out whose credential this is, for ConnectionEnv. The caller has connected.
func (rem *Remote) LearnName(ctx context.Context) error {
	g := rem.g
	if g.As != "" || !g.HasCredential() {
		return nil
	}
	// The token comes from a profile, which also records whose it is.
	if g.login.token {
		g.impliedName = g.login.profile.Principal
		return nil
	}
	name, err := rem.Me(ctx)
	// Only a valid name is passed on. The name in a node's certificate is reserved, so a script could not send it with curl.
	if state.CheckName(name) == "" {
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
	// Without a name or a credential, the caller acts as the system's user. A child that uses HTTP must be told that name.
	if as == "" && !g.HasCredential() {
		as, _ = g.WhoAmI() // connecting has already shown that this does not fail
	}
	return append(append(os.Environ(), g.SecureEnv()...), "RAFTBOARD_BOARD="+g.Board, "RAFTBOARD_AS="+as, impliedNameVariable+"="+g.impliedName,
		profile.Variable+"="+profile.None, g.pinEnv())
}

// hasStrayURL tells whether RAFTBOARD_URL cannot be meant for the profile in use, whose cluster has TLS.
func (g *Globals) hasStrayURL() bool {
	return g.login.profile != nil && strings.Contains(strings.ToLower(Getenv("RAFTBOARD_URL")), "http://")
}

// profileURLs returns the profile's URLs, separated by commas, or "" if the command's endpoints do not come from the profile.
func (g *Globals) profileURLs() string {
	if !g.login.endpoints {
		return ""
	}
	return strings.Join(g.login.profile.URLs, ",")
}

// StartGuard starts the guard: the process that cleans up if this one is killed. It also calls ShareNodes, so that the guard and all
// children know the nodes' current addresses.
func (rem *Remote) StartGuard(ctx context.Context) (guard *job.Guard, stop func(), err error) {
	con := rem.console
	stopSharing := rem.ShareNodes(ctx)
	if con.g.hasStrayURL() {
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

// SurviveClosedOutput keeps the SIGPIPE of a closed stderr from ending this process. It uses signal.Notify, because children would
// inherit the effect of signal.Ignore.
func SurviveClosedOutput() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// StartChild starts a command that writes to this process's output. If stdin is true, the command also reads this process's input.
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
	// The same signal may reach this process a moment later, so wait briefly. Sleep fails if ctx ends meanwhile.
	return concurrent.Sleep(ctx, SameSignal) != nil
}
