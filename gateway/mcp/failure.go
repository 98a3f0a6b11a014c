package mcp

import (
	"context"
	"io"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

// ServeFailure is Serve for a bridge whose settings cannot be used. It lists the tools, and each one answers with the cause.
func (b Bridge) ServeFailure(ctx context.Context, cause string, in io.Reader, out io.Writer) error {
	catalog := toolset.NewCatalog()
	set, err := catalog.Select(b.Toolsets)
	if err != nil { // the list of toolsets may itself be the bad setting, so fall back to the default tools
		set, _ = catalog.Select("")
	}
	text := "raftboard is not connected, and none of its tools works in this session. " +
		"If you need them, ask your user to correct this and to start the session again: " + cause
	server := sdk.NewServer(&sdk.Implementation{Name: "raftboard", Version: b.Version}, &sdk.ServerOptions{
		Instructions: text, Capabilities: &sdk.ServerCapabilities{Tools: &sdk.ToolCapabilities{}}})
	for _, t := range set.WithGuide(nil) {
		server.AddTool(describeTool(t), func(context.Context, *sdk.CallToolRequest) (*sdk.CallToolResult, error) {
			return &sdk.CallToolResult{IsError: true, Content: []sdk.Content{&sdk.TextContent{Text: "unavailable: " + text}}}, nil
		})
	}
	server.AddReceivingMiddleware(serveHook(func(_ context.Context, event toolset.HookEvent) jsonform.Object {
		if event.Edits() {
			return event.Unchecked(cause)
		}
		return jsonform.Object{}
	}))
	return server.Run(ctx, newStdio(in, out, func() {}))
}
