package agents

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/mcpconfig"
)

type mcpConfigOptions struct {
	mcpOptions
	url  string
	hook bool
}

func (a *app) mcpConfigCommand() *cobra.Command {
	var o mcpConfigOptions
	var hosts []string
	for _, h := range mcpconfig.Hosts() {
		hosts = append(hosts, h.Name)
	}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "config " + strings.Join(hosts, "|"), Short: "Print the configuration that connects an agent's host",
		Long: `The host then starts the bridge with this command's endpoints, board, name and certificates. No
token is printed: the configuration refers to RAFTBOARD_TOKEN or --token-file.`,
		Example: `raftboard mcp config claude-code --as scout
raftboard mcp config codex --url http://127.0.0.1:8972 --agent scout`,
		Args: cobra.ExactArgs(1),
		Run: func(_ context.Context, args []string) error {
			i := slices.Index(hosts, args[0])
			if i < 0 {
				return exitcode.Usagef(a.console.Hint("{mcp-config claude-code}"), "%q is none of %s", args[0], strings.Join(hosts, ", "))
			}
			return a.printMCPConfig(mcpconfig.Hosts()[i], o, c.Flags())
		}})
	c.ValidArgs = hosts
	o.declare(c.Flags())
	c.Flags().StringVar(&o.url, "url", "", "make the host call a node at this HTTP address (default: start the bridge)")
	c.Flags().BoolVar(&o.hook, "hook", false, "print Claude Code's hook for notices of changed files instead; needs --url and --agent")
	return c
}

func (a *app) printMCPConfig(host mcpconfig.Host, o mcpConfigOptions, fs *pflag.FlagSet) error {
	err := o.check(fs)
	if err == nil && a.g.As != "" {
		_, err = a.g.WhoAmI()
	}
	server := mcpconfig.Server{Token: a.g.Token != "" && a.g.TokenFile == ""}
	switch {
	case err != nil:
	case o.hook && (host.Name != "claude-code" || o.url == "" || o.agent == ""):
		err = exitcode.Usagef(a.console.Hint("{mcp-config claude-code --hook --url http://127.0.0.1:8972 --agent scout}"),
			"--hook is for claude-code, and needs --url and the --agent of its MCP configuration")
	case o.url == "":
		server.Command, err = a.bridgeCommand(fs)
	default:
		o.agent = cmp.Or(o.agent, a.g.AsName(), host.Name)
		server, err = a.httpServer(o)
	}
	if err != nil {
		return err
	}
	text, file := host.Config(server), host.File
	if o.hook {
		text, file = host.Hooks(server), ".claude/settings.json"
	}
	_, err = fmt.Fprintln(a.console.Stdout, text)
	a.console.Warn("add this to %s", file)
	if server.Token {
		a.console.Warn("export RAFTBOARD_TOKEN before you start the host")
	}
	if o.url != "" && a.g.TLS.CA != "" {
		a.console.Warn("the host must trust %s: for most hosts, name it in NODE_EXTRA_CA_CERTS or SSL_CERT_FILE", cli.FromRoot(a.g.TLS.CA))
	}
	if o.agent != "" {
		a.console.Warn("all sessions under the name %s count as one agent: give each its own --agent", o.agent)
	}
	return err
}

// bridgeCommand repeats the flags of this command line. Its paths are absolute, because a host has
// its own directory and PATH.
func (a *app) bridgeCommand(fs *pflag.FlagSet) ([]string, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := []string{binary, "mcp"}
	for _, name := range []string{"endpoints", "board", "as", "agent", "toolsets", "timeout", "server-name", "cacert", "cert", "key", "token-file"} {
		value := fs.Lookup(name).Value.String()
		if !fs.Changed(name) || value == "" {
			continue
		}
		switch name {
		case "endpoints":
			value = strings.Join(a.g.Endpoints, ",")
		case "cacert", "cert", "key", "token-file":
			if value, err = filepath.Abs(value); err != nil {
				return nil, err
			}
		}
		command = append(command, "--"+name, value)
	}
	return command, nil
}

func (a *app) httpServer(o mcpConfigOptions) (mcpconfig.Server, error) {
	u, err := url.Parse(o.url)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery+u.Fragment != "" {
		return mcpconfig.Server{}, exitcode.Usagef("--url http://127.0.0.1:8972", "--url must be an http or https address without a password or a query")
	}
	if u.Scheme == "http" && a.g.Token+a.g.TokenFile != "" {
		return mcpconfig.Server{}, exitcode.Usagef("use https in --url, or leave the token out", "a token is sent only over TLS")
	}
	u.Path = strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), "/mcp")
	if o.hook {
		u.Path += "/v1/boards/" + a.g.Board + "/hooks/claude-code"
	} else {
		query := url.Values{"board": {a.g.Board}}
		if o.toolsets != "" {
			query.Set("toolsets", o.toolsets)
		}
		u.Path, u.RawQuery = u.Path+"/mcp", query.Encode()
	}
	headers := map[string]string{"Raftboard-Agent": o.agent}
	if a.g.As != "" {
		headers["Raftboard-As"] = a.g.As
	}
	return mcpconfig.Server{URL: u.String(), Headers: headers, Token: u.Scheme == "https"}, nil
}
