package mcpconfig

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var (
	bridge = Server{Command: []string{"rb", "mcp"}}
	node   = Server{URL: "https://n1/mcp", Headers: map[string]string{"Raftboard-Agent": "ann"}, Token: true}
)

func host(name string) Host {
	return Hosts()[slices.IndexFunc(Hosts(), func(h Host) bool { return h.Name == name })]
}

func merge(t *testing.T, c Config, text string) Merged {
	t.Helper()
	merged, err := c.Merge(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if again, err := c.Merge(merged.Text); err != nil || again.Text != merged.Text || again.Replaced != nil {
		t.Errorf("a second merge made %+v of\n%s\nerror: %v", again, merged.Text, err)
	}
	return merged
}

func TestAMergeIntoNothingWritesWhatIsPrinted(t *testing.T) {
	configs := []Config{Hooks(Server{}), Hooks(Server{URL: "https://n1/v1/boards/b/hooks/claude-code"})}
	for _, h := range Hosts() {
		configs = append(configs, h.Config(bridge), h.Config(node))
	}
	for _, c := range configs {
		if diff := cmp.Diff(Merged{Text: c.String() + "\n"}, merge(t, c, "")); diff != "" {
			t.Error(diff)
		}
	}
}

func TestAMergeChangesOnlyWhatDiffers(t *testing.T) {
	for _, c := range []struct {
		name               string
		config             Config
		old, want, changed string
	}{
		{"comments, tabs and large numbers", host("opencode").Config(bridge), `// mine
{
	"z": 12345678901234567890, /* big */
	"mcp": {
		"other": {"a": "\u00e9"}, // last
	},
}
// end`, `// mine
{
	"z": 12345678901234567890, /* big */
	"mcp": {
		"other": {"a": "\u00e9"}, // last
		"raftboard": {
			"command": [
				"rb",
				"mcp"
			],
			"type": "local"
		}
	},
}
// end`, ""},
		{"another transport", host("vscode").Config(bridge), `{
  "servers": {
    "raftboard": {
      "timeout": 5, // why
      "url": "https://n1",
      "type": "http" ,
      "headers": {}
    }
  }
}`, `{
  "servers": {
    "raftboard": {
      "timeout": 5, // why
      "type": "stdio",
      "args": [
        "mcp"
      ],
      "command": "rb"
    }
  }
}`, "servers.raftboard.headers servers.raftboard.type servers.raftboard.url"},
		{"a table among others", host("codex").Config(node), `note = """
[mcp_servers.raftboard]
"""
ratio = nan
[mcp_servers."raftboard"] # the board
args = [
  "mcp", # ]
]
# slow
tool_timeout_sec = 90
command = 'rb'
[mcp_servers.raftboard.env]
A = "b"
[mcp_servers.raftboard.tools.bb_steer]
approval_mode = "prompt"
[mcp_servers.other]
command = "x"`, `note = """
[mcp_servers.raftboard]
"""
ratio = nan
[mcp_servers."raftboard"] # the board
url = "https://n1/mcp"
bearer_token_env_var = "RAFTBOARD_TOKEN"
http_headers.Raftboard-Agent = "ann"
default_tools_approval_mode = "approve"
required = true
# slow
tool_timeout_sec = 90
[mcp_servers.raftboard.tools.bb_steer]
approval_mode = "prompt"
[mcp_servers.other]
command = "x"`, "mcp_servers.raftboard.args mcp_servers.raftboard.command mcp_servers.raftboard.env"},
		{"no last line break", host("codex").Config(node), "a = 1\n# end", "a = 1\n# end\n\n" + host("codex").Config(node).String() + "\n", ""},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			got := merge(t, c.config, strings.ReplaceAll(c.old, "\n", newline))
			if diff := cmp.Diff(strings.ReplaceAll(c.want, "\n", newline), got.Text); diff != "" || strings.Join(got.Replaced, " ") != c.changed {
				t.Errorf("%s with %q: replaced %q\n%s", c.name, newline, got.Replaced, diff)
			}
		}
	}
}

