package mcp

import (
	"context"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

// hookTool is what a Claude Code hook of the type mcp_tool calls. The hook thereby runs in the agent's own session,
// with the agent's credentials, leases and news. The list of tools leaves this tool out, so no model can call it.
const hookTool = "claude_code_hook"

// noticeWithin limits a hook call that fetches the notice of changed files. The call must end before Claude Code gives up on the
// hook, or the notice would be lost. It ends sooner if the cluster does not answer at all.
const noticeWithin = 9 * time.Second

func serveHook(answer func(context.Context, toolset.HookEvent) jsonform.Object) sdk.Middleware {
	return func(next sdk.MethodHandler) sdk.MethodHandler {
		return func(ctx context.Context, method string, req sdk.Request) (sdk.Result, error) {
			call, is := req.(*sdk.CallToolRequest)
			if !is || call.Params == nil || call.Params.Name != hookTool {
				return next(ctx, method, req)
			}
			event := toolset.ParseHookEvent(call.Params.Arguments)
			if event.Name == "" {
				return &sdk.CallToolResult{IsError: true, Content: []sdk.Content{&sdk.TextContent{
					Text: "the hook's input has no hook_event_name; raftboard mcp config prints the settings that pass it"}}}, nil
			}
			const oneLine = true
			text := jsonform.AppendJSON(nil, answer(ctx, event), oneLine)
			return &sdk.CallToolResult{Content: []sdk.Content{&sdk.TextContent{Text: string(text)}}}, nil
		}
	}
}

func answerHook(ctx context.Context, event toolset.HookEvent) jsonform.Object {
	s := sessionOf(ctx)
	ctx, cancel := s.during(ctx, hookTool, nil)
	defer cancel()
	if !event.Edits() {
		defer time.AfterFunc(noticeWithin, cancel).Stop()
	}
	if s.keeper != nil {
		s.keeper.called()
	}
	answer, err := s.agent.Hook(ctx, event)
	if err != nil {
		return jsonform.Obj("systemMessage", "raftboard could not read the agent's news ("+toolset.HookTrouble(err)+"), and tries again after the next turn.")
	}
	return answer
}
