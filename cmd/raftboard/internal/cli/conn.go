package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/transport/egress"
	wirepb "raftboard/transport/pb"
)

// Remote calls the cluster with the endpoints, name, board and loop of the global flags.
type Remote struct {
	Conn *client.Client // nil until the first call connects
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	g       *Globals
	console *Console
	version string
	probe   atomic.Pointer[probe]

	stopFollowing func() // see followMembers

	members atomic.Pointer[client.Membership]    // what the client has last heard
	saver   atomic.Pointer[profile.AddressSaver] // nil unless the profile follows the members
	shared  atomic.Pointer[sharedNodes]          // nil until ShareNodes
	outage  outageNotice
}

// NewRemote returns a Remote that has not connected yet. version is this program's version, which the nodes see in the client's name.
func NewRemote(g *Globals, console *Console, version string) *Remote {
	return &Remote{Dial: new(egress.Dialer).Dial, g: g, console: console, version: version}
}

// connectWithin bounds the search for a node that accepts a connection.
const connectWithin = 3 * time.Second

// noLeader is how long a command waits for the cluster to have a leader. It outlasts an election, and still lets the
// command report within five seconds that there is none.
const noLeader = 4 * time.Second

// Connect finds out who calls and whether any node can be reached at all: a command that can go
// nowhere says so at once, with the cause for each address, instead of trying until its timeout.
func (rem *Remote) Connect(ctx context.Context) (*client.Client, error) {
	if rem.Conn != nil {
		return rem.Conn, nil
	}
	cfg, err := rem.ClientConfig()
	if err != nil {
		return nil, err
	}
	if err := rem.reach(ctx); err != nil {
		return nil, err
	}
	c, err := client.Dial(cfg)
	if err != nil {
		return nil, err
	}
	rem.Conn = c
	rem.followMembers(ctx)
	return rem.Conn, nil
}

// ClientConfig makes the client's configuration from the global flags and the profile, without asking a node.
func (rem *Remote) ClientConfig() (client.Config, error) {
	if err := rem.SignIn(); err != nil {
		return client.Config{}, err
	}
	name, err := rem.g.WhoAmI()
	hasToken := rem.g.Token != "" || rem.g.TokenFile != "" // a token says who calls, so the command can go on without a name
	if err != nil && !hasToken {
		return client.Config{}, err
	}
	cfg := client.DefaultConfig()
	cfg.Endpoints = rem.g.Endpoints
	cfg.As, cfg.User = rem.g.As, name
	cfg.Timeout = rem.g.Timeout
	cfg.Token, cfg.TokenFile = rem.g.Token, rem.g.TokenFile
	cfg.Dialer = rem.dial
	cfg.NoLeader = min(noLeader, cfg.Timeout)
	if wait := rem.g.leaderWait; wait < 0 {
		return client.Config{}, exitcode.Usagef("--leader-wait 1m", "--leader-wait %v is negative", wait)
	} else if wait > 0 {
		cfg.NoLeader = wait
		cfg.Timeout = max(cfg.Timeout, wait)
	}
	if cfg.TLS, err = rem.g.Secure(); err != nil {
		return client.Config{}, err
	}
	if err := rem.g.nameOnlyOwnNode(&cfg); err != nil {
		return client.Config{}, err
	}
	needsTLS := cfg.TokenFile != "" || cfg.Token != "" && !boardpb.IsJobToken(cfg.Token)
	if needsTLS && cfg.TLS == nil {
		return client.Config{}, exitcode.Usagef("a token needs TLS, so give --cacert FILE, or leave the token out for raftboard dev; "+
			"for a proxy with a public certificate, give --server-name NAME",
			"a token is sent over TLS alone, and --cacert is not set; the token comes from %s", rem.g.sourceOf(rem.g.credentialFlag()))
	}
	if err := rem.g.checkToken(rem.console); err != nil {
		return client.Config{}, err
	}
	if p := rem.g.login.tokenOwner; p != nil { // the token file belongs to a profile, so the client asks that profile for the token
		cfg.Token, cfg.TokenFile = "", ""
		if cfg.TokenFunc, err = p.FollowToken(); err != nil {
			return client.Config{}, ProfileError(err)
		}
	}
	if err := cfg.Validate(); err != nil {
		return client.Config{}, exitcode.Usagef("--endpoints 127.0.0.1:8970", "%v", err)
	}
	cfg.Name = "raftboard-cli/" + rem.version
	if rem.g.Verbose {
		cfg.OnState = func(s client.State) {
			if s.Err != nil {
				rem.console.Warn("%s %s: %v", s.Kind, s.Endpoint, s.Err)
				return
			}
			rem.console.Warn("%s to %s", s.Kind, s.Endpoint)
		}
	}
	if rem.g.Loop != "" {
		cfg.OnEnded = rem.console.warnEnded
	}
	rem.followCluster(&cfg)
	return cfg, nil
}

