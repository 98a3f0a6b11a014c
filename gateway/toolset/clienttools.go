package toolset

import (
	"cmp"
	"context"
	"strings"

	"raftboard/client"
	"raftboard/client/tooldef"
	wirepb "raftboard/transport/pb"
)

// clientTools are the tools that the Go client runs for the gateway.
func clientTools(defs []tooldef.Def) (tools []Tool) {
	for _, d := range defs {
		if d.Name == "bb_read" {
			tools = append(tools, readTool(d))
			continue
		}
		tools = append(tools, Tool{Tool: client.Tool{Name: d.Name, Description: d.Description, InputSchema: d.Schema}, Effect: d.Effect, surface: d.Surface,
			run: func(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
				return useClientTool(ctx, a, d, input)
			}})
	}
	return tools
}

func useClientTool(ctx context.Context, a *Agent, d tooldef.Def, input []byte) (seen *client.Observation, err error) {
	ctx, name := tooldef.WithLongestWait(ctx, maxWait), d.Name
	switch name {
	case "bb_list", "bb_read", "bb_search":
		seen, err = a.board().UseTool(ctx, name, input)
		return WithAdvice(name, seen), err
	case "bb_write", "bb_append":
		if a, err = a.asHolder(ctx, d.Schema, input); err != nil {
			return nil, err
		}
	}
	err = a.write(ctx, func(ctx context.Context, w writer) (err error) {
		if loop, inLoop := w.(*client.Loop); inLoop {
			var stop func()
			ctx, stop = a.EndingOnNews(ctx, loop)
			defer stop()
		}
		seen, err = w.UseTool(ctx, name, input)
		return err
	})
	return WithAdvice(name, seen), err
}

// WithAdvice rewords the Go client's refusal of a bad input. The client says only what is wrong, and
// WithAdvice adds which tool to call next.
func WithAdvice(name string, seen *client.Observation) *client.Observation {
	if seen != nil && seen.Outcome == "bad_request" && !strings.HasPrefix(seen.Text, seen.Outcome) {
		return Explain(name, badInput("%s", seen.Text))
	}
	return seen
}

// asHolder prepares a write under a claim, which must be sent in the loop (the session) that holds the claim. If the caller
// names no loop, asHolder asks the board which loop that is, and returns a copy of the agent that uses it. The
// board still checks the principal and the generation.
func (a *Agent) asHolder(ctx context.Context, schema, input []byte) (*Agent, error) {
	var in struct {
		Key        string
		Generation float64
		ForClaim   string `json:"for_claim"`
	}
	if a.hasLoop() || tooldef.Decode(schema, input, &in) != nil || in.Generation == 0 {
		return a, nil
	}
	me, err := a.principal(ctx)
	if err != nil {
		return nil, err
	}
	held, _, err := a.board().Leases(ctx, &wirepb.LeasesQuery{Pattern: cmp.Or(in.ForClaim, in.Key), Holder: me, Limit: 1}, client.ReadOptions{})
	holder := *a
	for _, row := range held.GetLeases() {
		holder.Loop = row.Lease.Loop
	}
	return &holder, err
}
