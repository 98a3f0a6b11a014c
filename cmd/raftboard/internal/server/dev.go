package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/hint"
	"raftboard/internal/platform"
	"raftboard/transport"
)

func (a *app) devCommand() *cobra.Command {
	cfg := transport.DefaultConfig()
	cfg.AdminAddr, cfg.RaftAddr = "", "127.0.0.1:0"
	var level string
	var anyKey, untilEOF bool
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "dev", Short: "Run one local node for trying things out",
		Long: `It listens on loopback, asks for no credentials, and runs until Ctrl-C. Other commands find it
without flags, unless you have logged in to a cluster; then they need --profile none.

A key must lie in a namespace of its board. With --any-key, the first write under an unused first
segment declares one: shared for set, append for append, and leased for post, claim and work. The
node prints the command that does the same on a cluster, and how to undo it.`,
		Example: `raftboard dev --any-key --data-dir ./board`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if err := refuseNetwork(c.Flags()); err != nil {
				return sayWhereServeRuns(err)
			}
			if cfg.HTTPAddr == "" && !c.Flags().Changed("http-addr") {
				cfg.HTTPAddr = a.devHTTPAddr(cfg)
			}
			if anyKey {
				cfg.AnyKey = func(board string, ns *boardpb.Namespace) { a.sayDeclared(board, ns, cfg.RolesByName) }
			}
			if untilEOF {
				ctx = a.untilEndOfInput(ctx)
			}
			return sayWhereServeRuns(hintForDev(a.dev(ctx, cfg, level), c.Flags(), cfg.DataDir))
		}})
	c.Flags().StringVar(&cfg.GRPCAddr, "grpc-addr", cfg.GRPCAddr, "listen for clients on this address")
	c.Flags().StringVar(&cfg.AdminAddr, "admin-addr", cfg.AdminAddr, "serve /livez, /readyz, /metrics and /debug/pprof on this address (default: off)")
	c.Flags().StringVar(&cfg.DataDir, "data-dir", "", "keep the data in this directory (default: delete it on exit)")
	c.Flags().StringVar(&level, "log-level", "error", "log from this level up: trace, debug, info, warn or error")
	c.Flags().BoolVar(&anyKey, "any-key", false, "declare a namespace for each new first segment of a key, at its first write")
	c.Flags().BoolVar(&untilEOF, "until-eof", false, "stop when standard input closes, so that the node ends with the program that started it")
	c.Flags().BoolVar(&cfg.RolesByName, "roles", false, rolesUsage)
	declareHTTP(c.Flags(), &cfg, defaultHTTPAddr+", or a free port if --grpc-addr is changed")
	declareMaxFeatureLevel(c.Flags(), &cfg)
	declareMemory(c.Flags(), &cfg)
	c.Flags().StringVar(&cfg.Attachments, "attachments", "", attachmentsUsage)
	cli.FromEnv(c.Flags(), "grpc-addr", "admin-addr", "http-addr", "http-host", "data-dir", "log-level", "any-key", "roles", "max-feature-level", "memory", "attachments")
	return c
}

