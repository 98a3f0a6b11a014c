package transport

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

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/inprocess"
)

const (
	httpHeaderTime  = 5 * time.Second
	httpRequestTime = 10 * time.Second // for headers and body together
	httpIdleTime    = 2 * time.Minute
	// httpDrainTime lets ordinary requests finish at a node that stops. Those that wait are cancelled after it.
	httpDrainTime = time.Second
)

// httpPort serves the gateway, and implements inprocess.Node for it.
type httpPort struct {
	service *service
	hosts   []string
	gateway inprocess.Gateway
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

// HTTPAddr is where the node serves HTTP and MCP, or "" if it does not.
func (s *Server) HTTPAddr() string {
	if s.httpListener == nil {
		return ""
	}
	return s.httpListener.Addr().String()
}

func (s *Server) serveHTTP() {
	ctx, cancel := context.WithCancel(s.ctx)
	p := &httpPort{service: s.service, cancel: cancel, hosts: slices.Clone(s.cfg.HTTPHosts)}
	for _, addr := range []string{s.cfg.HTTPAddr, s.cfg.GRPCAddr, s.cfg.AdvertiseGRPC} {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			host, _, _ = strings.Cut(host, "%") // a Host header leaves out an IPv6 zone
			p.hosts = append(p.hosts, host)
		}
	}
	p.gateway = s.cfg.Gateway(p)
	// A WriteTimeout would cut event streams, so the gateway limits each write instead.
	p.server = &http.Server{
		Handler: p, ErrorLog: log.New(httpLog{s}, "", 0), MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: httpHeaderTime, ReadTimeout: httpRequestTime, IdleTimeout: httpIdleTime,
		HTTP2:       &http.HTTP2Config{WriteByteTimeout: slowAfter},
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, httpConnKey{}, &httpConn{opened: time.Now(), peer: peer.Peer{Addr: c.RemoteAddr()}})
		},
	}
	serve := p.server.Serve
	if s.wire.files != nil {
		p.server.TLSConfig = s.wire.files.ClientPort()
		serve = func(l net.Listener) error { return p.server.ServeTLS(l, "", "") }
	}
	s.http = p
	s.serving.Go(func() {
		if err := serve(s.httpListener); !errors.Is(err, http.ErrServerClosed) {
			s.portFailed("http-addr", err)
		}
	})
}

func (p *httpPort) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") && r.ProtoMajor == 2 {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "3") // InvalidArgument
		w.Header().Set("Grpc-Message", "this is the HTTP port, not the gRPC port (8970 by default)")
		return
	}
	// Only a handshake checks a certificate's authority and expiry, so connections must not last for ever.
	if time.Since(r.Context().Value(httpConnKey{}).(*httpConn).opened) > connAge {
		w.Header().Set("Connection", "close")
	}
	p.gateway.ServeHTTP(w, r)
}

func (p *httpPort) Version() string { return p.service.self.Version }

func (p *httpPort) IsOwnHost(host string) bool {
	files := p.service.wire.files
	return loopback(host) || slices.ContainsFunc(p.hosts, func(own string) bool { return strings.EqualFold(own, host) }) ||
		files != nil && files.Names(host) == nil
}

func (p *httpPort) Authenticate(r *http.Request, defaultName string) (inprocess.Conn, *boardpb.Actor, *boardpb.Result) {
	from := r.Context().Value(httpConnKey{}).(*httpConn)
	tokens, names := r.Header["Authorization"], r.Header["Raftboard-As"]
	if last := from.last.Load(); last != nil && last.sameCaller(tokens, names, defaultName) {
		return last, last.actor, nil
	}
	if r.TLS != nil {
		from.verify.Do(func() { from.peer.AuthInfo = p.service.wire.files.AuthInfo(*r.TLS) })
	}
	conn := &inProcessConn{service: p.service, peer: &from.peer,
		md: metadata.MD{TokenHeader: tokens, AsHeader: names, UserHeader: {defaultName}}}
	ctx := conn.incoming(r.Context())
	if p.service.auth != AuthOff {
		ctx, err := p.service.atTheDoor(ctx, nil)
		if err != nil {
			return nil, nil, resultFromError(err)
		}
		defer known(ctx)
	}
	actor, refused := p.service.resolveActor(ctx)
	if refused != nil {
		return nil, nil, refused
	}
	conn.actor = actor
	from.last.Store(conn)
	return conn, actor, nil
}

// sameCaller tells whether a request has this connection's credential, and that it still holds.
// Behind a proxy, several callers share a connection, so tokens are compared in constant time.
func (c *inProcessConn) sameCaller(tokens, names []string, defaultName string) bool {
	sameSecret := func(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
	n := c.service.node.Load()
	return slices.EqualFunc(c.md[TokenHeader], tokens, sameSecret) && slices.Equal(c.md[AsHeader], names) && c.md[UserHeader][0] == defaultName &&
		n != nil && board.Holds(n.View().Cluster(), c.actor) == nil
}

// drain refuses new requests, and waits until the running ones have answered or ctx ends.
func (p *httpPort) drain(ctx context.Context) {
	if p == nil {
		return
	}
	defer time.AfterFunc(httpDrainTime, p.cancel).Stop()
	ctx, cancel := context.WithTimeout(ctx, 2*httpDrainTime)
	defer cancel()
	_ = p.server.Shutdown(ctx) // close cuts off what is left
}

func (p *httpPort) close() {
	if p == nil {
		return
	}
	_ = p.server.Close() // it fails only on a listener that is closed already
	p.gateway.Close()
}

// httpLog takes the messages of net/http. Anybody can cause most of them, so their rate is limited.
type httpLog struct{ s *Server }

func (l httpLog) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); strings.Contains(text, "panic serving") {
		l.s.cfg.Logger.Error("an HTTP request panicked", "stack", text)
	} else {
		l.s.wire.trouble("a connection to the HTTP port failed", l.s.HTTPAddr(), errors.New(text))
	}
	return len(line), nil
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