// Me returns the name under which the nodes know this command.
func (rem *Remote) Me(ctx context.Context) (string, error) {
	if rem.g.As != "" {
		return rem.g.AsName(), nil
	}
	you, err := rem.Conn.Cluster().WhoAmI(ctx)
	return you.GetPrincipal(), Refused(err)
}

// Listens tells whether any of the endpoints accepts a connection.
func Listens(ctx context.Context, endpoints []string) bool {
	p := runProbe(ctx, new(egress.Dialer).Dial, endpoints)
	defer p.stop()
	return p.causes == nil
}

func (rem *Remote) dial(ctx context.Context, addr string) (net.Conn, error) {
	if p := rem.probe.Load(); p != nil {
		return p.connect(ctx, addr)
	}
	return rem.Dial(ctx, addr)
}

// roundTrip is about the time to the nearest node and back, once Connect has succeeded.
func (rem *Remote) roundTrip() time.Duration {
	if p := rem.probe.Load(); p != nil {
		return p.took
	}
	return 0
}

// reach explains why no endpoint accepts a connection, or returns nil if one does.
func (rem *Remote) reach(ctx context.Context) error {
	endpoints := rem.knownEndpoints()
	p := runProbe(ctx, rem.Dial, endpoints)
	rem.probe.Store(p)
	if p.causes == nil {
		return nil
	}
	return rem.unreachable(endpoints, p.causes)
}

func (rem *Remote) unreachable(endpoints []string, causes []error) error {
	var list []string
	for i, err := range causes {
		list = append(list, endpoints[i]+": "+cause(err))
	}
	hint := "start one with raftboard dev, or name one with --endpoints HOST:PORT (RAFTBOARD_ENDPOINTS)"
	switch {
	case rem.g.DataDir != "":
		hint = "start the node of " + rem.g.DataDir + " (raftboard serve), or name another with --endpoints HOST:PORT"
	case rem.g.login.endpoints: // the endpoints come from a profile
		hint = profile.MovedHint
	case len(endpoints) > 1:
		hint = "start the nodes of this cluster again (raftboard serve), or name others with --endpoints HOST:PORT (RAFTBOARD_ENDPOINTS)"
	case rem.g.TLS.CA != "" || rem.g.HasCredential(): // raftboard dev has no TLS, so it could not serve this command
		hint = "start that node again (raftboard serve), or name another with --endpoints HOST:PORT (RAFTBOARD_ENDPOINTS)"
	}
	// In Codex's sandbox the lookup of a name fails first, with an error that does not show the refusal.
	if errors.Is(errors.Join(causes...), os.ErrPermission) || os.Getenv("CODEX_SANDBOX_NETWORK_DISABLED") != "" {
		hint = "a sandbox or firewall probably blocks this command's network: use raftboard's MCP tools, or allow the network " +
			"(in Codex: --sandbox workspace-write -c sandbox_workspace_write.network_access=true)"
	}
	if os.Getenv("CODEX_SANDBOX_NETWORK_DISABLED") == "" {
		hint = cmp.Or(egress.Advice(causes), hint)
	}
	return unreachable{&exitcode.Error{Status: exitcode.Unavailable, Msg: "no node can be reached: " + strings.Join(list, "; "), Hint: hint}}
}

