package agents

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client/profile"
	"raftboard/client/worker/workpath"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/mcpconfig"
	"raftboard/internal/hint"
)

// A host is the program that runs an agent, such as Claude Code. It either starts the bridge ("raftboard mcp") as its MCP server,
// or calls a node over HTTP.

type mcpConfigOptions struct {
	mcpOptions
	url, file   string
	hook, merge bool
}

func (a *app) mcpConfigCommand() *cobra.Command {
	var o mcpConfigOptions
	var hosts []string
	for _, h := range mcpconfig.Hosts() {
		hosts = append(hosts, h.Name)
	}
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "config " + strings.Join(hosts, "|"), Short: "Print the configuration that connects an agent's host",
		Long: `The host then starts the bridge with this command's profile, endpoints, board, name and certificates. No
token is printed: the configuration refers to the profile, RAFTBOARD_TOKEN or --token-file. It lets the agent use
the board's tools without asking, except in Claude Code, which needs --allowedTools=mcp__raftboard.

--merge keeps a file out of Git by listing it in .git/info/exclude. If Git already tracks the file, it gets the
command "raftboard" in place of this machine's path.`,
		Example: `raftboard mcp config claude-code --as scout --merge
raftboard mcp config codex --url http://127.0.0.1:8972 --agent scout`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			i := slices.Index(hosts, args[0])
			if i < 0 {
				return exitcode.Usagef(a.console.Hint("{mcp-config claude-code}"), "%q is none of %s", args[0], strings.Join(hosts, ", "))
			}
			return a.printMCPConfig(ctx, mcpconfig.Hosts()[i], o, c.Flags())
		}})
	c.ValidArgs = hosts
	o.declare(c.Flags())
	c.Flags().StringVar(&o.url, "url", "", "make the host call a node at this HTTP address (default: start the bridge)")
	c.Flags().BoolVar(&o.hook, "hook", false, "print Claude Code's hook instead, which brings news and refuses edits of locked files")
	c.Flags().BoolVar(&o.merge, "merge", false, "add the configuration to the host's file instead of printing it, and keep the rest of that file")
	c.Flags().StringVar(&o.file, "file", "", "merge into this file (default: the one that the host reads in this directory)")
	return c
}

func (a *app) printMCPConfig(ctx context.Context, host mcpconfig.Host, o mcpConfigOptions, fs *pflag.FlagSet) error {
	if err := o.check(fs); err != nil {
		return err
	}
	if a.g.As != "" {
		if _, err := a.g.WhoAmI(); err != nil {
			return err
		}
	}
	// A profile's cluster always has TLS, so no profile applies to a plain http:// address.
	if !strings.HasPrefix(o.url, "http://") {
		if err := a.remote.SignIn(); err != nil {
			return err
		}
	}
	var err error
	server := mcpconfig.Server{Token: a.g.Token != "" && a.g.TokenFile == ""}
	switch {
	case o.hook && host.Name != "claude-code":
		err = exitcode.Usagef(a.console.Hint("{mcp-config claude-code --hook}"), "--hook is only for claude-code")
	case o.hook && o.url != "" && o.agent == "":
		err = exitcode.Usagef(a.console.Hint("{mcp-config claude-code --hook --url http://127.0.0.1:8972 --agent scout}"),
			"--hook with --url needs the --agent of its MCP configuration")
	case o.hook && o.url == "":
		server.Token = false // the hook calls the bridge, which has its own configuration
	case o.url == "":
		server.Command, err = a.bridgeCommand(fs)
	default:
		// We make up no name for the loop, because all sessions of the host would share it, and be granted each other's items and locks.
		o.agent = cmp.Or(o.agent, a.g.AsName())
		server, err = a.httpServer(host, o)
	}
	if err != nil {
		return err
	}
	if err := a.checkLoginMayActAs(ctx, o); err != nil {
		return err
	}
	if o.merge || fs.Changed("file") {
		err = a.mergeMCPConfig(ctx, host, server, o, fs.Changed("file"))
	} else {
		config, file := o.config(host, server)
		_, err = fmt.Fprintln(a.console.Stdout, config)
		a.console.Warn("add this to %s, or let --merge do that", file)
	}
	if err != nil {
		return err
	}
	a.warnOfHostQuirks(host, o)
	a.adviseOnMCPLogin(host, server, o)
	return nil
}

