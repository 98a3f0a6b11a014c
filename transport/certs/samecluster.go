package certs

import (
	"crypto/tls"

	"raftboard/internal/network/samecluster"
)

// forOwnCluster shows no certificate to a caller that demands another cluster, which ends the handshake.
func forOwnCluster(config *tls.Config) *tls.Config {
	certificate := config.GetCertificate
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if conn, checks := hello.Conn.(*opening).Conn.(*samecluster.Conn); checks && !conn.Admits(hello) {
			return nil, nil
		}
		return certificate(hello)
	}
	return config
}
