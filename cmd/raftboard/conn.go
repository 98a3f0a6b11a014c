package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// connectWithin bounds the search for a node that accepts a connection.
const connectWithin = 3 * time.Second

// noLeader is how long a command waits for somebody to lead: longer than an election, and an answer
// of the kind "nobody leads" is out within five seconds.
const noLeader = 4 * time.Second

// connect finds out who calls and whether any node can be reached at all: a command that can go
// nowhere says so at once, with the cause for each address, instead of trying until its timeout.
func (a *app) connect(ctx context.Context) (*client.Client, error) {
	if a.conn != nil {
		return a.conn, nil
	}
	cfg, err := a.clientConfig()
	if err != nil {
		return nil, err
	}
	if err := reach(ctx, a.g.endpoints); err != nil {
		return nil, err
	}
	c, err := client.Dial(cfg)
	if err != nil {
		return nil, err
	}
	a.conn = c
	return a.conn, nil
}

// clientConfig makes the client's configuration from the global flags, without asking a node.
func (a *app) clientConfig() (client.Config, error) {
	name, err := a.whoAmI()
	if err != nil && a.g.token == "" && a.g.tokenFile == "" {
		return client.Config{}, err
	}
	cfg := client.DefaultConfig()
	cfg.Endpoints, cfg.As, cfg.User, cfg.Timeout = a.g.endpoints, a.g.as, name, a.g.timeout
	cfg.Token, cfg.TokenFile = a.g.token, a.g.tokenFile
	cfg.NoLeader = min(noLeader, cfg.Timeout)
	if cfg.TLS, err = a.g.secure(); err != nil {
		return client.Config{}, err
	}
	if (cfg.Token != "" || cfg.TokenFile != "") && cfg.TLS == nil {
		return client.Config{}, exitcode.Usagef("--cacert ca.crt", "a token is sent over TLS alone, and --cacert does not say whom to believe")
	}
	if err := a.g.checkToken(); err != nil {
		return client.Config{}, err
	}
	if err := cfg.Validate(); err != nil {
		return client.Config{}, exitcode.Usagef("--endpoints 127.0.0.1:8970", "%v", err)
	}
	cfg.Name = "raftboard-cli/" + version()
	if a.g.verbose {
		cfg.OnState = func(s client.State) {
			if s.Err != nil {
				a.warn("%s %s: %v", s.Kind, s.Endpoint, s.Err)
				return
			}
			a.warn("%s to %s", s.Kind, s.Endpoint)
		}
	}
	if a.g.loop != "" {
		cfg.OnEnded = a.warnEnded
	}
	return cfg, nil
}

// warnEnded reports a lease of --loop that ended, whichever answer brought the news.
func (a *app) warnEnded(e client.Ended) {
	a.warn("warning: your lease of %s (generation %d) ended: %s", e.Key, e.Generation, exitcode.EnumWord(e.Cause.String(), "ENDED_BY_"))
}

// me is who the nodes take this command for.
func (a *app) me(ctx context.Context) (string, error) {
	if a.g.as != "" {
		return a.asName(), nil
	}
	you, err := a.conn.Cluster().WhoAmI(ctx)
	return you.GetPrincipal(), refused(err)
}

// reach tries every endpoint at once and is content with one.
func reach(ctx context.Context, endpoints []string) error {
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	causes := make([]error, len(endpoints))
	var tries sync.WaitGroup
	for i, addr := range endpoints {
		tries.Go(func() {
			c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
			if err == nil {
				c.Close()
				cancel() // one is enough
			}
			causes[i] = err
		})
	}
	tries.Wait()
	var list []string
	for i, err := range causes {
		if err == nil {
			return nil
		}
		list = append(list, endpoints[i]+": "+cause(err))
	}
	hint := "start one with raftboard dev, or name one with --endpoints HOST:PORT (RAFTBOARD_ENDPOINTS)"
	if len(endpoints) > 1 {
		hint = "start the nodes of this cluster again (raftboard serve), or name others with --endpoints HOST:PORT (RAFTBOARD_ENDPOINTS)"
	}
	return &exitcode.Error{Status: exitcode.Unavailable, Msg: "no node can be reached: " + strings.Join(list, "; "), Hint: hint}
}