// cause shortens a network error to the part that does not repeat the address.
func cause(err error) string {
	if proxied, is := errors.AsType[*egress.Error](err); is {
		return proxied.Cause()
	}
	var op *net.OpError
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, &op) && op.Timeout() {
		return fmt.Sprintf("no answer within %v", connectWithin)
	}
	if platform.IsErrno(err, syscall.ECONNREFUSED) { // Windows takes a whole sentence for it
		return "connection refused"
	}
	if errors.As(err, &op) {
		err = op.Err
	}
	return strings.TrimPrefix(err.Error(), "connect: ")
}

// Close ends the connection, if there is one.
func (rem *Remote) Close() {
	if rem.stopFollowing != nil {
		rem.stopFollowing()
		rem.stopFollowing = nil
	}
	if p := rem.probe.Load(); p != nil {
		p.stop()
	}
	if rem.Conn != nil {
		_ = rem.Conn.Close()
		rem.Conn = nil
	}
	rem.outage.end()
}

// Board is the board of -b.
func (rem *Remote) Board(ctx context.Context) (*client.Board, error) {
	c, err := rem.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if rem.g.incarnation != "" {
		return c.BoardOf(rem.g.Board, rem.g.incarnation), nil
	}
	return c.Board(rem.g.Board), nil
}

// OnBoard wraps a command's function so that it connects first and gets the board. A command that must check its input before it
// connects calls Board instead.
func (rem *Remote) OnBoard(run func(context.Context, *client.Board, []string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		b, err := rem.Board(ctx)
		if err != nil {
			return err
		}
		return run(ctx, b, args)
	}
}

// Apply sends one command under an idempotency key, in the loop of --loop if there is one. A
// refusal and every outcome but ok come back as an error that carries the Result.
func (rem *Remote) Apply(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	b, err := rem.Board(ctx)
	if err != nil {
		return nil, err
	}
	send := b.Do
	if rem.g.Loop != "" {
		rem.ignoreWorkerLimit(cmd)
		send = b.AttachLoop(rem.g.Loop).Do
	}
	return Settled(send(ctx, cmd))
}

// Reading gives the options of a read.
func (rem *Remote) Reading() client.ReadOptions {
	mode, _ := rem.g.readMode() // checked by Prepare
	opts := client.ReadOptions{Consistency: mode, AtLeast: rem.g.atLeast, Execution: rem.g.Execution}
	// A read that names its loop also learns which leases of the loop have ended. The board reports that only once, and --quiet would
	// hide the warning, so a quiet read does not name the loop.
	if rem.g.Loop != "" && rem.Conn != nil && !rem.g.Quiet {
		opts.Loop = rem.Conn.Board(rem.g.Board).AttachLoop(rem.g.Loop)
	}
	return opts
}

// ReadingAt is a read of what was there right after a rev; 0 is now.
func (rem *Remote) ReadingAt(rev uint64) client.ReadOptions {
	opts := rem.Reading()
	opts.AtRev = rev
	return opts
}

// Cluster connects, and returns the API for operating the cluster.
func (rem *Remote) Cluster(ctx context.Context) (*client.Cluster, error) {
	c, err := rem.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return c.Cluster(), nil
}

// Describe reads the head of the board of -b.
func (rem *Remote) Describe(ctx context.Context) (*wirepb.DescribeAnswer, error) {
	b, err := rem.Board(ctx)
	if err != nil {
		return nil, err
	}
	answer, _, err := b.Describe(ctx, rem.Reading())
	return answer, Refused(err)
}

// ListPage is the most keys that a node lists in one answer.
const ListPage = 1000
