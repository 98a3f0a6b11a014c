package mcp

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
)

const (
	// waitAfterEOF is how long calls may go on waiting after the input has ended. It is long enough for a claim that was
	// piped in to take a ready item, and short enough to end before the host (the MCP client) kills the process.
	waitAfterEOF = time.Second
	// giveBackWithin limits the release of the agent's leases at exit. It is longer than an election takes.
	giveBackWithin = 8 * time.Second
)

// Bridge serves one agent over a pair of streams.
type Bridge struct {
	Client client.Config
	Board  string
	// Agent is a name under which the agent shares its loop (its session on the board) with HTTP callers. If it is empty, the
	// agent has a loop of its own.
	Agent    string
	Toolsets string
	Version  string

	// CredentialNote says where the credential came from, for when the nodes refuse it.
	CredentialNote string

	// Item is set instead of Agent if a worker started the agent. The bridge then works in the worker's loop, on this item alone.
	Item *lease.Handle
	// Outputs, if set, uploads the files that bb_finish attaches when it completes Item.
	Outputs func(context.Context, *client.Board, *boardpb.Complete) ([]*boardpb.Attachment, error)
}

// mask hides the secrets that a worker would hide: those in the environment, and the token. If the
// token cannot be read, it still hides the others.
func (b Bridge) mask(text string) string {
	return joblog.FindSecrets(os.Environ(), b.token()).Mask(text)
}

// token is "" if there is none, or if it cannot be read now.
func (b Bridge) token() string {
	token := b.Client.Token
	if b.Client.TokenFile != "" {
		token, _ = profile.ReadTokenFile(b.Client.TokenFile)
	} else if token == "" && b.Client.TokenFunc != nil {
		token, _ = b.Client.TokenFunc()
	}
	return token
}

// Serve answers requests until in or ctx ends, and then gives the agent's leases back. It outlives
// every failure of the cluster, because hosts do not restart it.
func (b Bridge) Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	set, err := toolset.NewCatalog().Select(b.Toolsets)
	if err != nil {
		return err
	}
	endCalls, stopCalls := context.WithCancel(ctx)
	defer stopCalls()
	endWaits, stopWaits := context.WithCancel(endCalls)
	defer stopWaits()
	s := &session{endCalls: endCalls, endWaits: endWaits, credentialNote: b.CredentialNote}
	sharesLoop := b.Agent != "" || b.Item != nil
	s.keeper = newKeeper(&s.agent, sharesLoop) // it renews the agent's leases

	onState := b.Client.OnState
	b.Client.OnState = func(state client.State) {
		if state.Kind == client.StateConnected {
			s.reached.Store(true)
		}
		if onState != nil {
			onState(state)
		}
	}
	b.Client.OnEnded = s.keeper.ended
	// Wait for a leader for the whole timeout, because a refusal costs a model more than a slow election does.
	b.Client.NoLeader = cmp.Or(b.Client.Timeout, client.DefaultConfig().Timeout)
	c, err := client.Dial(b.Client)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	principal, _, _ := strings.Cut(b.Client.As, ":") // roles may follow the name
	s.agent = toolset.Agent{Loops: &lease.Loops{}, Keeper: s.keeper, Listener: &toolset.Listener{}, Dir: ".", Principal: principal, Caller: lease.Caller{
		Client: c, Board: cmp.Or(b.Board, "default"), Agent: cmp.Or(b.Agent, "mcp-"+strings.ToLower(rand.Text())), TTL: loopTTL}}
	s.agent.Process = client.ThisProcess()
	s.agent.Mask = b.mask
	if b.Agent == "" {
		s.agent.Depths = &toolset.Depths{}
	}
	if b.Item != nil {
		s.agent.Item = b.Item
		s.agent.Loop = b.Item.Loop
		s.agent.Agent = "" // the worker's loop takes the place of a named one
		s.agent.Outputs = b.Outputs
	}

	// The token of a job reaches only the worker's lease, which the worker renews and gives back.
	s.hasJobToken = boardpb.IsJobToken(b.token())
	if s.hasJobToken {
		s.keeper = nil
	}
	var renewing sync.WaitGroup
	if s.keeper != nil {
		renewing.Go(func() { s.keeper.run(endCalls) })
	}
	onEOF := func() { time.AfterFunc(waitAfterEOF, stopWaits) }
	err = newServer(b.Version, set).Run(s.in(ctx), newStdio(in, out, onEOF))
	if ctx.Err() != nil {
		err = nil // a signal is how many hosts end their servers
	}
	stopCalls()
	renewing.Wait()
	if s.keeper == nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), giveBackWithin)
	defer cancel()
	if failed := s.keeper.giveBack(ctx); failed != nil {
		err = errors.Join(err, fmt.Errorf("any leases that the agent still holds will run out by themselves: %v", failed))
	}
	return err
}