func (a *app) dev(ctx context.Context, cfg transport.Config, level string) error {
	cfg.Name, cfg.ClusterName = devName, devName
	cfg.Auth = transport.AuthOff
	cfg.BootstrapExpect = 1
	cfg.Version = a.version
	logger, err := a.logger(level, "auto")
	if err != nil {
		return err
	}
	cfg.Logger = logger
	if err := devPort(cfg.GRPCAddr); err != nil {
		return err
	}
	if transport.Enrolled(cfg.DataDir) {
		return exitcode.Usagef("raftboard serve --data-dir "+hint.Quote(cfg.DataDir), "%s belongs to a cluster that checks logins, and dev would open it to every user of this machine", cfg.DataDir)
	}
	fate := "data is kept in " + cfg.DataDir
	temporary := cfg.DataDir == ""
	if temporary {
		dir, err := os.MkdirTemp("", "raftboard-dev-")
		if err != nil {
			return err
		}
		defer func() {
			if err := platform.WhenNotInUse(func() error { return os.RemoveAll(dir) }); err != nil {
				a.console.Warn("warning: the data was not deleted, so delete %s yourself: %v", dir, err)
			}
		}()
		cfg.DataDir = dir
		fate = "data is deleted on exit (--data-dir keeps it)"
	}
	return a.serve(ctx, cfg, func(s *transport.Server) {
		a.console.Warn("raftboard dev · one node · no auth · %s · not for production", fate)
		if !temporary && !platform.SyncsDirectories {
			a.console.Warn("The data survives a restart or a kill of this process. After a power loss or a crash of Windows, " +
				"acknowledged writes may be missing, or the directory may not open.")
		}
		if cfg.RolesByName {
			a.console.Warn("Roles go by name: orchestrator, supervisor-2 or operator-1 has that role, and everybody else is a worker.")
		} else {
			a.console.Warn("Everybody has every role. To try the rules, call with --as scout:worker, or start with --roles.")
		}
		if cfg.AnyKey != nil {
			a.console.Warn("Any key works: its first write declares a namespace for it.")
		} else {
			a.console.Warn("Keys must lie in a namespace, such as facts/* or claims/*. To use names of your own, start with --any-key.")
		}
		if err := AwaitReady(ctx, s); err != nil {
			return // a signal has come or the node has failed, and a.serve reports that
		}
		if s.HTTPAddr() != "" {
			a.console.Warn("The dashboard is at %s", dashboardURL(cfg, s.HTTPAddr()))
			// The clients' packages for tests read the addresses from this line and the last one.
			a.console.Warn("HTTP is at http://%[1]s, MCP at http://%[1]s/mcp", s.HTTPAddr())
		}
		exports := "" // the shell commands that direct the suggested commands to this node
		if s.GRPCAddr() != "127.0.0.1:8970" {
			exports = hint.Local.Export("RAFTBOARD_ENDPOINTS", s.GRPCAddr()) + "; "
		}
		if name, err := profile.UserStore().Selected(cli.Getenv(profile.Variable)); name != "" || err != nil {
			noProfile := hint.Local.Export(profile.Variable, profile.None)
			a.console.Warn("note: you are logged in, so commands go to your profile's cluster. For this node, %s; "+
				"in an agent's configuration, add --profile %s.", noProfile, profile.None)
			exports = noProfile + "; " + exports
		}
		if s.HTTPAddr() != "" && s.HTTPAddr() != defaultHTTPAddr {
			a.console.Warn("For Python: %s", hint.Local.Export("RAFTBOARD_URL", "http://"+s.HTTPAddr()))
		}
		a.console.Warn("gRPC %s is ready. Try: %sraftboard append facts/hello %s; raftboard list; raftboard watch",
			s.GRPCAddr(), exports, hint.Local.Choose(`'"world"'`, "world --text"))
	})
}

// untilEndOfInput returns a context that ends when the parent closes its end of the pipe, as it does however it dies.
func (a *app) untilEndOfInput(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, a.console.Stdin)
	}()
	return ctx
}

// devName names both the node and its cluster.
const devName = "dev"

const rolesUsage = "take roles from names such as supervisor-2, and make all others workers (default: everybody has every role)"

const defaultHTTPAddr = "127.0.0.1:8972"

// devHTTPAddr gives the default port only to the node on the default gRPC port. Several nodes can then
// run on one machine, and clients that name no address all reach the same one.
func (a *app) devHTTPAddr(cfg transport.Config) string {
	if strings.HasSuffix(cfg.GRPCAddr, ":8970") && devPort(cfg.GRPCAddr) == nil {
		if !strings.HasSuffix(cfg.AdminAddr, ":8972") && devPort(defaultHTTPAddr) == nil {
			return defaultHTTPAddr
		}
		a.console.Warn("warning: %s is in use, so HTTP gets a free port; --http-addr chooses one", defaultHTTPAddr)
	}
	return "127.0.0.1:0"
}

// devPort checks that an address is free, so that a taken one gives a short error before the node starts.
func devPort(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return exitcode.Usagef("raftboard dev --grpc-addr 127.0.0.1:9970", "--grpc-addr: cannot listen on %s: %v", addr, err)
	}
	return l.Close()
}

// AwaitReady waits until a lone node has elected itself and is ready, which takes a fresh one a moment.
func AwaitReady(ctx context.Context, s *transport.Server) error {
	for deadline := time.Now().Add(30 * time.Second); ; {
		err := s.Ready()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the node did not become ready: %w", err)
		}
		if err := concurrent.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}
