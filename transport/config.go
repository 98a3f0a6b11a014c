package transport

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport/certs"
	"raftboard/transport/inprocess"
	"raftboard/transport/internal/service"
	"raftboard/transport/internal/wire"
)

// The ways to authenticate callers.
const (
	AuthOff   = "off"   // the caller states its name
	AuthToken = "token" // the caller brings a token, or a certificate that was let in
)

// Config is everything a server can vary. Zero values that mean "the default" are filled
// in by DefaultConfig, not later.
type Config struct {
	Name    string // of the node; a new data directory is given it
	DataDir string
	// LogStore is node.BoltLog or node.WALLog; "" is what the data directory has, or the default.
	LogStore string

	GRPCAddr  string // where clients and other nodes connect
	RaftAddr  string // where the Raft of other nodes connects
	AdminAddr string // /livez, /readyz, /metrics and /debug/pprof; "" is none

	HTTPAddr  string   // where Gateway serves HTTP and MCP; "" is nowhere
	HTTPHosts []string // host names that it answers to besides its addresses and those of its certificate
	Gateway   func(inprocess.Node) inprocess.Gateway

	AdvertiseGRPC string // what others are told; "" is the host of GRPCAddr with the port listened on
	AdvertiseRaft string

	Join            []string // gRPC addresses of other nodes: host:port, or dns:///name:port
	BootstrapExpect int      // a new cluster is made by this many fresh nodes; 0: join one
	Nonvoter        bool     // joins without a vote
	ClusterName     string

	// MaxFeatureLevel keeps the cluster from rising above this feature level, so that its nodes can
	// return to an older binary. 0 is the highest level that this binary knows.
	MaxFeatureLevel uint32

	Auth                  string // AuthToken or AuthOff
	RolesByName           bool   // with AuthOff: a name has the role that it begins with, and otherwise worker
	UnsafeNoAuthOnNetwork bool   // with auth off, allow addresses that are not loopback

	// TLS names the certificate of this node, its key, and the authorities that it believes. With them
	// every port but the admin port speaks TLS; without any, none does. It changes nothing in Auth.
	TLS certs.Paths

	Enrollment Enrollment

	KeepMajority bool // see Server.MayStop

	DrainDelay time.Duration // between "not ready" and handing leadership over
	Timing     node.Timing   // equal on every node (RAFT P34); the node chooses those that are zero
	Limits     Limits

	SnapshotThreshold uint64 // 0: the node's default, as for the two below
	SnapshotInterval  time.Duration
	TrailingLogs      uint64
	StoreTimeout      time.Duration // as node.Config says, like the next
	MinFree           uint64

	// Memory is how many bytes this process may use; 0: not known. The default memory budget of the cluster
	// follows the member that has least.
	Memory uint64

	Hooks Hooks // the operator's own rules; its zero value is none

	// AnyKey, unless nil, lets the first write under an unused first segment declare its namespace, and is told
	// of each. It is for trying things out, on a lone node with AuthOff and without a BeforeWrite hook.
	AnyKey func(board string, declared *boardpb.Namespace)

	Backups Backups // that this node takes by itself

	// Attachments is where the files of items are kept: a directory, or s3://BUCKET/PREFIX with the AWS variables of the
	// environment. All nodes must see the same. "" is the folder attachments in DataDir, which serves only a lone node.
	Attachments string

	// Metrics is where the series of /metrics are registered, one registry for one server; nil is a
	// new one, which holds this server's own and not those of the Raft library.
	Metrics *prometheus.Registry

	Version string // of the binary
	Logger  hclog.Logger

	// Trace is told of every command applied here and Roles of every change of role, as
	// node.Config says; nil is off.
	Trace func(fsm.TraceRecord)
	Roles func(node.RoleChange)
	// Clock is the node's seam to the machine's clocks; its zero value is the real ones.
	Clock node.Clock
	// Network is how the server listens and dials; its zero value is TCP.
	Network Network
	// OpenStores opens the raft state of the data directory; nil is the files in it.
	OpenStores func(*node.Dir, hclog.Logger) (node.Stores, error)
}

// Network is the seam to the outside: tests put pipes in memory here. A nil field is TCP.
type Network struct {
	Listen func(addr string) (net.Listener, error)
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
}

