package httpport

import (
	"context"
	"crypto/subtle"
	"errors"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/scratch"
	"raftboard/transport/inprocess"
	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/internal/watch"
	"raftboard/transport/internal/wire"
	"raftboard/transport/metrics"
	wirepb "raftboard/transport/pb"
)

const (
	httpHeaderTime  = 5 * time.Second
	httpRequestTime = 10 * time.Second // for headers and body together; the gateway extends it while a large body keeps coming
	httpStallTime   = 30 * time.Second // an HTTP/2 connection that takes no byte for this long is closed
	httpIdleTime    = 2 * time.Minute
	// httpDrainTime is how long requests have to finish when the node stops. Those that are still waiting then are cancelled.
	httpDrainTime = time.Second
)

// boardService answers commands and queries, and wraps refusals as their answers.
type boardService interface {
	Apply(context.Context, *boardpb.Actor, *wirepb.ApplyRequest) *wirepb.ApplyResponse
	Read(context.Context, *boardpb.Actor, *wirepb.ReadRequest) *wirepb.ReadResponse
	Applied(*boardpb.Result, *wirepb.Leader) *wirepb.ApplyResponse
	FailedRead(*boardpb.Result) *wirepb.ReadResponse
}

// Port serves the gateway, and implements inprocess.Node for it.
type Port struct {
	Member  *member.Local
	Auth    *auth.Authenticator
	Service boardService
	Watches *watch.Hub
	Cluster wirepb.ClusterServer
	Paces   *limits.Paces
	Wire    *wire.Wire
	Metrics *metrics.Metrics
	Logger  hclog.Logger
	Hosts   []string // the host names that the port answers to
	Proxies []string // those of Hosts that the operator named

	Attachments *attachments.Service

	gateway inprocess.Gateway
	encoded scratch.Pool // for commands that are encoded only as a check
	server  *http.Server
	cancel  context.CancelFunc // ends the contexts of all requests
}

// httpConn is what the requests of one connection share.
type httpConn struct {
	opened time.Time
	verify sync.Once
	peer   peer.Peer
	last   atomic.Pointer[inProcessConn] // the caller of the last request that was let in
}

type httpConnKey struct{}

// Open makes the gateway. The function that it returns serves the listener, and fails as http.Server.Serve does.
func (p *Port) Open(ctx context.Context, listener net.Listener, gateway func(inprocess.Node) inprocess.Gateway) (serve func() error) {
	ctx, p.cancel = context.WithCancel(ctx)
	p.gateway = gateway(p)
	// A WriteTimeout would cut event streams, so the gateway limits each write instead.
	p.server = &http.Server{
		Handler: p, ErrorLog: log.New(httpLog{p, listener.Addr().String()}, "", 0), MaxHeaderBytes: limits.MaxHeaderBytes,
		ReadHeaderTimeout: httpHeaderTime, ReadTimeout: httpRequestTime, IdleTimeout: httpIdleTime,
		HTTP2:       &http.HTTP2Config{WriteByteTimeout: httpStallTime},
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, httpConnKey{}, &httpConn{opened: time.Now(), peer: peer.Peer{Addr: c.RemoteAddr()}})
		},
	}
	if p.Wire.Files == nil {
		return func() error { return p.server.Serve(listener) }
	}
	p.server.TLSConfig = p.Wire.Files.ProxiedPort()
	return func() error { return p.server.ServeTLS(listener, "", "") }
}

func (p *Port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") && r.ProtoMajor == 2 {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "3") // InvalidArgument
		w.Header().Set("Grpc-Message", "this is the HTTP port, not the gRPC port (8970 by default)")
		return
	}
	// Only a handshake checks a certificate's authority and expiry, so connections must not last for ever.
	if time.Since(r.Context().Value(httpConnKey{}).(*httpConn).opened) > limits.ConnAge {
		w.Header().Set("Connection", "close")
	}
	// The node gives items with files only to a client that states a feature level which has attachments.
	if knowsAttachments(r) {
		r = r.WithContext(atNewestLevel(r.Context()))
	}
	p.gateway.ServeHTTP(w, r)
}

