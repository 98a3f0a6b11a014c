package agents

import (
	"cmp"
	"context"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/gateway/mcp"
	"raftboard/gateway/toolset"
	"raftboard/transport/invite"
)

// mcpOptions are the flags that "mcp" and "mcp config" share. "mcp" runs the bridge: a local MCP server that
// an agent's host starts, and that passes the agent's tool calls on to the cluster.
type mcpOptions struct{ toolsets, agent string }

func (o *mcpOptions) declare(fs *pflag.FlagSet) {
	fs.Var((*cli.CommaList)(&o.toolsets), "toolsets", "add these `tools` to the default ones: phases, supervisor, transcript, moderator, memory or all, with commas")
	fs.StringVar(&o.agent, "agent", "", "share one loop with all bridges, HTTP calls and hooks that use this name")
}

func (o *mcpOptions) check(fs *pflag.FlagSet) (err error) {
	fs.Visit(func(f *pflag.Flag) {
		if strings.Contains(f.Value.String(), "${") { // the message leaves the value out, since it may be a token
			err = exitcode.Usagef("export the variable and start the host again, or remove it from the host's configuration",
				"%s holds a literal ${…}, so its variable was not set", strings.TrimSuffix("--"+f.Name+" or "+cli.VariableOf(f), " or "))
		}
	})
	if err != nil {
		return err
	}
	if why := state.CheckName(o.agent); o.agent != "" && why != "" {
		return exitcode.Usagef("--agent scout", "--agent %q is not a valid name: %s", o.agent, why)
	}
	if _, err := toolset.NewCatalog().Select(o.toolsets); err != nil {
		return exitcode.Usagef("--toolsets phases,transcript", "--toolsets %q names an unknown toolset", o.toolsets)
	}
	return nil
}

func (a *app) mcpCommand() *cobra.Command {
	var o mcpOptions
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "mcp", Short: "Serve the board's tools to one agent over MCP, on stdin and stdout",
		Long: `An agent's host starts this bridge; "raftboard mcp config" prints the configuration for that. The
bridge renews the agent's leases, survives failovers, and releases the leases when it ends. Give
each agent its own --as name or token; without one, each bridge makes up a name such as ann-k3x7q.

Under "raftboard work" or "run", the bridge serves that one item. It then takes the lease, nodes,
board, name and credentials from the worker's variables, whatever its own flags say.`,
		Example: `raftboard mcp --as scout --toolsets phases,transcript`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			bridge, err := a.newBridge(ctx, o, c.Flags())
			if err != nil {
				return a.explainToHost(ctx, o, err)
			}
			if a.console.StdinTerminal {
				a.console.Warn("waiting for MCP messages; to connect an agent, run: raftboard mcp config --help")
			}
			// If the host dies, a write to it raises SIGPIPE. That must not end this process before it has given its leases back.
			signal.Ignore(syscall.SIGPIPE)
			return bridge.Serve(ctx, a.console.Stdin, a.console.Stdout)
		}})
	// The root command's hook checks the environment variables. Its errors must reach the host too.
	c.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		err := c.Root().PersistentPreRunE(cmd, args)
		if err != nil && cmd == c {
			return a.explainToHost(cmd.Context(), o, err)
		}
		return err
	}
	o.declare(c.Flags())
	c.AddCommand(a.mcpConfigCommand())
	return c
}

func (a *app) newBridge(ctx context.Context, o mcpOptions, fs *pflag.FlagSet) (*mcp.Bridge, error) {
	item, err := a.adoptItem(fs) // nil unless a worker has started the agent for an item
	if err = cmp.Or(o.check(fs), err); err != nil {
		return nil, err
	}
	if err := a.remote.SignIn(); err != nil {
		return nil, err
	}
	if item != nil {
		o.agent = ""
	} else if a.g.As == "" && o.agent == "" && !a.g.HasCredential() {
		// Nothing names the agent, so the bridge makes up a name from that of the user.
		user, err := a.g.WhoAmI()
		if err != nil {
			return nil, err
		}
		a.g.As = sessionName(user)
	}
	cfg, err := a.remote.ClientConfig()
	if err != nil {
		return nil, err
	}
	cfg.Name = "raftboard-mcp/" + a.version
	cfg.User = cmp.Or(a.g.AsName(), o.agent, cfg.User)
	if err := a.remote.FollowMembers(ctx, cfg); err != nil {
		return nil, err
	}
	bridge := &mcp.Bridge{Client: cfg, Board: a.g.Board, Agent: o.agent, Item: item, Toolsets: o.toolsets, Version: a.version,
		CredentialNote: a.g.CredentialNote(boardpb.Code_CODE_UNAUTHENTICATED)}
	if item != nil {
		bridge.Outputs = new(outputs).upload
	}
	return bridge, nil
}

// explainToHost is for a bridge that cannot start. It serves tools that answer with the cause until the input
// ends, and then returns the cause. It does not exit at once, because hosts hide the error of a server that
// exits, and Codex then does not start at all. Under a worker it does return at once, because the attempt must
// fail.
func (a *app) explainToHost(ctx context.Context, o mcpOptions, cause error) error {
	if a.console.StdinTerminal || cli.Getenv("RAFTBOARD_LEASE") != "" {
		return cause
	}
	_, next := exitcode.Explain(cause)
	text := invite.Redact(strings.TrimSuffix(cause.Error()+"; "+next, "; "))
	a.console.Warn("warning: every tool will answer with this error: %s", text)
	if err := (mcp.Bridge{Toolsets: o.toolsets, Version: a.version}).ServeFailure(ctx, text, a.console.Stdin, a.console.Stdout); err != nil && ctx.Err() == nil {
		a.console.Warn("warning: %v", err)
	}
	return cause
}
