package toolset

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"strings"

	"raftboard/client"
	"raftboard/internal/modeltext"
	"raftboard/internal/tooldef"
	wirepb "raftboard/transport/pb"
)

// clientTools are the tools that the Go client runs for the gateway.
func clientTools() (tools []Tool) {
	for _, d := range tooldef.All(MaxWait) {
		tools = append(tools, Tool{Tool: client.Tool{Name: d.Name, Description: d.Description, InputSchema: d.Schema}, Effect: d.Effect, surface: d.Surface,
			run: func(ctx context.Context, a *Agent, input []byte) (*client.Observation, error) {
				return useClientTool(ctx, a, d.Name, input)
			}})
	}
	return tools
}

func useClientTool(ctx context.Context, a *Agent, name string, input []byte) (seen *client.Observation, err error) {
	meant := name
	if name == modeltext.MemoryTool {
		meant, _, _ = client.MemoryTool(input) // UseTool reports a bad input
	}
	switch meant {
	case "bb_list", "bb_read":
		seen, err = a.board().UseTool(ctx, name, input)
		return WithAdvice(name, seen), err
	case "mem_wait":
		input = capTimeout(input)
	case "bb_write", "bb_append":
		if a, err = a.asHolder(ctx, input); err != nil {
			return nil, err
		}
	}
	err = a.write(ctx, func(ctx context.Context, w writer) (err error) {
		seen, err = w.UseTool(ctx, name, input)
		return err
	})
	return WithAdvice(name, seen), err
}

// WithAdvice names the next call where the client only says what is wrong with an input.
func WithAdvice(name string, seen *client.Observation) *client.Observation {
	if seen != nil && seen.Outcome == "bad_request" && !strings.HasPrefix(seen.Text, seen.Outcome) {
		return Explain(name, badInput("%s", seen.Text))
	}
	return seen
}

// capTimeout limits the timeout of mem_wait. It leaves a bad input for the tool to refuse.
func capTimeout(input []byte) []byte {
	var fields map[string]any
	in := struct{ Timeout float64 }{MaxWait.Seconds()}
	if json.Unmarshal(input, &fields) != nil || json.Unmarshal(input, &in) != nil {
		return input
	}
	capped := map[string]any{"timeout": min(in.Timeout, MaxWait.Seconds())}
	maps.DeleteFunc(fields, func(name string, _ any) bool { return strings.EqualFold(name, "timeout") })
	maps.Copy(capped, fields)
	input, _ = json.Marshal(capped) // it was decoded from JSON
	return input
}

// asHolder lets a caller without a loop write under its claim, whose loop only the board knows. The
// board still checks the principal and the generation.
func (a *Agent) asHolder(ctx context.Context, input []byte) (*Agent, error) {
	var in struct {
		Key        string
		Generation float64
		ForClaim   string `json:"for_claim"`
	}
	if a.hasLoop() || !bytes.Contains(input, []byte("generation")) || json.Unmarshal(input, &in) != nil || in.Generation == 0 {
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
