package wire

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"raftboard/transport/certs"
	"raftboard/transport/internal/limits"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

const (
	// expiryNotice is how long before its end a certificate is warned about.
	expiryNotice = 14 * 24 * time.Hour
	expirySaid   = 24 * time.Hour  // between two such warnings in the log
	troubleSaid  = 5 * time.Second // between two warnings about failed connections

	peerPing     = 20 * time.Second // between two pings on an idle connection; servers allow one every 10 s
	PeerPingWait = 10 * time.Second
	peerDialWait = 2 * time.Second
)

// Wire makes and accepts the connections of this node, with TLS if the node has a certificate. With TLS, only nodes get an
// answer on the Raft port and from the Peer service.
type Wire struct {
	dial     func(ctx context.Context, addr string) (net.Conn, error)
	Files    *certs.Files // nil: plaintext
	logger   hclog.Logger
	troubles rate.Sometimes
	expiring rate.Sometimes
	noBBR    sync.Once
	pin      atomic.Pointer[[sha256.Size]byte] // caches AuthorityPin: clients ask for it often, and finding the issuer checks signatures

	renewalWarning func() string // nil if an operator renews the files
}

// New warns at once if the certificate ends soon. Without files, connections are plaintext.
func New(dial func(context.Context, string) (net.Conn, error), files *certs.Files, logger hclog.Logger) *Wire {
	return NewRenewing(dial, files, nil, logger)
}

// NewRenewing is New for certificate files that the node renews by itself. The Wire then does not warn that the certificate
// expires soon. It logs what renewalWarning returns instead.
func NewRenewing(dial func(context.Context, string) (net.Conn, error), files *certs.Files, renewalWarning func() string, logger hclog.Logger) *Wire {
	w := &Wire{dial: dial, Files: files, renewalWarning: renewalWarning, logger: logger.Named("tls"),
		troubles: rate.Sometimes{First: 3, Interval: troubleSaid}, expiring: rate.Sometimes{First: 1, Interval: expirySaid}}
	w.Reloaded(false, nil) // nothing has changed or failed; this fills pin and gives the first warning
	return w
}

// Named warns if the certificate lacks the host of an address that other nodes are told to dial.
func (w *Wire) Named(addrs ...string) {
	for _, addr := range addrs {
		host, _, err := net.SplitHostPort(addr)
		if err == nil && w.Files != nil {
			err = w.Files.Names(host)
		}
		if err != nil {
			w.logger.Warn("other nodes will refuse this one: its certificate lacks the host they are told to dial", "addr", addr, "error", err)
		}
	}
}

// Keep reloads the certificate files when they change, until ctx ends.
func (w *Wire) Keep(ctx context.Context) {
	said := ""
	w.Files.Keep(ctx, func(changed bool, err error) {
		if err != nil && err.Error() == said {
			return // this error has been logged already
		}
		said = fmt.Sprint(err)
		w.Reloaded(changed, err)
	})
}

// Reloaded logs the outcome of a check of the certificate files, and warns if the certificate expires soon.
func (w *Wire) Reloaded(changed bool, err error) {
	switch {
	case err != nil:
		w.logger.Warn("the certificate files make no sense as they are; what was read before stays in use", "error", err)
	case changed:
		w.logger.Info("new certificates are in use from the next connection on", "expires", w.Files.Expires())
	}
	if w.Files != nil && (changed || w.pin.Load() == nil) {
		if issuer := w.Files.Issuer(); issuer != nil {
			w.pin.Store(new(sha256.Sum256(issuer.Raw)))
		}
	}
	if warning := w.Warning(); warning != "" {
		w.expiring.Do(func() { w.logger.Warn(warning) })
	}
}

// Warning says that this node's certificate expires soon or cannot be renewed, or is "".
func (w *Wire) Warning() string {
	if w.renewalWarning != nil {
		return w.renewalWarning()
	}
	ends := w.Expires()
	if ends.IsZero() || time.Until(ends) > expiryNotice {
		return ""
	}
	return fmt.Sprintf("the certificate of this node expires at %s: replace --tls-cert and --tls-key, no restart is needed",
		ends.UTC().Format(time.RFC3339))
}

// Expires is when this node's certificate expires. It is zero without TLS.
func (w *Wire) Expires() time.Time {
	if w.Files == nil {
		return time.Time{}
	}
	return w.Files.Expires()
}

// AuthorityPin is the SHA-256 of the authority that vouches for this node; nil without TLS.
func (w *Wire) AuthorityPin() []byte {
	if pin := w.pin.Load(); pin != nil {
		return pin[:]
	}
	return nil
}

// Trouble logs a failed connection whose cause an operator can mend. It limits the rate of such lines.
func (w *Wire) Trouble(what, addr string, err error) {
	w.troubles.Do(func() { w.logger.Warn(what, "addr", addr, "error", err) })
}

// GrpcPort returns the transport credentials of this node's gRPC port.
func (w *Wire) GrpcPort(identity func() (clusterID, clusterName string)) credentials.TransportCredentials {
	refused := func(from net.Addr, err error) { w.Trouble("refused a connection to the gRPC port", from.String(), err) }
	return bbrCredentials{clusterCredentials{certs.Server(w.Files, refused), identity}, w}
}

