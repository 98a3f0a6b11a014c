package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/hook"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/gateway"
	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/node/tracefile"
	"raftboard/transport"
)

type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
	version string
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote, version string) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, version: version}
	return []*cobra.Command{a.serveCommand(), a.devCommand(), a.demoCommand(), a.demoNodeCommand(), a.demoWorkerCommand(),
		a.recoverCommand(), a.logCommand(), a.benchCommand()}
}

// serveFlags are those of a node. Each one can also come from its variable.
type serveFlags struct {
	cfg       transport.Config
	advertise string
	logLevel  string
	logFormat string
	traceFile string
	minFree   uint64 // MiB
	hooks     string // directory
	given     func(flag string) bool
	joinFile  string
	managed   bool // the node issues its own certificate
}

func (a *app) serveCommand() *cobra.Command {
	c := a.nodeCommand()
	if !platform.SyncsDirectories {
		c.RunE = func(*cobra.Command, []string) error {
			return &exitcode.Error{Status: exitcode.Other,
				Msg:  "a production node is not supported on Windows, where a power loss could undo acknowledged writes",
				Hint: "run serve on Linux, macOS or WSL, and connect to it with --endpoints; to try things out here, run: raftboard dev"}
		}
	}
	return c
}

// nodeCommand builds the command serve, without the refusal to run on Windows.
func (a *app) nodeCommand() *cobra.Command {
	f := &serveFlags{cfg: transport.DefaultConfig()}
	c := cli.Leaf(cli.Verb{Use: "serve", Short: "Run a node of a production cluster",
		Long: `Start the first node with --init, and the others with --join and a string from raftboard invite --node.
Such a node renews its own certificate and takes backups. It listens on all interfaces, and its Raft,
HTTP and admin ports follow that of --grpc-addr. docs/deploy.md has the steps.

With your own certificates, start the first nodes with the same --bootstrap-expect, and with each
other in --join, as in the last example. Give every node the same three Raft timeouts.`,
		Example: `raftboard serve --init
raftboard serve --join rbjoin_...
raftboard serve --auth off --bootstrap-expect 1 --data-dir ./data
raftboard serve --grpc-addr n1:8970 --raft-addr n1:8971 --bootstrap-expect 3 \
  --join n2:8970,n3:8970 --tls-cert n1.crt --tls-key n1.key --tls-ca ca.crt`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if err := f.enroll(a.console); err != nil {
				return err
			}
			if err := f.finish(); err != nil {
				return err
			}
			logger, err := a.logger(f.logLevel, f.logFormat)
			if err != nil {
				return err
			}
			f.cfg.Logger, f.cfg.Version = logger, a.version
			f.warnOfLongCertificate()
			closeTrace, err := f.openTrace()
			if err != nil {
				return err
			}
			closeHooks, err := f.openHooks()
			if err != nil {
				return errors.Join(err, closeTrace())
			}
			defer closeHooks()
			var up func(*transport.Server)
			if f.cfg.Enrollment.Init && !transport.Enrolled(f.cfg.DataDir) {
				up = f.sayNextStep
			}
			return errors.Join(a.serve(ctx, f.cfg, up), closeTrace())
		}})
	f.declare(c.Flags())
	return c
}

