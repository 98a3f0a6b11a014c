package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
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
	wirepb "raftboard/transport/pb"
)

const (
	// expiryNotice is how long before its end a certificate is warned about.
	expiryNotice = 14 * 24 * time.Hour
	expirySaid   = 24 * time.Hour // how often that stands in the log
	troubleSaid  = 5 * time.Second

	peerPing     = 20 * time.Second // of an idle link; servers allow one every 10 s
	peerPingWait = 10 * time.Second
	peerDialWait = 2 * time.Second
)

// wire is how connections of this node are made and taken: over the network, and with TLS if the
// node has a certificate. Then only nodes get an answer on the Raft port and from the Peer service.
type wire struct {
	dial     func(ctx context.Context, addr string) (net.Conn, error)
	files    *certs.Files // nil: plaintext
	logger   hclog.Logger
	troubles rate.Sometimes
	expiring rate.Sometimes
}

// newWire warns at once if the certificate ends soon. Without files, connections are plaintext.
func newWire(dial func(context.Context, string) (net.Conn, error), files *certs.Files, logger hclog.Logger) *wire {
	w := &wire{dial: dial, files: files, logger: logger.Named("tls"),
		troubles: rate.Sometimes{First: 3, Interval: troubleSaid}, expiring: rate.Sometimes{First: 1, Interval: expirySaid}}
	w.reloaded(false, nil)
	return w
}

// named warns where others are told to dial a host that the certificate does not have.
func (w *wire) named(addrs ...string) {
	for _, addr := range addrs {
		host, _, err := net.SplitHostPort(addr)
		if err == nil && w.files != nil {
			err = w.files.Names(host)
		}
		if err != nil {
			w.logger.Warn("other nodes will refuse this one: its certificate lacks the host they are told to dial", "addr", addr, "error", err)
		}
	}
}

// keep follows the files until ctx ends.
func (w *wire) keep(ctx context.Context) {
	said := ""
	w.files.Keep(ctx, func(changed bool, err error) {
		if err != nil && err.Error() == said {
			return // as before
		}
		said = fmt.Sprint(err)
		w.reloaded(changed, err)
	})
}

// reloaded says what became of a look at the files, and whether the certificate ends soon.
func (w *wire) reloaded(changed bool, err error) {
	switch {
	case err != nil:
		w.logger.Warn("the certificate files make no sense as they are; what was read before stays in use", "error", err)
	case changed:
		w.logger.Info("new certificates are in use from the next connection on", "expires", w.files.Expires())
	}
	if warning := w.warning(); warning != "" {
		w.expiring.Do(func() { w.logger.Warn(warning) })
	}
}

// warning says that the own certificate ends soon; "" if it does not.
func (w *wire) warning() string {
	ends := w.expires()
	if ends.IsZero() || time.Until(ends) > expiryNotice {
		return ""
	}
	return fmt.Sprintf("the certificate of this node expires at %s: replace --tls-cert and --tls-key, no restart is needed",
		ends.UTC().Format(time.RFC3339))
}

// expires is when the own certificate ends; zero without TLS.
func (w *wire) expires() time.Time {
	if w.files == nil {
		return time.Time{}
	}
	return w.files.Expires()
}

// trouble notes a connection that came to nothing for a reason somebody can mend.
func (w *wire) trouble(what, addr string, err error) {
	w.troubles.Do(func() { w.logger.Warn(what, "addr", addr, "error", err) })
}

// grpcPort is what the gRPC port answers with.
func (w *wire) grpcPort() credentials.TransportCredentials {
	return certs.Server(w.files, func(from net.Addr, err error) { w.trouble("refused a connection to the gRPC port", from.String(), err) })
}

// toPeer is what the gRPC port of another node is dialled with.
func (w *wire) toPeer(addr string) credentials.TransportCredentials {
	var config func() (*tls.Config, error)
	if w.files != nil {
		config = func() (*tls.Config, error) { return w.files.Dialling(""), nil }
	}
	return certs.Client(config, func(err error) { w.trouble("cannot speak to another node", addr, err) })
}

// peer makes a connection that connects by itself and tries again soon. With TLS the node there must
// have a certificate for the host in addr.
func (w *wire) peer(addr string, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+url.PathEscape(addr), append(more,
		grpc.WithTransportCredentials(w.toPeer(addr)),
		grpc.WithContextDialer(w.dial),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes), grpc.MaxCallSendMsgSize(maxMessageBytes)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time: peerPing, Timeout: peerPingWait, PermitWithoutStream: true,
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second,
			},
			MinConnectTimeout: peerDialWait,
		}),
		grpc.WithDisableServiceConfig(),
	)...)
}

// dialRaft connects to the Raft port of another node.
func (w *wire) dialRaft(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := w.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	conn = certs.Look(conn, w.files != nil, false)
	if w.files == nil {
		return conn, nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	secure := tls.Client(conn, w.files.Dialling(host))
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return raftConn{secure}, nil
}

// takeRaft begins a connection to the own Raft port. Whoever shows no node's certificate has heard
// nothing of ours by the time that fails.
func (w *wire) takeRaft(conn net.Conn) (net.Conn, error) {
	conn = certs.Look(conn, w.files != nil, true)
	if w.files == nil {
		return conn, nil
	}
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, err
	}
	secure := tls.Server(conn, w.files.NodePort())
	return raftConn{secure}, secure.Handshake()
}

// raftConn closes without a farewell, which would wait for a peer that takes nothing. Raft's own
// messages have lengths, so nobody can cut one short.
type raftConn struct{ *tls.Conn }

func (c raftConn) Close() error { return c.NetConn().Close() }

// admit refuses calls of the Peer service to everybody but nodes, before anything in them is
// looked at.
func (w *wire) admit(ctx context.Context, method string) error {
	if w.files == nil || !strings.HasPrefix(method, "/"+wirepb.Peer_ServiceDesc.ServiceName+"/") || certs.IsNode(ctx) {
		return nil
	}
	shown := "no certificate"
	if c := certs.Certificate(ctx); c != nil {
		shown = "one that is good for clients only"
	}
	return status.Error(codes.PermissionDenied, "the Peer service is for nodes, which show a certificate that is good for servers; the caller has shown "+shown)
}

func (w *wire) admitUnary(ctx context.Context, request any, call *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := w.admit(ctx, call.FullMethod); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func (w *wire) admitStream(server any, stream grpc.ServerStream, call *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := w.admit(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	return next(server, stream)
}

// advertised is the address that others are told to dial. A name stays a name: it may resolve differently on other
// machines, and differently tomorrow.
func (w *wire) advertised(configured, listenAddr string, listener net.Listener) string {
	host, port, _ := net.SplitHostPort(cmp.Or(configured, listenAddr))
	boundHost, boundPort, _ := net.SplitHostPort(listener.Addr().String())
	onlyIPCertified := w.files != nil && w.files.Names(host) != nil && w.files.Names(boundHost) == nil
	if configured == "" && (wildcard(listenAddr) || onlyIPCertified) {
		host = boundHost
	}
	if configured == "" || port == "0" {
		port = boundPort
	}
	return net.JoinHostPort(host, port)
}

// wildcard reports whether an address stands for all interfaces. Whoever dials it reaches their own machine.
func wildcard(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
}

// loopback says whether only this machine reaches the host. A name is resolved nowhere:
// only "localhost" is believed.
func loopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
