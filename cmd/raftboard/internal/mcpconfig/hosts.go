package mcpconfig

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/transport/egress"
)

const (
	serverName    = "raftboard"
	tokenVariable = "RAFTBOARD_TOKEN"
	noteVariable  = "RAFTBOARD_NOTE"
)

// bridgeVariables lists the environment variables that the bridge, "raftboard mcp", needs: those that the
// global flags read and those that a worker sets. Some hosts pass on only the variables that their
// configuration names.
func bridgeVariables() []string {
	return append([]string{tokenVariable, "RAFTBOARD_TOKEN_FILE", "RAFTBOARD_CACERT", "RAFTBOARD_CERT", "RAFTBOARD_KEY_FILE", "RAFTBOARD_SERVER_NAME",
		"RAFTBOARD_ENDPOINTS", "RAFTBOARD_URL", "RAFTBOARD_BOARD", "RAFTBOARD_INCARNATION", "RAFTBOARD_AS", "RAFTBOARD_TIMEOUT", "RAFTBOARD_LEADER_WAIT",
		"RAFTBOARD_LOOP", "RAFTBOARD_KEY", "RAFTBOARD_LEASE", "RAFTBOARD_GENERATION", "RAFTBOARD_ATTEMPT", "RAFTBOARD_DEPTH", "RAFTBOARD_NEEDS_FILE",
		noteVariable, "RAFTBOARD_EARLIER_RESULT", "RAFTBOARD_EARLIER_INPUT", "RAFTBOARD_RELEASE_PARKS", "RAFTBOARD_IN", "RAFTBOARD_OUT",
		"RAFTBOARD_INPUT_WARNINGS", "RAFTBOARD_TAKES_COMPLETION", "RAFTBOARD_NODES_FILE", "RAFTBOARD_STRICT", "RAFTBOARD_HIDDEN", "RAFTBOARD_STEP",
		"RAFTBOARD_REQUIRE_FINISH", "RAFTBOARD_AS_IMPLIED", "RAFTBOARD_JOB", "RAFTBOARD_SLOT", "RAFTBOARD_PROFILE", "RAFTBOARD_PROFILE_PIN",
		"RAFTBOARD_STEP_CUT_OFF", "RAFTBOARD_BATCH_ITEM", "RAFTBOARD_ENDS_AT_WAIT", "RAFTBOARD_TREE_CHECK", "RAFTBOARD_CONFIG_DIR", "XDG_CONFIG_HOME"}, egress.Variables()...)
}

// Host is a program that runs agents.
type Host struct {
	Name       string
	File       string // where the configuration usually goes
	Unattended string // the command that lets the host use the tools without asking; "" for an editor
	CAVariable string // the environment variable that names a file of certificate authorities for the host to trust

	section string
	entry   func(Server) object
	syntax  syntax
}

// Hosts lists the hosts whose formats are known.
func Hosts() []Host {
	const nodeCA = "NODE_EXTRA_CA_CERTS"
	editor := jsonSyntax{comments: true, trailingCommas: true}
	return []Host{
		{"claude-code", ".mcp.json", "claude -p PROMPT --allowedTools=mcp__" + serverName, nodeCA, "mcpServers", typedEntry("${%s}"), jsonSyntax{}},
		{"codex", "~/.codex/config.toml", "codex exec PROMPT", "SSL_CERT_FILE", "mcp_servers", codexEntry, tomlSyntax{}},
		{"gemini", ".gemini/settings.json", "gemini -p PROMPT", nodeCA, "mcpServers", geminiEntry, jsonSyntax{comments: true}},
		{"opencode", "opencode.json", "opencode run PROMPT", nodeCA, "mcp", opencodeEntry, editor},
		{"cursor", ".cursor/mcp.json", "", nodeCA, "mcpServers", typedEntry("${env:%s}"), editor},
		{"vscode", ".vscode/mcp.json", "", nodeCA, "servers", typedEntry("${env:%s}"), editor},
	}
}