// cause shortens what the network said to what differs.
func cause(err error) string {
	var op *net.OpError
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, &op) && op.Timeout() {
		return fmt.Sprintf("no answer within %v", connectWithin)
	}
	if errors.As(err, &op) {
		err = op.Err
	}
	return strings.TrimPrefix(err.Error(), "connect: ")
}

// plain takes off what gRPC wraps around the words of the network.
func plain(text string) string {
	return regexp.MustCompile(`connection error: desc = "transport: Error while dialing: (?:dial tcp \S+: connect: )?([^"]*)"`).ReplaceAllString(text, "$1")
}

// close ends the connection, if there is one.
func (a *app) close() {
	if a.conn != nil {
		a.conn.Close()
		a.conn = nil
	}
}

// board is the board of -b.
func (a *app) board(ctx context.Context) (*client.Board, error) {
	c, err := a.connect(ctx)
	if err != nil {
		return nil, err
	}
	if a.g.incarnation != "" {
		return c.BoardOf(a.g.board, a.g.incarnation), nil
	}
	return c.Board(a.g.board), nil
}

// onBoard connects before it runs a command. A command that checks its input first asks for the board itself.
func (a *app) onBoard(run func(context.Context, *client.Board, []string) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		b, err := a.board(ctx)
		if err != nil {
			return err
		}
		return run(ctx, b, args)
	}
}

// apply sends one command under an idempotency key, in the loop of --loop if there is one. A
// refusal and every outcome but ok come back as an error that carries the Result.
func (a *app) apply(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	b, err := a.board(ctx)
	if err != nil {
		return nil, err
	}
	send := b.Do
	if a.g.loop != "" {
		send = b.AttachLoop(a.g.loop).Do
	}
	return settled(send(ctx, cmd))
}

// settled makes an error of everything that is not ok.
func settled(r *boardpb.Result, err error) (*boardpb.Result, error) {
	if err != nil {
		return nil, refused(err)
	}
	if exitcode.OfResult(r) != exitcode.OK {
		return r, refusedByNode(r)
	}
	return r, nil
}

// refused gives an error of the client the form that has a status.
func refused(err error) error {
	var e *client.Error
	if errors.As(err, &e) && e.Result != nil && !errors.Is(err, context.Canceled) {
		return refusedByNode(e.Result)
	}
	return err
}

// hinted gives a refusal another hint, for a command that knows better what its caller wanted.
func hinted(err error, hint string) error {
	var e *exitcode.Refused
	if !errors.As(err, &e) {
		return err
	}
	r := proto.CloneOf(e.Result)
	r.Hint = hint
	return &exitcode.Refused{Result: r}
}

// reading gives the options of a read.
func (a *app) reading() client.ReadOptions {
	mode, _ := a.g.readMode() // checked by prepare
	opts := client.ReadOptions{Consistency: mode, AtLeast: a.g.atLeast, Execution: a.execution}
	// An ending is told once, so a quiet read leaves it to a command that shows it.
	if a.g.loop != "" && a.conn != nil && !a.g.quiet {
		opts.Loop = a.conn.Board(a.g.board).AttachLoop(a.g.loop)
	}
	return opts
}

// readingAt is a read of what was there right after a rev; 0 is now.
func (a *app) readingAt(rev uint64) client.ReadOptions {
	opts := a.reading()
	opts.AtRev = rev
	return opts
}

// cluster is the operators' face.
func (a *app) cluster(ctx context.Context) (*client.Cluster, error) {
	c, err := a.connect(ctx)
	if err != nil {
		return nil, err
	}
	return c.Cluster(), nil
}

// warn says something on stderr that is no error.
func (a *app) warn(format string, args ...any) {
	if !a.g.quiet {
		fmt.Fprintln(a.safeErr(), fmt.Sprintf(format, args...))
	}
}
