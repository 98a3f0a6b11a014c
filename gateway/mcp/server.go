package mcp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/client/tooldef"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/toolset"
	"raftboard/internal/concurrent"
)

// describeWithin limits the read of a board's settings. A host (an MCP client) wants the tools listed within ten seconds, and a dead
// cluster must not use those up. A bridge, which is this server run on the agent's machine instead of in a node, gets twice the time
// if it has reached a node, because the nodes may be far away.
const describeWithin = 2 * time.Second

// A session is the caller behind a request. The context carries it, so that all callers share one server.
type session struct {
	agent    toolset.Agent
	endCalls context.Context // its end cancels the running calls
	endWaits context.Context // its end cancels the calls that wait; if it is nil, endCalls does that too
	keeper   *keeper         // renews the leases of a bridge's agent; nil at a node

	credentialNote string      // see Bridge
	reached        atomic.Bool // the bridge has had a connection to a node

	hasJobToken bool                              // of a bridge; see caller
	job         atomic.Pointer[boardpb.JobRights] // nil until the board has told it
}

type sessionKey struct{}

func (s *session) in(ctx context.Context) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

func sessionOf(ctx context.Context) *session { return ctx.Value(sessionKey{}).(*session) }

// answer runs a tool for a model, and adds the news to the answer.
func (s *session) answer(ctx context.Context, tool toolset.Tool, input []byte) *client.Observation {
	ctx, cancel := s.during(ctx, tool.Name, input)
	defer cancel()
	// WithNews returns an error only if the function below does, and that one never does.
	seen, _ := s.caller(ctx).WithNews(ctx, tool.Name, input, func(ctx context.Context) (*client.Observation, error) {
		seen := s.call(ctx, tool, input)
		if s.keeper != nil && tool.Name == "bb_claim" && seen.Outcome == "timeout" {
			seen.Text += s.keeper.stillHeld(ctx)
		}
		return seen, nil
	})
	return seen
}

