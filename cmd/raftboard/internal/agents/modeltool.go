package agents

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/gateway/toolset"
)

// useTool runs a model's tool call for "raftboard tool". It adds the agent's news, such as unread messages, to
// the answer.
func (a *app) useTool(ctx context.Context, b *client.Board, name string, input []byte) (*client.Observation, error) {
	agent := &toolset.Agent{Loops: &lease.Loops{}, Dir: ".", Caller: lease.Caller{Client: a.remote.Conn, Board: a.g.Board, Bound: b, Loop: a.g.Loop}}
	// If the worker runs with --require-finish, the tools serve only its one item, as those of "raftboard mcp" do. Without that flag
	// a job may claim more keys, so the tools are bound to the item only for a completion that has files to attach.
	item, err := lease.Parse(cli.Getenv("RAFTBOARD_LEASE"))
	inWorkersLoop := err == nil && item.Loop == a.g.Loop
	if inWorkersLoop && (cli.Getenv("RAFTBOARD_REQUIRE_FINISH") == "true" || completesWithFiles(item, name, input)) {
		agent.Item, agent.Outputs = &item, new(outputs).upload
	}
	if boardpb.IsJobToken(a.g.Token) {
		about, _, err := b.Describe(ctx, client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		agent.Confine(about.Job)
	}
	return agent.WithNews(ctx, name, input, func(ctx context.Context) (*client.Observation, error) { return a.runTool(ctx, agent, name, input) })
}

// completesWithFiles tells whether a call completes the worker's item while RAFTBOARD_OUT has files to attach.
func completesWithFiles(item lease.Handle, tool string, input []byte) bool {
	var call struct{ Lease, Action string }
	if tool != "bb_finish" || json.Unmarshal(input, &call) != nil {
		return false
	}
	completesItem := call.Action == "complete" && call.Lease == item.String()
	return completesItem && len(job.ListFiles(cli.Getenv("RAFTBOARD_OUT"))) > 0
}

// runTool runs a tool. It calls the tools of package client directly, because the catalog would cut their waits short.
// All other tools go through the catalog.
func (a *app) runTool(ctx context.Context, agent *toolset.Agent, name string, input []byte) (*client.Observation, error) {
	if !slices.ContainsFunc(append(client.Tools(), client.MemoryTools()...), func(t client.Tool) bool { return t.Name == name }) {
		return toolset.NewCatalog().Call(ctx, agent, name, input)
	}
	use := agent.Bound.UseTool
	if a.g.Loop != "" {
		loop := agent.Bound.AttachLoop(a.g.Loop)
		var stop func()
		ctx, stop = agent.EndingOnNews(ctx, loop)
		defer stop()
		use = loop.UseTool
	}
	seen, err := use(modeltext.WithFace(ctx, modeltext.Tools), name, input)
	// This error only warns, because hosts rely on exit code 0 whenever there is a text for the model.
	if errors.Is(err, client.ErrNeedsLoop) {
		a.console.Warn("error: %s needs a loop: open one with raftboard loop open --ttl 1h, and give it to every call of this agent with --loop", name)
		return seen, nil
	}
	return toolset.WithAdvice(name, seen), err
}