func (f *serveFlags) declare(fs *pflag.FlagSet) {
	cfg := &f.cfg
	f.given = fs.Changed
	fs.StringVar(&cfg.Name, "node-name", "", "the name of this node (default: the one in --data-dir, or else the host name)")
	fs.StringVar(&cfg.DataDir, "data-dir", cli.DefaultDataDir, "keep the log and the snapshots in this directory")
	fs.StringVar(&cfg.LogStore, "log-store", "", "keep the log as wal or boltdb (default: as found in --data-dir, or else wal)")
	fs.StringVar(&cfg.GRPCAddr, "grpc-addr", cfg.GRPCAddr, "listen for clients and other nodes on this address")
	fs.StringVar(&cfg.RaftAddr, "raft-addr", cfg.RaftAddr, "listen for Raft traffic on this address")
	fs.StringVar(&cfg.AdminAddr, "admin-addr", cfg.AdminAddr, "serve /livez, /readyz, /metrics and /debug/pprof on this address; empty turns it off")
	declareHTTP(fs, cfg, "port 8972 after --init or a join string, or else off")
	fs.StringVar(&f.advertise, "advertise", "", "the host by which others reach this node (default: that of the listening addresses)")
	fs.StringVar(&cfg.AdvertiseGRPC, "advertise-grpc", "", "the host:port by which others reach --grpc-addr, if the port differs")
	fs.StringVar(&cfg.AdvertiseRaft, "advertise-raft", "", "the host:port by which others reach --raft-addr, if the port differs")
	fs.IntVar(&cfg.BootstrapExpect, "bootstrap-expect", 0, "form a new cluster of this many nodes (default: join an existing one)")
	f.declareEnrollment(fs)
	fs.BoolVar(&cfg.Nonvoter, "nonvoter", false, "join as a copy that does not vote")
	fs.StringVar(&cfg.ClusterName, "cluster-name", "", "name the cluster, and refuse nodes that give another name")
	declareMaxFeatureLevel(fs, cfg)
	declareMemory(fs, cfg)
	declareBackups(fs, &cfg.Backups)
	fs.StringVar(&cfg.Attachments, "attachments", "", attachmentsUsage)
	fs.StringVar(&cfg.Auth, "auth", transport.AuthToken, "how callers prove who they are: token needs a token or certificate, and off believes their --as")
	fs.StringVar(&cfg.TLS.Cert, "tls-cert", "", "serve TLS with this certificate; the three TLS files are reloaded when they change")
	fs.StringVar(&cfg.TLS.Key, "tls-key", "", "the private key file of --tls-cert")
	fs.StringVar(&cfg.TLS.CA, "tls-ca", "", "trust the nodes and clients that the authorities in this file signed")
	fs.BoolVar(&cfg.RolesByName, "roles", false, "with --auth off, "+rolesUsage)
	fs.BoolVar(&cfg.UnsafeNoAuthOnNetwork, "unsafe-no-auth-on-network", false, "allow --auth off on addresses other than loopback")
	fs.IntVar(&cfg.Limits.CallsPerSecond, "calls-per-second", 0, "limit each caller to this many calls a second on this node (default: no limit)")
	fs.BoolVar(&cfg.KeepMajority, "keep-majority", false, "on SIGTERM, go on serving for as long as the cluster needs this node for its majority")
	fs.DurationVar(&cfg.DrainDelay, "drain-delay", 0, "on SIGTERM, report not ready for this long before handing over")
	fs.DurationVar(&cfg.Timing.Heartbeat, "heartbeat-timeout", cfg.Timing.Heartbeat, "replace a leader that is silent for about this long (default: 500ms to 2s, as measured)")
	fs.DurationVar(&cfg.Timing.Election, "election-timeout", cfg.Timing.Election, "start a new election if one has no winner after this long (default: 2s, or what fits the other timeouts)")
	fs.DurationVar(&cfg.Timing.Lease, "leader-lease-timeout", cfg.Timing.Lease, "stop leading after this long without contact to a majority (default: 2s, or what fits the other timeouts)")
	fs.Uint64Var(&cfg.SnapshotThreshold, "snapshot-threshold", 8192, "take a snapshot after at least this many log entries; a large state waits for more")
	fs.Uint64Var(&cfg.TrailingLogs, "trailing-logs", 10240, "keep this many log entries after taking a snapshot, up to 1 GiB")
	fs.DurationVar(&cfg.SnapshotInterval, "snapshot-interval", 10*time.Second, "how often a snapshot is considered")
	fs.DurationVar(&cfg.StoreTimeout, "store-timeout", 20*time.Second, "exit if a disk operation takes longer than this; a negative value never exits")
	f.minFree = 64
	fs.Var((*mebibytes)(&f.minFree), "min-free-mib", "refuse writes unless the disk has room for a snapshot plus this many MiB, or a size such as 2GiB")
	fs.StringVar(&f.hooks, "hooks", "", "run the programs before-write and after-read from this directory; see docs/login.md")
	fs.StringVar(&f.traceFile, "trace-file", "", "for fault tests: append what is applied here, outside --data-dir")
	fs.StringVar(&f.logLevel, "log-level", "info", "log from this level up: trace, debug, info, warn or error")
	fs.StringVar(&f.logFormat, "log-format", "auto", "write the log as text or json; auto chooses text on a terminal")
	var all []string
	fs.VisitAll(func(flag *pflag.Flag) {
		all = append(all, flag.Name)
		switch flag.Name {
		case "snapshot-interval", "trace-file": // of use in fault tests only
			flag.Hidden = true
		}
	})
	cli.FromEnv(fs, all...)
}