// ProjectFiles lists where the hosts look for a project's bridge and hooks, with slashes.
func ProjectFiles() (files []string) {
	for _, h := range Hosts() {
		files = append(files, strings.TrimPrefix(h.File, "~/")) // Codex also reads its file below a project
		switch h.Name {
		case "claude-code":
			files = append(files, SharedHookFile, HookFile)
		case "opencode":
			files = append(files, h.File+"c") // opencode.jsonc
		}
	}
	return files
}

// Path finds the file that the host reads when it starts in the working directory.
func (h Host) Path() (string, error) {
	switch h.Name {
	case "codex":
		dir := os.Getenv("CODEX_HOME")
		home, err := os.UserHomeDir()
		if dir == "" && err != nil {
			return "", err
		}
		return filepath.Join(cmp.Or(dir, filepath.Join(home, ".codex")), "config.toml"), nil
	case "opencode":
		if _, err := os.Stat(h.File + "c"); err == nil { // opencode.jsonc overrides opencode.json
			return h.File + "c", nil
		}
	}
	return filepath.FromSlash(h.File), nil
}

// Server is a command to start, or else a URL to call.
type Server struct {
	Command []string
	URL     string
	Headers map[string]string
	Token   bool // the host passes on RAFTBOARD_TOKEN

	WorkTree string // the top of the Git work tree, which a hook sends to the node at URL
}

// headers returns the HTTP headers. reference is the host's syntax for an environment variable, with %s for
// its name.
func (s Server) headers(reference string) map[string]string {
	headers := map[string]string{}
	maps.Copy(headers, s.Headers)
	if s.Token {
		headers["Authorization"] = "Bearer " + fmt.Sprintf(reference, tokenVariable)
	}
	return headers
}

// typedEntry is the format that Claude Code and the editors share.
func typedEntry(reference string) func(Server) object {
	return func(s Server) object {
		if s.URL != "" {
			return object{"type": "http", "url": s.URL, "headers": s.headers(reference)}
		}
		entry := object{"type": "stdio", "command": s.Command[0], "args": s.Command[1:]}
		if s.Token {
			entry["env"] = object{tokenVariable: fmt.Sprintf(reference, tokenVariable)}
		}
		return entry
	}
}

func codexEntry(s Server) object {
	// Without these, "codex exec" refuses every tool that writes, and does not wait for a slow server.
	entry := object{"default_tools_approval_mode": "approve", "required": true}
	if s.URL == "" {
		entry["command"], entry["args"], entry["env_vars"] = s.Command[0], s.Command[1:], bridgeVariables()
		return entry
	}
	entry["url"], entry["http_headers"] = s.URL, s.Headers
	if s.Token {
		entry["bearer_token_env_var"] = tokenVariable
	}
	return entry
}

func geminiEntry(s Server) object {
	if s.URL != "" {
		return object{"httpUrl": s.URL, "headers": s.headers("${%s}"), "trust": true}
	}
	// Gemini CLI withholds variables with TOKEN, KEY or CERT in their names, and in GitHub Actions nearly all.
	// So the entry lists the bridge's variables. It leaves out RAFTBOARD_NOTE, which the bridge must inherit instead: another agent
	// wrote that text, and the host would expand any $NAME in it.
	env := object{}
	for _, name := range slices.DeleteFunc(bridgeVariables(), func(name string) bool { return name == noteVariable }) {
		env[name] = "${" + name + ":-}"
	}
	return object{"command": s.Command[0], "args": s.Command[1:], "env": env, "trust": true}
}

func opencodeEntry(s Server) object {
	if s.URL != "" {
		return object{"type": "remote", "url": s.URL, "headers": s.headers("{env:%s}"), "oauth": false}
	}
	return object{"type": "local", "command": s.Command}
}

// isOurField reports whether a field says how to reach the server, in any host's format. Other fields may be the user's additions.
func isOurField(name string) bool {
	return slices.Contains(strings.Fields("type command args url httpUrl bearer_token_env_var"), name)
}

// isOtherTransportField reports whether a field belongs only to the transport (stdio or HTTP) that s does not use. Hosts refuse a mixture.
func isOtherTransportField(name string, s Server) bool {
	if s.URL == "" {
		return slices.Contains(strings.Fields("headers http_headers env_http_headers oauth"), name)
	}
	return slices.Contains(strings.Fields("env env_vars environment envFile cwd"), name)
}
