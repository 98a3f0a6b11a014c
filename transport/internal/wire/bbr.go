package wire

import (
	"context"
	"net"

	"google.golang.org/grpc/credentials"

	"raftboard/internal/platform"
)

// withBBR lets a TCP connection switch to the congestion control BBR when packet loss slows what this node sends. The choice
// affects only the sending side, so both ends of a gRPC connection make it. On the Raft port, only the end that dials does.
func (w *Wire) withBBR(conn net.Conn) net.Conn {
	return platform.WithBBROnLoss(conn, func(err error) {
		w.noBBR.Do(func() {
			w.logger.ResetNamed("").Warn("packet loss slows large transfers, and the kernel does not offer BBR: run modprobe tcp_bbr, and restart this node",
				"to", conn.RemoteAddr().String(), "error", err)
		})
	})
}

// bbrCredentials applies withBBR to gRPC connections. A dialer or listener could not do that, because gRPC sets the
// options of a socket only if it gets the plain TCP connection.
type bbrCredentials struct {
	credentials.TransportCredentials
	w *Wire
}

func (c bbrCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.TransportCredentials.ClientHandshake(ctx, authority, c.w.withBBR(raw))
}

func (c bbrCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.TransportCredentials.ServerHandshake(c.w.withBBR(raw))
}

func (c bbrCredentials) Clone() credentials.TransportCredentials {
	return bbrCredentials{c.TransportCredentials.Clone(), c.w}
}
