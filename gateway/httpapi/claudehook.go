package httpapi

import (
	"cmp"
	"context"
	"net/url"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

func hookRoutes() group {
	return group{name: "hooks", about: "Notices for an agent's host, with nothing to install.", routes: []route{
		{method: "POST", path: onBoard + "/hooks/claude-code", id: "claudeCodeHook",
			summary: "Renew an agent's leases, tell it the news, and refuse its edit of a locked file",
			handler: handle(claudeCodeHook), answer: "hookSpecificOutput?:{string} systemMessage?"},
	}}
}

type hookInput struct {
	inLoop
	WorkTree string       `header:"Raftboard-Work-Tree" doc:"The top of the Git work tree on the agent's machine, escaped as in a query. The default is the event's cwd."`
	Event    jsonform.Raw `body:"event" doc:"The event as Claude Code sends it. Only hook_event_name, agent_id, cwd, tool_name and the path of an edit are read."`
}

// claudeCodeHook must never log, store or quote the body, which holds the user's prompts and tool results.
func claudeCodeHook(q *request, in *hookInput) (jsonform.Object, error) {
	event := toolset.ParseHookEvent(in.Event)
	if event.Name == "" {
		return nil, badRequest("hook_event_name", "send the event as Claude Code does", "the body must be a JSON object with a hook_event_name")
	}
	var err error
	if event.Top, err = url.QueryUnescape(in.WorkTree); err != nil {
		return nil, badRequest("Raftboard-Work-Tree", "write a percent sign as %25", "the header Raftboard-Work-Tree is not escaped as in a query")
	}
	agent := &toolset.Agent{Caller: q.who(in.inLoop), Loops: q.loops, Principal: cmp.Or(q.caller.Actor.ActingFor, q.caller.Actor.Principal)}
	// Every event renews the agent's leases. For an edit, a failed renewal must not become an error answer, because Claude Code
	// would then let the edit go on and tell the model nothing. So agent.Hook does that renewal, and deals with its failure.
	if event.Edits() {
		agent.Renew = true
		if in.Loop != "" { // Renew covers only a loop that is found by the agent's name
			ctx, cancel := context.WithTimeout(q.r.Context(), hookWithin)
			defer cancel()
			var renewal sync.WaitGroup
			defer renewal.Wait()
			renewal.Go(func() { _, _ = q.board.AttachLoop(in.Loop).Keepalive(ctx) }) // if it fails, the next event tries again
		}
		return agent.Hook(q.r.Context(), event)
	}
	ctx, cancel := context.WithCancel(q.ctx)
	defer cancel()
	defer time.AfterFunc(hookWithin, cancel).Stop()
	// For any other event, renew here. A keepalive of the agent's loop, which is its session on the board, renews all its leases.
	err = q.loops.With(q.r.Context(), agent.Caller, func(loop *client.Loop) error {
		_, err := loop.Keepalive(q.r.Context())
		return err
	})
	if err != nil {
		return nil, err
	}
	return agent.Hook(ctx, event)
}

// hookWithin ends the read of news before Claude Code gives up on the hook. The board gives each
// notice only once, so if Claude Code gave up first, a notice that was already fetched would be lost.
const hookWithin = 5500 * time.Millisecond