// during returns the context of one call, which also ends with the session.
func (s *session) during(ctx context.Context, name string, input []byte) (context.Context, context.CancelFunc) {
	end := s.endCalls
	if s.endWaits != nil && toolset.Waits(name, input) {
		end = s.endWaits
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(end, cancel)
	return ctx, func() { stop(); cancel() }
}

// call runs a tool, and words every failure for the model.
func (s *session) call(ctx context.Context, tool toolset.Tool, input []byte) *client.Observation {
	ctx, cancel := s.during(ctx, tool.Name, input)
	defer cancel()
	seen, err := tool.Call(tooldef.WithSharedLoop(ctx), s.caller(ctx), input) // no host tells which of its subagents calls
	if err != nil {
		seen = toolset.Explain(tool.Name, err)
	}
	if errors.Is(err, client.ErrUnauthenticated) && s.credentialNote != "" {
		seen.Text += "\nTell your user that " + s.credentialNote
	}
	return seen
}

// describing returns the context for reads that must not keep a host waiting.
func (s *session) describing(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithTimeout(ctx, 2*describeWithin)
	timer := time.AfterFunc(describeWithin, func() {
		if !s.reached.Load() {
			cancel()
		}
	})
	return ctx, func() { timer.Stop(); cancel() }
}

// settings returns nil if the board cannot be read. The agent then gets every tool and general
// instructions, and its first call says what is wrong.
func (s *session) settings(ctx context.Context) *boardpb.BoardSettings {
	ctx, stop := s.describing(ctx)
	defer stop()
	answer, _, _ := s.agent.Client.BoardOf(s.agent.Board, "").Describe(ctx, client.ReadOptions{})
	return answer.GetHead().GetSettings()
}

func (s *session) instructions(ctx context.Context, set toolset.Set) string {
	a := s.caller(ctx)
	if a.Item != nil {
		return set.Guide(a, nil) // bb_guide adds the board's keys
	}
	ctx, stop := s.describing(ctx)
	defer stop()
	name := func() string { return a.Principal }
	if a.Principal == "" { // only the cluster knows the name of a bridge's token
		name = concurrent.Start(func() string { return nameOfToken(ctx, a.Client) })
	}
	settings, keys, _ := a.Reach(ctx) // a failure gives general instructions, as in settings
	return modeltext.Instructions(a.Board, name(), settings, keys...)
}

// nameOfToken is "" if the client has no credential, or if the cluster does not answer.
func nameOfToken(ctx context.Context, c *client.Client) string {
	you, _ := c.Cluster().WhoAmI(ctx)
	if you.GetCredential() == "" {
		return ""
	}
	return you.Principal
}

func (s *session) guide(ctx context.Context, set toolset.Set) string {
	a := s.caller(ctx)
	ctx, stop := s.describing(ctx)
	defer stop()
	settings, keys, _ := a.Reach(ctx) // a failure gives a general guide, as in settings
	return set.Guide(a, settings, keys...)
}

func newServer(version string, set toolset.Set) *sdk.Server {
	server := sdk.NewServer(&sdk.Implementation{Name: "raftboard", Version: version}, &sdk.ServerOptions{
		// Empty capabilities promise no logging and no notifications.
		Capabilities: &sdk.ServerCapabilities{Tools: &sdk.ToolCapabilities{}, Resources: &sdk.ResourceCapabilities{}, Prompts: &sdk.PromptCapabilities{}},
		// A shared cache would show one caller's board to another.
		SetCacheable: func(_ context.Context, _ sdk.Request, c *sdk.Cacheable) { *c = sdk.Cacheable{CacheScope: "private"} },
	})
	for _, t := range set.WithGuide(nil) {
		server.AddTool(describeTool(t), func(ctx context.Context, req *sdk.CallToolRequest) (*sdk.CallToolResult, error) {
			s := sessionOf(ctx)
			if s.keeper != nil {
				s.keeper.called()
			}
			seen := s.answer(ctx, t, req.Params.Arguments)
			// The result has no structured content. Some hosts would show that in place of the text, and so drop the tags that quote
			// other agents.
			return &sdk.CallToolResult{Content: []sdk.Content{&sdk.TextContent{Text: seen.Text}}, IsError: toolset.Failed(t.Name, seen)}, nil
		})
	}
	addResources(server, set.Tools())
	// Some hosts ignore a server's instructions, so we offer them as a prompt too.
	server.AddPrompt(&sdk.Prompt{Name: "instructions", Description: "How to work on this board"},
		func(ctx context.Context, _ *sdk.GetPromptRequest) (*sdk.GetPromptResult, error) {
			guide := sessionOf(ctx).guide(ctx, set)
			return &sdk.GetPromptResult{Messages: []*sdk.PromptMessage{{Role: "user", Content: &sdk.TextContent{Text: guide}}}}, nil
		})
	server.AddReceivingMiddleware(fitToBoard(set), serveHook(answerHook))
	return server
}

func describeTool(t toolset.Tool) *sdk.Tool {
	reads := t.Effect == toolset.Reads
	tool := &sdk.Tool{Name: t.Name, Description: t.Description, InputSchema: t.InputSchema, Annotations: &sdk.ToolAnnotations{
		ReadOnlyHint: reads, IdempotentHint: reads, DestructiveHint: new(t.Effect == toolset.Replaces), OpenWorldHint: new(false)}}
	switch t.Name {
	case "bb_guide", "bb_search", "bb_view", "bb_claim", "bb_finish": // Claude Code loads the others when the model searches for them
		tool.Meta = sdk.Meta{"anthropic/alwaysLoad": true}
	}
	return tool
}

// fitToBoard adds the instructions for the caller's board, and lists the tools as that board offers them.
func fitToBoard(set toolset.Set) sdk.Middleware {
	return func(next sdk.MethodHandler) sdk.MethodHandler {
		return func(ctx context.Context, method string, req sdk.Request) (sdk.Result, error) {
			result, err := next(ctx, method, req)
			if err != nil {
				return nil, err
			}
			switch s := sessionOf(ctx); result := result.(type) {
			case *sdk.InitializeResult:
				result.Instructions = s.instructions(ctx, set)
			case *sdk.DiscoverResult:
				result.Instructions = s.instructions(ctx, set)
			case *sdk.ListToolsResult:
				result.Tools = []*sdk.Tool{}
				const modelEndsItem = true
				for _, t := range set.ForJob(s.caller(ctx).Job, modelEndsItem).WithGuide(s.settings(ctx)) {
					result.Tools = append(result.Tools, describeTool(t))
				}
				slices.SortFunc(result.Tools, func(a, b *sdk.Tool) int { return strings.Compare(a.Name, b.Name) })
			}
			return result, nil
		}
	}
}
