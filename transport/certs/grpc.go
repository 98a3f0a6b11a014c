package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	"raftboard/transport/egress"
)

// client is what a gRPC connection is dialled with.
type client struct {
	credentials.TransportCredentials // what gRPC asks of them besides handshakes
	config                           func() (*tls.Config, error)
	failed                           func(error)
}

// Client makes the credentials of a gRPC connection. config is asked at every handshake, so what it
// answers may change; nil is plaintext. Its ServerName stands in for the name that was dialled.
// failed hears why a connection could not be used; it may be nil.
func Client(config func() (*tls.Config, error), failed func(error)) credentials.TransportCredentials {
	if failed == nil {
		failed = func(error) {}
	}
	c := &client{TransportCredentials: insecure.NewCredentials(), config: config, failed: failed}
	if config != nil {
		c.TransportCredentials = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS13})
	}
	return c
}

func (c *client) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if c.config == nil {
		return c.TransportCredentials.ClientHandshake(ctx, authority, &opening{Conn: raw, failed: c.failed})
	}
	config, err := c.config()
	if err != nil {
		c.failed(err)
		return nil, nil, err
	}
	if config.ServerName != "" {
		authority = config.ServerName
	}
	conn, info, err := credentials.NewTLS(forGRPC(config)).ClientHandshake(ctx, withoutZone(authority), Look(raw, true, false))
	if err != nil {
		if tells(err) {
			c.failed(err)
		}
		return nil, nil, err
	}
	// With TLS 1.3 a caller learns only by its first read that its own certificate was refused.
	return &opening{Conn: conn, failed: c.failed}, info, nil
}

// forGRPC has a handshake fail with ErrNoGRPC where no protocol was agreed on: the error that gRPC makes of
// that has no kind of its own.
func forGRPC(config *tls.Config) *tls.Config {
	config = config.Clone() // its owner may use it for more than this
	verify := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		switch {
		case state.NegotiatedProtocol == "":
			return ErrNoGRPC
		case verify == nil:
			return nil
		}
		return verify(state)
	}
	return config
}

func (c *client) Clone() credentials.TransportCredentials {
	copied := *c
	return &copied
}

// server is what a gRPC port answers with.
type server struct {
	credentials.TransportCredentials
	files  *Files
	failed func(from net.Addr, err error)
}

// Server makes the credentials of a gRPC port for clients and nodes; without files it is plaintext.
// failed hears of callers that could not be understood or were refused.
func Server(files *Files, failed func(from net.Addr, err error)) credentials.TransportCredentials {
	s := &server{TransportCredentials: insecure.NewCredentials(), files: files, failed: failed}
	if files != nil {
		s.TransportCredentials = credentials.NewTLS(forOwnCluster(files.ProxiedPort()))
	}
	return s
}

func (s *server) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if s.files == nil {
		return s.TransportCredentials.ServerHandshake(&opening{Conn: raw, accept: true,
			failed: func(err error) { s.failed(raw.RemoteAddr(), err) }})
	}
	conn, info, err := s.TransportCredentials.ServerHandshake(Look(raw, true, true))
	if checked, is := raw.(*egress.AcceptedConn); is && checked.Refused {
		err = egress.ErrOtherCluster
	}
	if err != nil {
		if tells(err) {
			s.failed(raw.RemoteAddr(), err)
		}
		return nil, nil, err
	}
	secured := info.(credentials.TLSInfo)
	return conn, caller{TLSInfo: secured, node: s.files.isNode(secured.State.PeerCertificates)}, nil
}

func (s *server) Clone() credentials.TransportCredentials {
	copied := *s
	return &copied
}

// caller is what is known of the other end of a connection since its handshake.
type caller struct {
	credentials.TLSInfo
	node bool
}

// AuthInfo describes a connection that ClientPort accepted outside gRPC. As part of a gRPC peer in a
// context, it makes Certificate and IsNode work for that connection.
func (f *Files) AuthInfo(state tls.ConnectionState) credentials.AuthInfo {
	return caller{TLSInfo: credentials.TLSInfo{State: state}, node: f.isNode(state.PeerCertificates)}
}

// Certificate answers the certificate that the caller of a gRPC call has shown and that was
// verified; nil if it has shown none or the connection is plaintext.
func Certificate(ctx context.Context) *x509.Certificate {
	if c, ok := callerOf(ctx); ok && len(c.State.PeerCertificates) > 0 {
		return c.State.PeerCertificates[0]
	}
	return nil
}

// IsNode says whether the caller of a gRPC call has shown a node's certificate.
func IsNode(ctx context.Context) bool {
	c, ok := callerOf(ctx)
	return ok && c.node
}

func callerOf(ctx context.Context) (caller, bool) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return caller{}, false
	}
	c, ok := p.AuthInfo.(caller)
	return c, ok
}