func (n Network) withDefaults() Network {
	if n.Listen == nil {
		n.Listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	if n.Dial == nil {
		var d net.Dialer
		n.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	return n
}

// DefaultConfig is a node of a cluster that listens on loopback. Name, data directory and
// auth are the caller's to state.
func DefaultConfig() Config {
	return Config{
		GRPCAddr: "127.0.0.1:8970", RaftAddr: "127.0.0.1:8971", AdminAddr: "127.0.0.1:8973",
		Limits: DefaultLimits(), Logger: hclog.NewNullLogger(),
	}
}

// ConfigError says which setting cannot be used, why, and what to do. A process exits 2
// with it.
type ConfigError struct {
	Setting string // as the flag is called: "auth", "grpc-addr"
	Problem string
	Hint    string
}

func (e *ConfigError) Error() string { return fmt.Sprintf("--%s: %s", e.Setting, e.Problem) }

// Validate refuses a configuration that could not serve, or that would serve strangers
// without a credential (SPEC F-10). The error is a *ConfigError.
func (c *Config) Validate() error {
	wrong := func(setting, problem, hint string) error {
		return &ConfigError{Setting: setting, Problem: problem, Hint: hint}
	}
	if err := c.validateEnrollment(); err != nil {
		return err
	}
	switch {
	case c.Auth != AuthOff && c.Auth != AuthToken:
		return wrong("auth", fmt.Sprintf("%q is not known", c.Auth), "say --auth token, or --auth off to let every caller state its name")
	case c.RolesByName && c.Auth != AuthOff:
		return wrong("roles", "with --auth token, roles come from credentials", "leave --roles out, or say --auth off")
	case c.Auth == AuthToken && c.TLS == (certs.Paths{}) && !c.ManagesCertificates():
		return wrong("auth", "tokens are checked, and without TLS everybody on the way could read and use them",
			"join a cluster with --join STRING (raftboard invite --node prints it), found a new one with --init, "+
				"give --tls-cert, --tls-key and --tls-ca (raftboard cert makes them), or say --auth off to let every caller state its name, on loopback only")
	case c.AnyKey != nil && !c.allowsAnyKey():
		return wrong("any-key", "only a lone node without tokens or hooks declares namespaces by itself", "run raftboard dev --any-key")
	case c.Name == "":
		return wrong("node-name", "the node has no name", "give it one; it stays with the data directory")
	case c.DataDir == "":
		return wrong("data-dir", "no data directory is given", "give an empty directory, or the one this node had before")
	case c.BootstrapExpect < 0:
		return wrong("bootstrap-expect", fmt.Sprintf("%d is no number of nodes", c.BootstrapExpect), "say how many nodes found the cluster: 1, 3 or 5")
	case c.BootstrapExpect > 1 && len(c.Join) == 0:
		return wrong("join", fmt.Sprintf("%d nodes are to found a cluster, and no address of another one is given", c.BootstrapExpect),
			"give --join with the gRPC addresses of the others")
	case c.MaxFeatureLevel > fsm.MaxLevel:
		return wrong("max-feature-level", fmt.Sprintf("this binary knows the feature levels 1 to %d, not %d", fsm.MaxLevel, c.MaxFeatureLevel),
			"give the level that `raftboard status` shows, or leave the flag out")
	case c.MaxFeatureLevel > 0 && c.MaxFeatureLevel < node.LowestServedLevel:
		return wrong("max-feature-level", fmt.Sprintf("this release serves no board below feature level %d, so it cannot be held at level %d",
			node.LowestServedLevel, c.MaxFeatureLevel),
			"remove the flag or RAFTBOARD_MAX_FEATURE_LEVEL; a cluster at a lower level upgrades by stopping all nodes (docs/upgrade.md)")
	case c.Nonvoter && c.BootstrapExpect > 0:
		return wrong("nonvoter", "a founding node has a vote", "leave --bootstrap-expect out to join without one")
	}
	if err := c.validateTLS(); err != nil {
		return err
	}
	if err := c.Limits.Validate(); err != nil {
		return wrong("limits", err.Error(), "raise it")
	}
	if _, err := c.attachmentStore(); err != nil {
		return err
	}
	if err := c.Backups.validate(); err != nil {
		return err
	}
	if err := c.validateTiming(); err != nil {
		return err
	}
	if err := c.validateHTTP(); err != nil {
		return err
	}
	if err := c.validateAddresses(); err != nil {
		return err
	}
	return c.validateAdvertised()
}

func (c *Config) allowsAnyKey() bool {
	return c.Auth == AuthOff && c.BootstrapExpect == 1 && c.Hooks.BeforeWrite == nil
}

func (c *Config) validateTiming() error {
	t := c.Timing
	given := slices.DeleteFunc([]time.Duration{t.Lease, t.Heartbeat, t.Election}, func(d time.Duration) bool { return d == 0 })
	if !slices.IsSorted(given) || len(given) > 0 && given[0] < 0 {
		return &ConfigError{Setting: "timing",
			Hint:    "leave out --leader-lease-timeout, --heartbeat-timeout or --election-timeout, and the node chooses one that fits",
			Problem: fmt.Sprintf("0 < lease <= heartbeat <= election does not hold for the timeouts that were given: %v", given)}
	}
	return nil
}

// statedTiming is what nodes compare when one joins. Older releases expect their own default for a timeout that was not given.
func (c *Config) statedTiming() node.Timing {
	t, usual := c.Timing, node.DefaultTiming()
	return node.Timing{Heartbeat: cmp.Or(t.Heartbeat, usual.Heartbeat), Election: cmp.Or(t.Election, usual.Election), Lease: cmp.Or(t.Lease, usual.Lease)}
}

func (c *Config) validateHTTP() error {
	if c.HTTPAddr != "" && c.Gateway == nil {
		return &ConfigError{Setting: "http-addr", Problem: "this program has no gateway to serve there", Hint: "run the node with raftboard serve"}
	}
	for _, host := range c.HTTPHosts {
		if host == "" || net.ParseIP(host) == nil && strings.ContainsAny(host, ":/* ") {
			return &ConfigError{Setting: "http-host", Problem: "\"" + host + "\" is no host name or IP address",
				Hint: "leave out scheme, port and wildcards: --http-host board.example.com"}
		}
	}
	return nil
}

// validateTLS wants all three files or none: half a setting must not become plaintext.
func (c *Config) validateTLS() error {
	if c.TLS == (certs.Paths{}) {
		return nil
	}
	for _, f := range []struct{ setting, path string }{{"tls-cert", c.TLS.Cert}, {"tls-key", c.TLS.Key}, {"tls-ca", c.TLS.CA}} {
		if f.path == "" {
			return &ConfigError{Setting: f.setting, Problem: "it is missing: TLS needs a certificate, its key and the authorities to believe",
				Hint: "give --tls-cert, --tls-key and --tls-ca, or none of them"}
		}
	}
	return nil
}

// validateAddresses keeps a server without credentials off the network.
func (c *Config) validateAddresses() error {
	for _, a := range []struct{ setting, addr string }{
		{"grpc-addr", c.GRPCAddr}, {"raft-addr", c.RaftAddr}, {"admin-addr", c.AdminAddr}, {"http-addr", c.HTTPAddr},
	} {
		if a.addr == "" && (a.setting == "admin-addr" || a.setting == "http-addr") {
			continue
		}
		host, _, err := net.SplitHostPort(a.addr)
		if err != nil {
			return &ConfigError{Setting: a.setting, Problem: fmt.Sprintf("%q is not host:port", a.addr), Hint: "for example 127.0.0.1:8970"}
		}
		if c.Auth == AuthOff && !c.UnsafeNoAuthOnNetwork && !wire.Loopback(host) {
			return &ConfigError{Setting: a.setting,
				Problem: fmt.Sprintf("%s is not a loopback address, and with --auth off everybody who reaches it may state any name", a.addr),
				Hint:    "listen on 127.0.0.1, or accept that with --unsafe-no-auth-on-network"}
		}
	}
	return nil
}

// Limits are the admission limits: flags at the edge.
type Limits struct {
	InFlight           int // calls being answered at this node, over all faces
	InFlightPerSession int // calls of one session stream
	Sessions           int // session streams
	Watchers           int // watches with a stream of their own, and as many that go on together
	CallsPerSecond     int // of one principal; 0: no limit
}

// DefaultLimits fit a node of two cores with thousands of workers.
func DefaultLimits() Limits {
	return Limits{InFlight: 4096, InFlightPerSession: 1024, Sessions: 4000, Watchers: 2000}
}

// Validate refuses limits that would let nothing in.
func (l Limits) Validate() error {
	for _, x := range []struct {
		name  string
		value int
	}{
		{"in flight", l.InFlight}, {"in flight per session", l.InFlightPerSession},
		{"sessions", l.Sessions}, {"watchers", l.Watchers},
	} {
		if x.value < 1 {
			return fmt.Errorf("limit %q is %d; it must be at least 1", x.name, x.value)
		}
	}
	if l.CallsPerSecond < 0 {
		return fmt.Errorf("limit \"calls per second\" is %d; 0 is none", l.CallsPerSecond)
	}
	return nil
}

// streams is how many calls one connection may have open. Beyond it a client waits without a word, so it
// lies above the limits that answer with one.
func (l Limits) streams() uint32 {
	return uint32(min(l.InFlight+l.Sessions+2*l.Watchers+service.MaxExports+service.MaxHeld+1, math.MaxUint32))
}
