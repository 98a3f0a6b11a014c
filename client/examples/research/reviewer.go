package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client/examples/harness"
)

// invalidateOverMCP starts the MCP bridge, `raftboard mcp`, and calls its tool bb_steer as an application with a model would.
func invalidateOverMCP(ctx context.Context, h *harness.Host, ref, why string) error {
	arguments, err := json.Marshal(map[string]any{"action": "invalidate", "keys": []string{ref}, "note": why})
	if err != nil {
		return err
	}
	bridge, err := h.Command(ctx, "mcp", "--as", "reviewer")
	if err != nil {
		return err
	}
	bridge.Stderr = os.Stderr
	session, err := mcp.NewClient(&mcp.Implementation{Name: "research", Version: "1"}, nil).Connect(ctx, &mcp.CommandTransport{Command: bridge}, nil)
	if err != nil {
		return fmt.Errorf("starting raftboard mcp: %w", err)
	}
	defer func() { _ = session.Close() }()
	h.Say("reviewer", "calls bb_steer "+string(arguments))
	answer, err := session.CallTool(ctx, &mcp.CallToolParams{Name: "bb_steer", Arguments: json.RawMessage(arguments)})
	if err != nil {
		return fmt.Errorf("calling bb_steer: %w", err)
	}
	var said string
	for _, content := range answer.Content {
		if text, ok := content.(*mcp.TextContent); ok {
			said += text.Text + "\n"
		}
	}
	if answer.IsError {
		return fmt.Errorf("bb_steer did not invalidate %s: %s", ref, said)
	}
	outcome, _, _ := strings.Cut(said, "\n") // the rest is advice for a model
	h.Say("reviewer", outcome)
	return nil
}