func declareHTTP(fs *pflag.FlagSet, cfg *transport.Config, unset string) {
	cfg.Gateway = gateway.New
	fs.StringVar(&cfg.HTTPAddr, "http-addr", "", "serve HTTP, MCP and the dashboard on this address (default: "+unset+")")
	fs.StringSliceVar(&cfg.HTTPHosts, "http-host", nil, "also answer HTTP requests for these host names, such as a proxy's")
}

func declareMaxFeatureLevel(fs *pflag.FlagSet, cfg *transport.Config) {
	fs.Uint32Var(&cfg.MaxFeatureLevel, "max-feature-level", 0,
		"hold the cluster at this feature level, so that it can return to the release before; at least 6 (default: no hold)")
}

// finish checks the flags that package transport does not validate, and derives the settings that were left
// out.
func (f *serveFlags) finish() error {
	if !slices.Contains([]string{"", node.BoltLog, node.WALLog}, f.cfg.LogStore) {
		return exitcode.Usagef("--log-store "+node.BoltLog, "--log-store %q is neither %s nor %s", f.cfg.LogStore, node.BoltLog, node.WALLog)
	}
	// --advertise gives the host for each port that has no advertised address of its own.
	for _, part := range []struct {
		advertised *string
		addr       string
	}{{&f.cfg.AdvertiseGRPC, f.cfg.GRPCAddr}, {&f.cfg.AdvertiseRaft, f.cfg.RaftAddr}} {
		if f.advertise == "" || *part.advertised != "" {
			continue
		}
		_, port, err := net.SplitHostPort(part.addr)
		if err != nil {
			return exitcode.Usagef("--grpc-addr 127.0.0.1:8970", "%q is not host:port", part.addr)
		}
		*part.advertised = net.JoinHostPort(f.advertise, port)
	}
	if f.minFree < 1 || f.minFree > 1<<30 || f.cfg.StoreTimeout == 0 {
		return exitcode.Usagef("--min-free-mib 64 --store-timeout 20s", "--min-free-mib is from 1 to %d, and --store-timeout is not 0", 1<<30)
	}
	if f.cfg.Name == "" {
		host, _ := os.Hostname() // without one, Validate asks for --node-name
		f.cfg.Name = cmp.Or(node.StoredName(f.cfg.DataDir), strings.ToLower(host))
	}
	f.cfg.MinFree = f.minFree << 20
	return f.scheduleBackups(f.managed)
}

// openTrace makes the node record what it applies, if --trace-file asks for that. A failed write ends the
// process at once, because a fault test would draw wrong conclusions from a trace with a gap.
func (f *serveFlags) openTrace() (end func() error, err error) {
	if f.traceFile == "" {
		return func() error { return nil }, nil
	}
	logger := f.cfg.Logger
	w, err := tracefile.Open(f.traceFile, tracefile.Life{Node: f.cfg.Name, PID: os.Getpid(), Version: f.cfg.Version}, func(err error) {
		logger.Error(err.Error(), "hint", "free space where --trace-file is, or start without it")
		os.Exit(exitcode.Other)
	})
	if err != nil {
		return nil, exitcode.Usagef("--trace-file PATH", "--trace-file: %v", err)
	}
	f.cfg.Trace, f.cfg.Roles = w.Trace, w.Roles
	return w.Close, nil
}