// warnOfHostQuirks says what the user must know about this particular host.
func (a *app) warnOfHostQuirks(host mcpconfig.Host, o mcpConfigOptions) {
	if host.Unattended != "" && !o.hook {
		a.console.Warn("to run the agent unattended: %s", host.Unattended)
	}
	if host.Name == "codex" && o.url != "" {
		a.console.Warn("Codex will start in no project while this node is down or refuses its token; without --url, it does")
	}
	if host.Name == "gemini" {
		a.console.Warn("Gemini CLI reads a project's settings only if you have trusted its folder, or %s", hint.Local.Export("GEMINI_CLI_TRUST_WORKSPACE", "true"))
	}
}

// adviseOnMCPLogin says how the host gets its token and the CA's certificate, and how to name its agents.
func (a *app) adviseOnMCPLogin(host mcpconfig.Host, server mcpconfig.Server, o mcpConfigOptions) {
	p := a.g.ProfileInUse()
	// foreign means that --url names no node of the profile, and that the user has not chosen that profile with --profile. The advice
	// then does not point to the profile's token, because the host would send it to whatever server is at --url.
	foreign := p != nil && !a.g.Typed("profile") && !slices.ContainsFunc(p.URLs, func(own string) bool { return sameServer(own, o.url) })
	needsProfileToken := server.Token && p != nil && a.g.TokenFile == p.TokenFile()
	if needsProfileToken && !foreign {
		file := hint.Quote(p.TokenFile())
		a.console.Warn("the host cannot read the profile %s, so before you start it: %s", p.Name,
			hint.Local.Choose("export RAFTBOARD_TOKEN=$(cat "+file+")", "$env:RAFTBOARD_TOKEN = Get-Content -LiteralPath "+file))
	} else if server.Token {
		a.console.Warn("%s before you start the host", hint.Local.Choose("export RAFTBOARD_TOKEN", "set $env:RAFTBOARD_TOKEN"))
	}
	if needsProfileToken && foreign {
		a.console.Warn("note: --url names no node of the profile %s; if it leads to that cluster, add --profile %[1]s to see where the token is", p.Name)
	}
	caIsOfOtherCluster := foreign && a.g.TLS.CA == p.CAFile()
	if o.url != "" && a.g.TLS.CA != "" && !caIsOfOtherCluster {
		a.console.Warn("the host must trust the nodes: %s", hint.Local.Export(host.CAVariable, cli.FromRoot(a.g.TLS.CA)))
	}
	if o.agent != "" {
		a.console.Warn("all sessions under the name %s count as one agent: give each its own --agent", o.agent)
	} else if o.url != "" {
		a.console.Warn("to let the agent replace shared files and lock without an item, give --agent a name that only one session uses")
	}
}

// config returns what the options ask for, and the file where that usually goes.
func (o mcpConfigOptions) config(host mcpconfig.Host, server mcpconfig.Server) (config mcpconfig.Config, file string) {
	if o.hook {
		return mcpconfig.Hooks(server), mcpconfig.HookFile
	}
	return host.Config(server), host.File
}

// sameServer compares two URLs without their paths.
func sameServer(one, other string) bool {
	a, errA := url.Parse(one)
	b, errB := url.Parse(other)
	if errA != nil || errB != nil {
		return false
	}
	return a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host)
}

// bridgeCommand returns the command with which a host starts the bridge, "raftboard mcp". It repeats the flags of this command line.
// Its paths are absolute, because a host has its own directory and PATH.
func (a *app) bridgeCommand(fs *pflag.FlagSet) ([]string, error) {
	binary, err := lastingPath()
	if err != nil {
		return nil, err
	}
	command := []string{binary, "mcp", "--profile", a.profileToPin()}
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

// profileToPin returns the value of --profile for the bridge. That value keeps an agent with this cluster when its user switches
// profiles, or reuses the profile's name for another cluster. It also does so at the user's first login.
func (a *app) profileToPin() string {
	if p := a.g.ProfileInUse(); p != nil {
		return p.Pin()
	}
	return profile.None
}

// isBareHTTPURL tells whether u is an http or https address without a user, a query or a fragment.
func isBareHTTPURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasExtras := u.User != nil || u.RawQuery+u.Fragment != ""
	return isHTTP && u.Host != "" && !hasExtras
}

func (a *app) httpServer(host mcpconfig.Host, o mcpConfigOptions) (mcpconfig.Server, error) {
	u, err := url.Parse(o.url)
	if err != nil || !isBareHTTPURL(u) {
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
	headers := map[string]string{}
	if o.agent != "" {
		headers["Raftboard-Agent"] = o.agent
	} else if u.Scheme == "http" { // no token gives the agent a name
		headers["Raftboard-As"] = host.Name
	}
	if a.g.As != "" {
		headers["Raftboard-As"] = a.g.As
	}
	top, _ := workpath.Top()
	return mcpconfig.Server{URL: u.String(), Headers: headers, WorkTree: top, Token: u.Scheme == "https"}, nil
}