// knowsAttachments tells whether an HTTP caller can work on items that have files. A model that uses MCP or the tools always
// can, because it reads the files with the tools of this node.
func knowsAttachments(r *http.Request) bool {
	_, route, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/boards/"), "/")
	return strings.EqualFold(r.Header.Get(inprocess.AttachmentsHeader), "true") || r.URL.Path == "/mcp" || strings.HasPrefix(route, "tools/")
}

func (p *Port) Version() string { return p.Member.Self.Version }

func (p *Port) IsOwnHost(host string) bool {
	files := p.Wire.Files
	return wire.Loopback(host) || slices.ContainsFunc(p.Hosts, func(own string) bool { return strings.EqualFold(own, host) }) ||
		files != nil && files.Names(host) == nil
}

func (p *Port) ProxyHosts() []string { return p.Proxies }

// Authenticate finds out who sends a request. If the same caller sent the connection's last request, it reuses that result.
func (p *Port) Authenticate(r *http.Request, defaultName string) (inprocess.Conn, *boardpb.Actor, *boardpb.Result) {
	from := r.Context().Value(httpConnKey{}).(*httpConn)
	tokens, names := r.Header["Authorization"], r.Header["Raftboard-As"]
	if last := from.last.Load(); last != nil && last.sameCaller(tokens, names, defaultName) {
		return last, last.actor, nil
	}
	if r.TLS != nil {
		from.verify.Do(func() { from.peer.AuthInfo = p.Wire.Files.AuthInfo(*r.TLS) })
	}
	conn := &inProcessConn{port: p, peer: &from.peer,
		md: metadata.MD{auth.TokenHeader: tokens, auth.AsHeader: names, auth.UserHeader: {defaultName}}}
	ctx := conn.incoming(r.Context())
	if !p.Auth.Off {
		// The node limits how many calls with an unknown credential it takes at once. AtTheDoor counts this request against that
		// limit, and auth.Known takes it out of the count.
		ctx, err := p.Auth.AtTheDoor(ctx, nil)
		if err != nil {
			return nil, nil, refusal.ResultFromError(err)
		}
		defer auth.Known(ctx)
	}
	actor, refused := p.Auth.ResolveActor(ctx)
	if refused != nil {
		return nil, nil, refused
	}
	conn.actor = actor
	from.last.Store(conn)
	return conn, actor, nil
}

// sameCaller tells whether a request has this connection's credential, and whether that credential is still valid.
// Behind a proxy, several callers share a connection, so tokens are compared in constant time.
func (c *inProcessConn) sameCaller(tokens, names []string, defaultName string) bool {
	sameSecret := func(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
	n := c.port.Member.Node.Load()
	sameTokens := slices.EqualFunc(c.md[auth.TokenHeader], tokens, sameSecret)
	sameNames := slices.Equal(c.md[auth.AsHeader], names) && c.md[auth.UserHeader][0] == defaultName
	if !sameTokens || !sameNames {
		return false
	}
	return n != nil && board.Holds(n.View().Cluster(), c.actor) == nil && board.JobEnded(n.View(), c.actor) == nil
}

// Drain refuses new requests, and waits until the running ones have answered or ctx ends, but at most twice httpDrainTime.
func (p *Port) Drain(ctx context.Context) {
	if p == nil {
		return
	}
	defer time.AfterFunc(httpDrainTime, p.cancel).Stop()
	ctx, cancel := context.WithTimeout(ctx, 2*httpDrainTime)
	defer cancel()
	_ = p.server.Shutdown(ctx) // Close cuts off what is left
}

func (p *Port) Close() {
	if p == nil || p.server == nil { // a start can fail before Open
		return
	}
	_ = p.server.Close() // it fails only on a listener that is closed already
	p.gateway.Close()
}

// httpLog takes the messages of net/http. Anybody can cause most of them, so their rate is limited.
type httpLog struct {
	port *Port
	addr string
}

func (l httpLog) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); strings.Contains(text, "panic serving") {
		l.port.Logger.Error("an HTTP request panicked", "stack", text)
	} else {
		l.port.Wire.Trouble("a connection to the HTTP port failed", l.addr, errors.New(text))
	}
	return len(line), nil
}
