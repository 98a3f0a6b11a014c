package httpapi

import (
	"cmp"
	"context"
	"errors"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

func toolRoutes() group {
	t := tools{toolset.NewCatalog()}
	return group{name: "tools", about: "The tools of the MCP server, for a host that calls a model's API itself.", routes: []route{
		{method: "GET", path: onBoard + "/tools", id: "listTools", summary: "List the tools that the board offers to a model",
			handler: handle(t.list), answer: "tools:[Tool]"},
		{method: "POST", path: onBoard + "/tools/{name}", id: "runTool", summary: "Run a tool call that a model made",
			handler: handle(t.run), answer: "Observation", posts: true},
	}, shapes: shapes{"Tool": "name description input_schema:{any}"}}
}

type tools struct{ catalog *toolset.Catalog }

type listToolsInput struct {
	Toolsets string `query:"toolsets" doc:"What to add to the default tools: phases, supervisor, transcript, moderator, memory or all."`
	reading
}

func (t tools) list(q *request, in *listToolsInput) (jsonform.Object, error) {
	set, setErr := t.catalog.Select(in.Toolsets)
	settings, err := q.settings(in.reading)
	if err = cmp.Or(setErr, err); err != nil {
		return nil, err
	}
	const modelEndsItem = false
	set = set.ForJob(q.caller.Actor.Job, modelEndsItem)
	return jsonform.Obj("tools", jsonform.Each(set.OfferedBy(settings), func(tool toolset.Tool) jsonform.Object {
		return jsonform.Obj("name", tool.Name, "description", tool.Description, "input_schema", jsonform.Raw(tool.InputSchema))
	})), nil
}

type runToolInput struct {
	Name    string   `path:"name"`
	Input   verbatim `body:"input" doc:"The input that the model gave. The tool tells the model what is wrong with it."`
	NewsRev *uint64  `query:"news_rev" doc:"The news_rev of your last answer, if you keep your own position. The default is that of your agent or loop, or else that of your name."`
	Lease   *string  `query:"lease" doc:"For bb_post with to: the handle of the job whose model makes the call. It posts only while you hold that lease."`
	Call    string   `query:"call" doc:"With lease: as in POST /items, so that a later attempt of the job posts nothing twice."`
	During  []string `query:"during" doc:"With call: as in POST /items."`
	inLoop
}

func (t tools) run(q *request, in *runToolInput) (jsonform.Object, error) {
	if err := toolset.CheckSize(in.Input); err != nil {
		return nil, err
	}
	ctx := q.ctx
	switch held, err := q.parseLease(in.Lease); {
	case err != nil:
		return nil, err
	case held != nil:
		ctx = q.withCall(jobOf(held, ""), in.Call, in.During)
	case in.Call != "":
		return nil, callNeedsLease()
	}
	agent := &toolset.Agent{Caller: q.who(in.inLoop), Loops: q.loops, NewsRev: in.NewsRev, Principal: cmp.Or(q.caller.Actor.ActingFor, q.caller.Actor.Principal)}
	agent.Renew = true // a model cannot send heartbeats
	agent.Confine(q.caller.Actor.Job)
	seen, err := agent.WithNews(ctx, in.Name, in.Input, func(ctx context.Context) (*client.Observation, error) {
		return t.catalog.Call(ctx, agent, in.Name, in.Input)
	})
	if errors.Is(err, client.ErrNeedsLoop) {
		return nil, needsLoop()
	}
	if err != nil {
		return nil, err
	}
	// A program takes the status 200 to mean that it got an item or a phase's data. So these two tools get an
	// error status whenever they return neither. That does not confuse a model, which never sees the status.
	gotNothing := seen.Outcome != "ok" && (in.Name == "bb_claim" || in.Name == "phase_read")
	return q.observed(seen, agent.NewsRev, gotNothing || toolset.Failed(in.Name, seen))
}
