package agents

import (
	"context"
	"errors"
	"slices"

	"raftboard/client"
	"raftboard/internal/gateway/lease"
	"raftboard/internal/gateway/toolset"
	"raftboard/internal/modeltext"
)

// useTool runs a model's call. The client's own tools bypass the catalog, which would cut their waits short.
func (a *app) useTool(ctx context.Context, b *client.Board, name string, input []byte) (*client.Observation, error) {
	if !slices.ContainsFunc(append(client.Tools(), client.MemoryTools()...), func(t client.Tool) bool { return t.Name == name }) {
		agent := &toolset.Agent{Loops: &lease.Loops{}, Caller: lease.Caller{Client: a.remote.Conn, Board: a.g.Board, Bound: b, Loop: a.g.Loop}}
		return toolset.NewCatalog().Call(ctx, agent, name, input)
	}
	use := b.UseTool
	if a.g.Loop != "" {
		use = b.AttachLoop(a.g.Loop).UseTool
	}
	seen, err := use(modeltext.WithFace(ctx, modeltext.Tools), name, input)
	if errors.Is(err, client.ErrNeedsLoop) { // hosts rely on exit code 0 whenever there is a text for the model
		a.console.Warn("error: %s needs a loop: open one with raftboard loop open --ttl 1h, and give it to every call of this agent with --loop", name)
		return seen, nil
	}
	return toolset.WithAdvice(name, seen), err
}
