package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/credentials"

	"raftboard/transport/certs"
)

// HTTP/2 lets a client send calls before it has the server's settings, but gRPC waits a round trip for them.
// So gRPC is handed empty settings at once, and takes the real ones for an update.

// transportCredentials lets an endpoint's first connection start early, if the client has a token and shows no certificate. A client
// with a certificate must wait: a server refuses a certificate only after the handshake, and the outcome of a write sent by then
// would be unknown.
func (e *endpoint) transportCredentials(failed func(error)) credentials.TransportCredentials {
	if e.c.cfg.TLS == nil {
		return certs.Client(nil, failed)
	}
	if !e.c.tokens().given() {
		return certs.Client(e.tlsConfig, failed)
	}
	waits := new(atomic.Bool)
	// watchedConfig returns the endpoint's TLS configuration, and sets waits if the client shows a certificate.
	watchedConfig := func() (*tls.Config, error) {
		config, err := e.tlsConfig()
		if err != nil {
			return nil, err
		}
		config = config.Clone()
		if len(config.Certificates) > 0 {
			waits.Store(true)
		}
		if choose := config.GetClientCertificate; choose != nil {
			config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
				cert, err := choose(request)
				if cert != nil && len(cert.Certificate) > 0 {
					waits.Store(true)
				}
				return cert, err
			}
		}
		return config, nil
	}
	return earlyStart{certs.Client(watchedConfig, failed), waits}
}

// earlyStart wraps TLS credentials, and lets their first connection start early.
type earlyStart struct {
	credentials.TransportCredentials
	waits *atomic.Bool // connections must wait for the server's settings, as usual
}

func (e earlyStart) Clone() credentials.TransportCredentials { return e }

func (e earlyStart) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := e.TransportCredentials.ClientHandshake(ctx, authority, raw)
	// Only the first connection starts early. Later ones wait for the settings, so that a server which hangs up counts as
	// unreachable. Swap sets waits for those later ones, and tells whether this one must wait.
	if err != nil || e.waits.Swap(true) {
		return conn, info, err
	}
	return newEarlyConn(conn), info, nil
}

// The parts of HTTP/2 that earlyConn knows. Both frames consist of a header alone.
const (
	clientPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	emptySettings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	settingsAck   = "\x00\x00\x00\x04\x01\x00\x00\x00\x00"
)

// earlyConn gives its reader empty settings before what the server sends. It drops gRPC's acknowledgement of them,
// which a strict server would take for an error.
type earlyConn struct {
	net.Conn
	incoming io.Reader

	dropped bool   // the acknowledgement has been dropped, so the rest passes unchanged
	passing int    // bytes until the next frame
	header  []byte // as much of that frame's header as was written
}

func newEarlyConn(conn net.Conn) *earlyConn {
	return &earlyConn{Conn: conn, incoming: io.MultiReader(strings.NewReader(emptySettings), conn), passing: len(clientPreface)}
}

func (c *earlyConn) Read(b []byte) (int, error) { return c.incoming.Read(b) }

func (c *earlyConn) Write(b []byte) (int, error) {
	if c.dropped {
		return c.Conn.Write(b)
	}
	var out []byte
	rest := bytes.NewBuffer(b)
	// Each round passes on the rest of the current frame, and collects the header of the next. A complete header is dropped if it is
	// the acknowledgement. Otherwise it is passed on, and its first three bytes give the length of its frame.
	for rest.Len() > 0 && !c.dropped {
		payload := rest.Next(c.passing)
		out = append(out, payload...)
		c.passing -= len(payload)
		c.header = append(c.header, rest.Next(len(settingsAck)-len(c.header))...)
		c.dropped = string(c.header) == settingsAck
		if !c.dropped && len(c.header) == len(settingsAck) {
			c.passing = int(c.header[0])<<16 | int(c.header[1])<<8 | int(c.header[2])
			out = append(out, c.header...)
			c.header = nil
		}
	}
	if _, err := c.Conn.Write(append(out, rest.Bytes()...)); err != nil {
		return 0, err
	}
	return len(b), nil
}
