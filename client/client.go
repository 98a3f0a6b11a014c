package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"raftboard/client/profile"
	"raftboard/client/worker/joblog"
	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/transport/egress"
	"raftboard/transport/inprocess"
)

// Config says where the nodes are and who the client is. A zero field takes its value from DefaultConfig.
type Config struct {
	// Endpoints are gRPC addresses of nodes, host:port, asked in this order. One is
	// enough to start: answers name the leader, and a client in use asks for the members
	// now and then, so it outlives the nodes named here. They stay the last resort, when
	// no member answers. After its first call, a client stays connected even while it is idle,
	// and so hears of new nodes.
	Endpoints []string
	// As is the name the client states to a server with --auth off, and whom an operator
	// acts as where credentials are checked. User is who it is with --auth off if As is empty.
	As, User string
	// Token is the credential for a server with --auth token. It is sent over TLS alone. A TokenFile is
	// read anew for each stream, and goes before Token. Leases are lost with the credential, unless the
	// file has the next one by then.
	Token, TokenFile string
	// TokenFunc is asked for the token of each stream if Token and TokenFile are empty. It must be safe for concurrent use.
	TokenFunc func() (string, error)
	// Name is sent as x-raftboard-client, "name/version".
	Name string
	// TLS is asked for the configuration of each new connection, so that certificates may be
	// renewed meanwhile; nil is plaintext. Without a ServerName a node must have a certificate
	// for the name or address it is reached by. With a tls.Config that never changes:
	// func() (*tls.Config, error) { return cfg, nil }
	TLS func() (*tls.Config, error)
	// Dialer opens connections; nil is TCP, through the proxy of HTTPS_PROXY if a node cannot be reached directly.
	Dialer func(ctx context.Context, addr string) (net.Conn, error)
	// Timeout bounds a call whose context has no deadline. It does not count the time for which
	// a slow connection is busy moving data.
	Timeout time.Duration
	// NoLeader is how long such a call goes on asking while every node it asks is
	// unreachable or knows no leader. It is shorter than Timeout, because then nothing
	// can commit, and longer than an election.
	// If a majority is up and its voters are far apart, the call waits ten of their round trips longer.
	NoLeader time.Duration
	// OnState hears of connections made and lost, and once of each endpoint that was tried
	// and refused or stayed silent. OnEnded hears of each lease that ended
	// without its holder's doing, once. Both are called on goroutines of the client and
	// must return quickly; they may be nil.
	OnState func(State)
	OnEnded func(Ended)
	Strict  bool // has no effect
	// OnMembers hears where the nodes are, at first and after each change. With it, the client connects within a second of
	// Dial even if it makes no call. FindNodes is asked for such a list by Dial and when an endpoint fails, so that a program can
	// keep the list for its next start or pass it to another process. A list without the client's ClusterID is ignored.
	// Both may be nil, and must be quick and safe for concurrent use. ProfileConfig needs neither.
	OnMembers func(Membership)
	FindNodes func() Membership
	// Tracer gives posted items the current trace context, and makes a span of each run of a job and of each step. It may be nil.
	Tracer Tracer

	login *profile.Profile // set by ProfileConfig
}

// DefaultConfig is a client of a node on this machine.
func DefaultConfig() Config {
	return Config{
		Endpoints: []string{"127.0.0.1:8970"},
		Name:      "raftboard-go",
		Timeout:   10 * time.Second,
		NoLeader:  4500 * time.Millisecond,
	}
}

// principalName is SPEC F-11.
const principalName = `^[a-z][a-z0-9_-]{0,47}$`

// nameWithRoles is a name that may give up roles, such as "scout:worker".
const nameWithRoles = `^[a-z][a-z0-9_-]{0,47}(:[a-z]+(,[a-z]+)*)?$`

// maxEndpoints bounds the endpoints given and those learned together.
const maxEndpoints = 64

// Validate says what is wrong with a Config, naming the field.
func (c Config) Validate() error {
	if len(c.Endpoints) == 0 {
		return errors.New("client: Endpoints is empty: name at least one node as host:port")
	}
	if len(c.Endpoints) > maxEndpoints {
		return fmt.Errorf("client: %d Endpoints, at most %d", len(c.Endpoints), maxEndpoints)
	}
	for _, addr := range c.Endpoints {
		if _, port, err := net.SplitHostPort(addr); err != nil || port == "" {
			return fmt.Errorf("client: endpoint %q is not host:port", addr)
		}
	}
	if c.As != "" && !regexp.MustCompile(nameWithRoles).MatchString(c.As) {
		return fmt.Errorf("client: As %q is no principal name: it must match %s, with an optional :ROLE,ROLE behind it", c.As, principalName)
	}
	if c.tokens().needTLS() && c.TLS == nil {
		return errors.New("client: a token is sent over TLS alone, and TLS is nil")
	}
	if c.Timeout <= 0 || c.NoLeader <= 0 {
		return fmt.Errorf("client: Timeout %v and NoLeader %v must be above zero", c.Timeout, c.NoLeader)
	}
	return nil
}