func TestAMergeKeepsWhatTheUserAddedToTheEntry(t *testing.T) {
	for _, c := range []struct {
		config           Config
		old, stays, goes string
	}{
		{host("codex").Config(bridge), "[mcp_servers.raftboard]\nenv_vars = ['MINE', {name = 'B'}]", `["MINE",{name = "B"},"RAFTBOARD_TOKEN",`, "'MINE'"},
		{host("codex").Config(node), "[mcp_servers.raftboard]\nhttp_headers = {'X.Y' = 'z', Raftboard-As = 'bob'}", `http_headers."X.Y" = "z"`, "bob"},
		{host("gemini").Config(bridge), `{"mcpServers":{"raftboard":{"env":{"MINE":"1"},"args":["old"]}}}`, `"MINE":"1"`, "old"},
		{host("cursor").Config(node), `{"mcpServers":{"raftboard":{"headers":{"X":"1","Raftboard-As":"bob"}}}}`, `"X":"1"`, "bob"},
		{Hooks(Server{}), `{"hooks":{"PreToolUse":[{"matcher":"Bash","hooks":[{"command":"mine"}]}],
			"Stop":[{"hooks":[{"url":"http://n/v1/boards/b/hooks/claude-code"}]}]}}`, `{"matcher":"Bash","hooks":[{"command":"mine"}]}`, "Stop"},
		{Hooks(Server{}), `{"hooks":{"PostToolBatch":[{"hooks":[{"command":"mine"},{"url":"http://n/v1/boards/b/hooks/claude-code"}]}]}}`, "mine", "http:"},
	} {
		if got := merge(t, c.config, c.old).Text; !strings.Contains(got, c.stays) || strings.Contains(got, c.goes) {
			t.Errorf("%s became\n%s\nwant %s, and no %s", c.old, got, c.stays, c.goes)
		}
	}
}

func TestAMergeRefusesWhatItOrTheHostCannotRead(t *testing.T) {
	for _, c := range []struct{ host, text, want string }{
		{"claude-code", "{\n\"key\": hunter2}", "not valid JSON at line 2, column 8"},
		{"claude-code", "{\n// hunter2\n}", "line 2 has a comment"},
		{"gemini", "{ // fine\n\"a\": [1 /* fine */,]}", "line 2 has a comma"},
		{"vscode", "[]", "not hold a JSON object"},
		{"vscode", "{}\n{}", "line 2 has a second value"},
		{"vscode", "{\n“a”: 1}", "line 2 has a single or typographic quote"},
		{"vscode", "{", "not valid JSON at line 2"},
		{"vscode", `{"servers":[]}`, "servers is a list"},
		{"codex", "a = 1\nkey = hunter2", "not valid TOML at line 2"},
		{"codex", "a = 1\nb =\u00a02", "line 2, column 4, where it has a no-break space"},
		{"codex", "\u00a0a = 1", "a no-break space"},
		{"codex", "a\u00a0= 1", "a no-break space"},
		{"codex", "a = 1\u00a0\n", "a no-break space"},
		{"codex", "a = \"é\"\u200b\n", "an invisible character (U+200B)"},
		{"codex", "a = “b”", "a typographic quote"},
		{"codex", `a = "C:\Users\ann"`, "a backslash that is not doubled"},
		{"codex", "[a]\n[a]", "not valid TOML"},
		{"codex", "[[mcp_servers]]", "mcp_servers is a list"},
		{"codex", "\nmcp_servers = {x = {command = 'hunter2'}}", "line 2 defines the servers inline"},
		{"codex", "[mcp_servers]\nraftboard.command = 'x'", "line 2 defines the servers inline"},
	} {
		_, err := host(c.host).Config(bridge).Merge(c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s, %q: got %v, want %s", c.host, c.text, err, c.want)
		}
	}
}
