package mcpconfig

import (
	"fmt"
	"maps"
	"net/url"
	"runtime"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/gateway/toolset"
)

const (
	// HookFile is relative to the top of the Git work tree. Claude Code reads it there even if it starts in a
	// subdirectory or with --worktree.
	HookFile = ".claude/settings.local.json"
	// SharedHookFile is read only by a session that starts in its directory.
	SharedHookFile = ".claude/settings.json"
)

const hookTool = "claude_code_hook"

// Hooks returns the settings with which Claude Code asks the board for news between turns, and before an edit
// whether the file is locked. The hooks call s.URL. If that is empty, they call the bridge, the "raftboard mcp"
// process of the session.
func Hooks(s Server) Config {
	// With the default timeout, a node that hangs would stop the agent for ten minutes.
	news, edit := bridgeHook(10), []object{bridgeHook(10)}
	if s.URL != "" {
		news, edit = httpHook(s, 6, nil), []object{httpHook(s, 10, map[string]string{toolset.HookHeader: toolset.BeforeEdit})}
		if hasShell := runtime.GOOS != "windows"; hasShell {
			edit = append(edit, outageHook(s, 10))
		}
	}
	always := []object{{"hooks": []object{news}}}
	events := plain(object{"UserPromptSubmit": always, "PostToolBatch": always,
		"PreToolUse": []object{{"matcher": "Edit|Write|MultiEdit|NotebookEdit", "hooks": edit}}})
	return Config{
		syntax:      jsonSyntax{},
		document:    object{"hooks": events},
		combine:     func(document object) error { return combineHooks(document, events) },
		switchedOff: hooksSwitchedOff,
	}
}

func hooksSwitchedOff(merged object) string {
	if off, _ := merged["disableAllHooks"].(bool); off {
		return "disableAllHooks"
	}
	return ""
}

func bridgeHook(timeoutSeconds int) object {
	return object{"type": "mcp_tool", "server": serverName, "tool": hookTool, "timeout": timeoutSeconds, "input": object{
		"hook_event_name": "${hook_event_name}", "agent_id": "${agent_id}", "cwd": "${cwd}", "tool_name": "${tool_name}",
		"file_path": "${tool_input.file_path}", "notebook_path": "${tool_input.notebook_path}"}}
}

func httpHook(s Server, timeoutSeconds int, moreHeaders map[string]string) object {
	headers := s.headers("${%s}")
	maps.Copy(headers, moreHeaders)
	// The path is escaped, because a header holds only ASCII, and because Claude Code would expand a $NAME in it.
	if s.WorkTree != "" {
		headers["Raftboard-Work-Tree"] = url.QueryEscape(s.WorkTree)
	}
	hook := object{"type": "http", "url": s.URL, "headers": headers, "timeout": timeoutSeconds}
	if s.Token {
		hook["allowedEnvVars"] = []string{tokenVariable}
	}
	return hook
}

// outageMark ends the command of outageHook, so that a merge can tell it from the user's own hooks.
const outageMark = " # raftboard: warn if no node answers"

// outageHook warns of an edit while no node answers. Claude Code tells the model nothing of an HTTP hook that fails, and only a
// program on the agent's machine can speak then. It sends no token and reads only the status, so it need not check the certificate.
func outageHook(s Server, timeoutSeconds int) object {
	node, _, _ := strings.Cut(s.URL, "/v1/boards/")
	const oneLine = true
	warning := jsonform.AppendJSON(nil, toolset.HookEvent{Name: "PreToolUse"}.Unchecked("curl reached no node"), oneLine)
	quote := func(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
	command := fmt.Sprintf("curl -gks -m 6 -o /dev/null -w '%%{http_code}' %s | grep -q '^[234]' || printf %%s %s", quote(node+"/ui/"), quote(string(warning)))
	return object{"type": "command", "command": command + outageMark, "timeout": timeoutSeconds}
}

// combineHooks puts the new hooks in the place of raftboard's earlier ones, and keeps all others.
func combineHooks(document, events object) error {
	old, err := descend(document, "hooks")
	if err != nil {
		return err
	}
	for event := range events {
		if old[event] == nil {
			old[event] = []any{}
		}
	}
	for event, value := range old {
		ours, _ := events[event].([]any)
		groups, ok := value.([]any)
		if !ok && ours != nil {
			return fmt.Errorf("hooks.%s is not a list", event)
		}
		if combined := replaceHooks(groups, ours); len(combined) > 0 {
			old[event] = combined
		} else if len(groups) > 0 {
			delete(old, event)
		}
	}
	return nil
}

// replaceHooks takes raftboard's earlier hooks out of the groups of one event, and adds the groups in ours. These take the place of the
// first group that held only raftboard's hooks, or else go to the end.
func replaceHooks(groups, ours []any) (combined []any) {
	for _, value := range groups {
		group, _ := value.(object)
		hooks, _ := group["hooks"].([]any)
		others := slices.DeleteFunc(slices.Clone(hooks), isOurHook)
		switch {
		case len(others) == len(hooks): // the group has none of raftboard's hooks
			combined = append(combined, value)
		case len(others) == 0: // it has only raftboard's hooks
			combined = append(combined, ours...)
			ours = nil // they are added only once
		default:
			group["hooks"] = others
			combined = append(combined, group)
		}
	}
	return append(combined, ours...)
}

// MentionsHook tells whether the text of a file has one of raftboard's hooks.
func MentionsHook(text string) bool {
	return strings.Contains(text, `"`+hookTool+`"`) || strings.Contains(text, "/v1/boards/") && strings.Contains(text, `/hooks/claude-code"`)
}

func isOurHook(value any) bool {
	hook, _ := value.(object)
	address, _ := hook["url"].(string)
	command, _ := hook["command"].(string)
	callsBridge := hook["server"] == serverName && hook["tool"] == hookTool
	callsNode := strings.Contains(address, "/v1/boards/") && strings.HasSuffix(address, "/hooks/claude-code")
	warnsOfOutage := strings.HasSuffix(command, outageMark)
	return callsBridge || callsNode || warnsOfOutage
}