// Client speaks to one cluster as one principal. It is safe for any number of
// goroutines. It owns its connections, one goroutine that renews loops and leases, and
// what is started on its behalf; Close ends them all.
type Client struct {
	cfg    Config
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup // every goroutine of this client

	node       inprocess.Conn // set by InProcess
	parent     *Client        // set by Board.As
	routes     *router
	keeper     *keeper
	lanes      *lanes
	claims     claimWindow
	phaseWaits turn // has maxPhaseWaits places
	sleptSince func(time.Time) time.Duration

	uploads, downloads turn       // each has transfersAtOnce places
	naming             sync.Mutex // held while a downloaded file takes its name

	usedToken    atomic.Value // a string: that of the newest session
	knownSecrets joblog.KnownSecrets
	jobs         scopedJobs
	running      runningJobs

	mu     sync.Mutex
	closed bool
	boards map[string]*Board
	names  map[string]*Client // made by Board.As

	inheritedGate steps.Gate // of the job for which a worker has started this process
}

// Dial makes a client. It connects when it is first used, so it neither blocks nor
// fails because a node is down; it returns an error only for a bad Config. Zero fields
// take their value from DefaultConfig.
func Dial(cfg Config) (*Client, error) {
	def := DefaultConfig()
	if len(cfg.Endpoints) == 0 {
		cfg.Endpoints = def.Endpoints
	}
	if cfg.Name == "" {
		cfg.Name = def.Name
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = def.Timeout
	}
	if cfg.NoLeader == 0 {
		cfg.NoLeader = def.NoLeader
	}
	if cfg.Dialer == nil {
		cfg.Dialer = new(egress.Dialer).Dial
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.settleLogin()
	c := newClient(cfg)
	if err := c.open(); err != nil {
		c.cancel()
		return nil, err
	}
	c.followCluster()
	return c, nil
}

func (c *Client) open() (err error) {
	if c.routes, err = newRouter(c); err == nil {
		c.start(c.keeper.run)
	}
	return err
}

func newClient(cfg Config) *Client {
	c := &Client{cfg: cfg, boards: map[string]*Board{}, lanes: newLanes(), phaseWaits: make(turn, maxPhaseWaits), sleptSince: platform.SleptSince}
	c.uploads, c.downloads = make(turn, transfersAtOnce), make(turn, transfersAtOnce)
	base, cancel := context.WithCancel(context.Background())
	// The level tells a node which records this client can store in a backup.
	md := metadata.Pairs("x-raftboard-client", cfg.Name, "raftboard-level", strconv.Itoa(boardpb.MaxLevel))
	if cfg.As != "" {
		md.Set("raftboard-as", cfg.As)
	}
	if cfg.User != "" {
		md.Set("raftboard-user", cfg.User)
	}
	c.ctx, c.cancel = metadata.NewOutgoingContext(base, md), cancel
	c.keeper = newKeeper(c)
	return c
}

func (c *Client) tokens() tokens { return c.cfg.tokens() }

func (c Config) tokens() tokens { return tokens{c.Token, c.TokenFile, c.TokenFunc} }

// Close ends all calls, watches, connections and renewals of this client and waits for
// its goroutines. Loops left open end by their ttl, leases by their
// duration; end them first with Loop.Close to free them at once.
//
// Close sends nothing, unless a board is running short of idempotency keys. It then takes up to
// two seconds to free those that this client made. Without Close they count for an hour.
func (c *Client) Close() error {
	c.forgetLanes()
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.closeNames()
	err := c.routes.close()
	c.tasks.Wait()
	return err
}

// start runs fn as a goroutine owned by the client; after Close it does not run at all.
func (c *Client) start(fn func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.tasks.Go(fn)
	return true
}

// outgoing gives ctx the client's own metadata: who it is and what it is.
func (c *Client) outgoing(ctx context.Context) context.Context {
	md, _ := metadata.FromOutgoingContext(c.ctx)
	return metadata.NewOutgoingContext(ctx, md)
}

// StateKind is what happened to a connection or a watch.
type StateKind int

// The kinds of State.
const (
	StateConnected    StateKind = iota + 1 // a session or a watch is open
	StateReconnecting                      // it broke or could not be made; the client tries again, elsewhere if it can
)

// String names the kind as logs show it.
func (k StateKind) String() string {
	if k == StateConnected {
		return "connected"
	}
	return "reconnecting"
}

// State is one change of a connection.
type State struct {
	Kind     StateKind
	Endpoint string
	Err      error // why it broke
}

func (c *Client) state(kind StateKind, endpoint string, err error) {
	if c.cfg.OnState != nil && c.ctx.Err() == nil {
		c.cfg.OnState(State{Kind: kind, Endpoint: endpoint, Err: err})
	}
}

type contextKey int

const (
	callIDKey contextKey = iota + 1
	identityKey
	waitKey
	omitValuesKey
)

// WithCallID gives the calls made with ctx a call_id: opaque, at most 128 bytes, shown
// in the events of these calls, deciding nothing.
func WithCallID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, callIDKey, id)
}

// WithIdempotencyKey gives the next write made with ctx this identity in place of one
// made by the client: a repeat within an hour, also by another process, is answered with
// the first Result. One key is for one write.
func WithIdempotencyKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, identityKey, key)
}

func stringFrom(ctx context.Context, key contextKey) string {
	s, _ := ctx.Value(key).(string)
	return s
}