// toPeer returns the transport credentials for dialling another node's gRPC port.
func (w *Wire) toPeer(addr string) credentials.TransportCredentials {
	var config func() (*tls.Config, error)
	if w.Files != nil {
		config = func() (*tls.Config, error) { return w.Files.Dialling(""), nil }
	}
	return certs.Client(config, func(err error) { w.Trouble("cannot speak to another node", addr, err) })
}

// Peer returns a gRPC connection to another node. It connects on first use, and reconnects soon after a failure. With TLS, that
// node must have a certificate for the host in addr.
func (w *Wire) Peer(addr string, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	return w.MeteredPeer(addr, &transfer.Meter{}, more...)
}

// MeteredPeer is Peer with a meter that counts the connection's bytes.
func (w *Wire) MeteredPeer(addr string, meter *transfer.Meter, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+url.PathEscape(addr), append(more,
		grpc.WithTransportCredentials(bbrCredentials{meter.Under(w.toPeer(addr)), w}),
		grpc.WithContextDialer(w.dialSoon),
		grpc.WithStaticStreamWindowSize(limits.ReceiveWindow), grpc.WithStaticConnWindowSize(limits.ReceiveWindow),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(limits.MaxMessageBytes), grpc.MaxCallSendMsgSize(limits.MaxMessageBytes)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: peerPing, Timeout: PeerPingWait, PermitWithoutStream: true,
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second,
			},
			MinConnectTimeout: peerDialWait + limits.HandshakeTimeout,
		}),
		grpc.WithDisableServiceConfig(),
	)...)
}

// dialSoon does not wait long at a vanished address, because the node may be back under a new one.
func (w *Wire) dialSoon(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, peerDialWait)
	defer cancel()
	return w.dial(ctx, addr)
}

// DialRaft connects to the Raft port of another node.
func (w *Wire) DialRaft(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := w.dialSoon(ctx, addr)
	if err != nil {
		return nil, err
	}
	// Look gives a clear error if only one end uses TLS.
	const accepted = false // this end has dialled
	conn = certs.Look(w.withBBR(conn), w.Files != nil, accepted)
	if w.Files == nil {
		return conn, nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	secure := tls.Client(conn, w.Files.Dialling(host))
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return raftConn{secure}, nil
}

// TakeRaft sets up a connection that this node's Raft port has accepted. With TLS, it fails for a caller without a node's
// certificate before that caller has got any data.
func (w *Wire) TakeRaft(conn net.Conn) (net.Conn, error) {
	const accepted = true // the other end has dialled
	conn = certs.Look(conn, w.Files != nil, accepted)
	if w.Files == nil {
		return conn, nil
	}
	if err := conn.SetDeadline(time.Now().Add(limits.HandshakeTimeout)); err != nil {
		return nil, err
	}
	secure := tls.Server(conn, w.Files.NodePort())
	return raftConn{secure}, secure.Handshake()
}

// raftConn closes without TLS's close_notify, which would block on a peer that reads nothing. That is safe, because Raft's
// messages carry their lengths, so a truncated one is noticed.
type raftConn struct{ *tls.Conn }

func (c raftConn) Close() error { return c.NetConn().Close() }

// admit refuses calls of the Peer service to everybody but nodes, before anything in them is
// looked at.
func (w *Wire) admit(ctx context.Context, method string) error {
	if w.Files == nil || !strings.HasPrefix(method, "/"+wirepb.Peer_ServiceDesc.ServiceName+"/") || certs.IsNode(ctx) {
		return nil
	}
	shown := "no certificate"
	if c := certs.Certificate(ctx); c != nil {
		shown = "one that is good for clients only"
	}
	return status.Error(codes.PermissionDenied, "the Peer service is for nodes, which show a certificate that is good for servers; the caller has shown "+shown)
}

func (w *Wire) AdmitUnary(ctx context.Context, request any, call *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := w.admit(ctx, call.FullMethod); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func (w *Wire) AdmitStream(server any, stream grpc.ServerStream, call *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := w.admit(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	return next(server, stream)
}

// Advertised is the address that others are told to dial. A host name is passed on unresolved, because it may resolve differently
// on other machines, or later.
func (w *Wire) Advertised(configured, listenAddr string, listener net.Listener) string {
	host, port, _ := net.SplitHostPort(cmp.Or(configured, listenAddr))
	boundHost, boundPort, _ := net.SplitHostPort(listener.Addr().String())
	// Names returns an error if the certificate lacks a host. So this is true if it has the listener's IP address, but not the
	// host name.
	onlyIPCertified := w.Files != nil && w.Files.Names(host) != nil && w.Files.Names(boundHost) == nil
	if configured == "" && (Wildcard(listenAddr) || onlyIPCertified) {
		host = boundHost
	}
	if configured == "" || port == "0" {
		port = boundPort
	}
	return net.JoinHostPort(host, port)
}

// Wildcard reports whether an address stands for all interfaces. Whoever dials it reaches their own machine.
func Wildcard(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
}

// Loopback says whether only this machine reaches the host. A name is resolved nowhere:
// only "localhost" is believed.
func Loopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