// openHooks starts the programs before-write and after-read from the directory of --hooks. One of them may be
// absent.
func (f *serveFlags) openHooks() (end func(), err error) {
	var open []*hook.Program
	end = func() {
		for _, p := range open {
			p.Close()
		}
	}
	if f.hooks == "" {
		return end, nil
	}
	f.cfg.Hooks.StepsAtOnce = hook.StepsAtOnce
	for name, use := range map[string]func(*hook.Program){
		"before-write": func(p *hook.Program) { f.cfg.Hooks.BeforeWrite = p.BeforeWrite },
		"after-read":   func(p *hook.Program) { f.cfg.Hooks.AfterRead = p.AfterRead },
	} {
		path, err := filepath.Abs(filepath.Join(f.hooks, name))
		if err == nil {
			_, err = os.Stat(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var p *hook.Program
		if err == nil {
			p, err = hook.Open(path)
		}
		if err != nil { // the hook exists but cannot start, perhaps because its #! line names a missing interpreter
			end()
			return nil, exitcode.Usagef("chmod +x "+path, "--hooks: %v", err)
		}
		open = append(open, p)
		use(p)
	}
	if len(open) == 0 {
		return nil, exitcode.Usagef("--hooks DIR", "--hooks: %q has neither before-write nor after-read", f.hooks)
	}
	return end, nil
}

// logger writes to stderr. With the format auto, it writes text on a terminal, and JSON elsewhere.
func (a *app) logger(level, format string) (hclog.Logger, error) {
	if !slices.Contains([]string{"trace", "debug", "info", "warn", "error"}, level) {
		return nil, exitcode.Usagef("--log-level info", "--log-level %q is none of trace, debug, info, warn, error", level)
	}
	if !slices.Contains([]string{"auto", "text", "json"}, format) {
		return nil, exitcode.Usagef("--log-format auto", "--log-format %q is none of auto, text, json", format)
	}
	return hclog.New(&hclog.LoggerOptions{Name: "raftboard", Level: hclog.LevelFromString(level), Output: a.console.SafeErr(),
		JSONFormat: format == "json" || format == "auto" && !a.console.StderrTerminal}), nil
}

// serve runs a node until a signal arrives or the node stops by itself. It calls up, if set, once the node
// listens.
func (a *app) serve(ctx context.Context, cfg transport.Config, up func(*transport.Server)) error {
	// The garbage collector runs rarely while the node loads its state. After paceByStateSize, its pace follows the state's size.
	paceByStateSize, stopPacing := paceCollector(extraHeap(cfg.Memory))
	defer stopPacing()
	var server atomic.Pointer[transport.Server]
	// starting tells whether the node is still loading its state or replaying its log.
	starting := func() bool {
		s := server.Load()
		if ctx.Err() != nil {
			return false
		}
		return s == nil || s.Node() != nil && s.Node().Unapplied() > 0
	}
	if err := fitToMemory(&cfg, starting); err != nil {
		return err
	}
	signals := watchSignals(cfg.Logger) // installed first, so that a second signal also ends a slow start
	defer signals.stop()
	var err error
	if cfg.Metrics, err = processMetrics(); err != nil {
		return err
	}
	sd := newSystemdNotifier()
	started := sd.ExtendStart() // systemd waits for the start until started is called
	s, err := transport.Start(ctx, cfg)
	started()
	if err != nil {
		return startError(err)
	}
	server.Store(s)
	paceByStateSize(func() uint64 {
		if n := s.Node(); n != nil {
			return n.View().MemoryUsed()
		}
		return 0
	})
	if cfg.ManagesCertificates() { // the dashboard's URL below must name a host that the node's certificate covers
		cfg.AdvertiseGRPC = s.AdvertisedAddr()
	}
	cfg.Logger.Info("serving", "grpc", s.GRPCAddr(), "raft", s.RaftAddr(), "admin", s.AdminAddr(), "data", cfg.DataDir, "tls", usesTLS(cfg),
		"version", cfg.Version, "http", s.HTTPAddr(), "dashboard", dashboardURL(cfg, s.HTTPAddr()))
	sd.Say("READY=1", "STATUS=serving on "+s.GRPCAddr())
	signals.of(s) // from now on, SIGHUP and SIGUSR1 act on this server
	if up != nil {
		up(s)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Wait() }() // ends with the server
	report := time.NewTicker(5 * time.Second)
	defer report.Stop()
	mayStop := s.MayStop(ctx)
	for {
		select {
		case err := <-ended:
			sd.Say("STOPPING=1")
			return endError(err)
		case <-report.C:
			sd.Say("STATUS=" + serverState(s))
		case <-mayStop:
			sd.Say("STOPPING=1", "STATUS=draining")
			cfg.Logger.Info("stopping", "hint", "a second signal ends the process at once")
			if err := s.Stop(context.WithoutCancel(ctx)); err != nil {
				return fmt.Errorf("stopping: %w", err)
			}
			return nil
		}
	}
}

// startError gives an error of the node's start its exit status and hint. What the user can correct is a usage
// error.
func startError(err error) error {
	var config *transport.ConfigError
	var dir *node.DirError
	switch {
	case errors.Is(err, transport.ErrClusterUnreachable):
		return &exitcode.Error{Status: exitcode.Unavailable, Msg: "cannot join: " + err.Error(),
			Hint: "check that the cluster's nodes run and that this machine reaches their ports; " +
				"if they were replaced, get a new string with raftboard invite --node; if most of them are lost, follow docs/lost-majority.md"}
	case errors.As(err, &config):
		return &exitcode.Error{Status: exitcode.Usage, Msg: config.Error(), Hint: config.Hint}
	case errors.As(err, &dir):
		return &exitcode.Error{Status: exitcode.Usage, Msg: dir.Error(), Hint: dir.Hint}
	}
	return err
}

// endError adds the hint for recovery to the error with which a running node has stopped by itself.
func endError(err error) error {
	if dir, ok := errors.AsType[*node.DirError](err); ok {
		return &exitcode.Error{Status: exitcode.Other, Msg: dir.Error(), Hint: dir.Hint}
	}
	return err
}

// serverState is one line about the node: "leader, term 4, applied 1812, 3 voters".
func serverState(s *transport.Server) string {
	n := s.Node()
	if n == nil {
		return "waiting for a cluster"
	}
	st := n.Status()
	text := fmt.Sprintf("%s, term %d, applied %d, %d voters", st.Role, st.Term, st.Applied, len(st.Voters))
	if st.Note != nil {
		text += ", not ready: " + strings.ReplaceAll(st.Note.Error(), "\n", " ")
	}
	return text
}

func usesTLS(cfg transport.Config) bool { return cfg.TLS.Cert != "" || cfg.ManagesCertificates() }

// dashboardURL is where a browser finds the dashboard of a node that listens on addr, or "" without an HTTP port.
func dashboardURL(cfg transport.Config, addr string) string {
	bound, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	host, _, _ := net.SplitHostPort(cfg.HTTPAddr) // prefer the configured name, because the certificate may lack the bound address
	grpcHost, _, _ := net.SplitHostPort(cfg.GRPCAddr)
	onAllInterfaces := net.ParseIP(bound).IsUnspecified()
	hostIsAdvertised := host == grpcHost && cfg.AdvertiseGRPC != "" // others reach this host under the advertised name
	if onAllInterfaces || hostIsAdvertised {
		host, _, _ = net.SplitHostPort(cfg.AdvertiseGRPC)
	}
	scheme := "http://"
	if usesTLS(cfg) {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(cmp.Or(host, "localhost"), port) + "/ui/"
}

const attachmentsUsage = "keep attached files in s3://BUCKET/PREFIX, or in a directory that all nodes mount (default: the folder attachments in --data-dir, for a lone node)"
