package certs

import (
	"crypto/tls"

	"raftboard/transport/egress"
)

// forOwnCluster makes config turn away callers that ask for another cluster; a caller can name a cluster in its TLS hello. Such a
// caller gets no certificate, which ends the handshake.
func forOwnCluster(config *tls.Config) *tls.Config {
	certificate := config.GetCertificate
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		// This package wraps each connection in an opening. The check applies only if a egress.AcceptedConn is inside.
		inner := hello.Conn.(*opening).Conn
		if conn, knowsCluster := inner.(*egress.AcceptedConn); knowsCluster && !conn.Admits(hello) {
			return nil, nil
		}
		return certificate(hello)
	}
	return config
}
