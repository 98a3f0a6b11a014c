package mcpconfig

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const tokenVariable = "RAFTBOARD_TOKEN"

// Host is a program that runs agents.
type Host struct {
	Name string
	File string // where the configuration goes

	section  string
	variable string // how it refers to a variable; "" for Codex, which has fields for that
}

// Hosts lists the hosts whose formats are known.
func Hosts() []Host {
	return []Host{
		{"claude-code", ".mcp.json", "mcpServers", "${%s}"},
		{"codex", "~/.codex/config.toml", "mcp_servers", ""},
		{"cursor", ".cursor/mcp.json", "mcpServers", "${env:%s}"},
		{"vscode", ".vscode/mcp.json", "servers", "${env:%s}"},
	}
}

// Server is a command to start, or else a URL to call.
type Server struct {
	Command []string
	URL     string
	Headers map[string]string
	Token   bool // the host passes on RAFTBOARD_TOKEN
}

type object = map[string]any

// Config returns the text for the host's file.
func (h Host) Config(s Server) string {
	if h.variable == "" {
		return h.toml(s)
	}
	entry := object{"type": "http", "url": s.URL, "headers": h.headers(s)}
	if s.URL == "" {
		entry = object{"type": "stdio", "command": s.Command[0], "args": s.Command[1:]}
		if s.Token {
			entry["env"] = object{tokenVariable: fmt.Sprintf(h.variable, tokenVariable)}
		}
	}
	return encode(object{h.section: object{"raftboard": entry}}, "  ")
}

// Hooks returns the settings with which Claude Code asks s.URL for notices.
func (h Host) Hooks(s Server) string {
	// With the default timeout, a node that hangs would stop the agent for ten minutes.
	hook := object{"type": "http", "url": s.URL, "headers": h.headers(s), "timeout": 2}
	if s.Token {
		hook["allowedEnvVars"] = []string{tokenVariable}
	}
	always := []object{{"hooks": []object{hook}}}
	return encode(object{"hooks": object{"UserPromptSubmit": always, "PostToolBatch": always}}, "  ")
}

func (h Host) headers(s Server) map[string]string {
	headers := map[string]string{}
	if maps.Copy(headers, s.Headers); s.Token {
		headers["Authorization"] = "Bearer " + fmt.Sprintf(h.variable, tokenVariable)
	}
	return headers
}

func (h Host) toml(s Server) string {
	text := "[" + h.section + ".raftboard]"
	set := func(key string, value any) { text += "\n" + key + " = " + encode(value, "") }
	if s.URL == "" {
		set("command", s.Command[0])
		if set("args", s.Command[1:]); s.Token {
			set("env_vars", []string{tokenVariable})
		}
		return text
	}
	if set("url", s.URL); s.Token {
		set("bearer_token_env_var", tokenVariable)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		set("http_headers."+name, s.Headers[name])
	}
	return text
}

// encode writes JSON. Its strings and arrays are TOML too, once the delete character is escaped.
func encode(value any, indent string) string {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", indent)
	_ = encoder.Encode(value) // maps, lists, strings and integers always encode
	return strings.ReplaceAll(strings.TrimSpace(out.String()), "\x7f", `\u007f`)
}
