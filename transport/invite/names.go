package invite

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"sync/atomic"
)

// Uncertified returns those hosts in addresses that no answering node has in its certificate. It dials the nodes, but never
// the addresses, because those may work only from elsewhere. The error is ErrUnreachable if no node showed a certificate.
func Uncertified(ctx context.Context, addresses, nodes []string, dial Dialer) (hosts []string, err error) {
	dial = dial.orOfClient()
	for _, addr := range addresses {
		if host, _, _ := net.SplitHostPort(addr); !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	// answerWithin allows for two connections in a row, and this needs only one.
	ctx, cancel := context.WithTimeout(ctx, answerWithin/2)
	defer cancel()
	shown := make(chan *x509.Certificate, len(nodes))
	for _, addr := range nodes {
		go func() { shown <- certificateAt(ctx, addr, dial) }()
	}
	answered := false
	for i := 0; i < len(nodes) && len(hosts) > 0; i++ {
		if cert := <-shown; cert != nil {
			answered = true
			hosts = slices.DeleteFunc(hosts, func(host string) bool { return cert.VerifyHostname(host) == nil })
		}
	}
	if !answered {
		return nil, ErrUnreachable
	}
	return hosts, nil
}

// certificateAt is nil if no node answers. It verifies nothing, because it sends no secret and only a warning depends on it.
func certificateAt(ctx context.Context, addr string, dial Dialer) *x509.Certificate {
	var shown atomic.Pointer[x509.Certificate]
	// Only the TLS handshake of this call matters, in which the callback gets the certificate.
	_, _ = authorities(ctx, addr, dial, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			shown.Store(s.PeerCertificates[0])
			return nil
		}})
	return shown.Load()
}
