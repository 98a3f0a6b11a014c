package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
)

// ClientPort is for a port that clients and nodes share: who shows a certificate must have a good
// one, of either kind.
func (f *Files) ClientPort() *tls.Config {
	return f.port(tls.RequestClientCert, func(s *set, chain []*x509.Certificate) error {
		return s.verify(chain, x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth)
	})
}

// ProxiedPort is ClientPort for a port that may have a proxy in front of it. It also accepts TLS 1.2, because nginx
// before 1.23.4 offers no more by default, but only with suites that have forward secrecy and authenticated encryption.
func (f *Files) ProxiedPort() *tls.Config {
	config := f.ClientPort()
	config.MinVersion = tls.VersionTLS12
	config.CipherSuites = []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
	return config
}

// NodePort is for a port where only nodes are answered.
func (f *Files) NodePort() *tls.Config {
	return f.port(tls.RequireAnyClientCert, (*set).verifyNode)
}

// port looks at the files in use at every handshake. The check of callers is our own, because that
// of crypto/tls wants every certificate to be good for clients, and a node's need not be. Sessions
// are not resumed: a ticket would outlive the authority that let its holder in.
func (f *Files) port(ask tls.ClientAuthType, verify func(*set, []*x509.Certificate) error) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		ClientAuth:             ask,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.current.Load().cert, nil },
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) > 0 {
				return verify(f.current.Load(), state.PeerCertificates)
			}
			if ask == tls.RequestClientCert {
				return nil
			}
			return errors.New("the caller shows no certificate")
		},
	}
}

// isNode says whether a chain that was shown is a node's.
func (f *Files) isNode(chain []*x509.Certificate) bool {
	return len(chain) > 0 && f.current.Load().verifyNode(chain) == nil
}

// Dialling is for one connection to a host, as the files are now. Without a host it is for
// whichever is dialled.
func (f *Files) Dialling(host string) *tls.Config {
	s := f.current.Load()
	return &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: s.roots, ServerName: withoutZone(host),
		VerifyConnection: func(state tls.ConnectionState) error {
			if f.node { // a client may also dial a proxy, or a node of an older version
				return s.verifyNode(state.PeerCertificates)
			}
			return nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if s.cert == nil {
				return &tls.Certificate{}, nil
			}
			return s.cert, nil
		},
	}
}

// Fresh is Dialling for a program that does not call Keep: it looks at the files first. Where they
// make no sense it goes on with what it has.
func (f *Files) Fresh(host string) func() (*tls.Config, error) {
	return func() (*tls.Config, error) {
		_, _ = f.Reload()
		return f.Dialling(host), nil
	}
}

// withoutZone turns fe80::1%eth0 and [fe80::1%eth0]:8970 into fe80::1, because a certificate cannot name an interface.
func withoutZone(host string) string {
	if address, _, zoned := strings.Cut(host, "%"); zoned {
		return strings.TrimPrefix(address, "[")
	}
	return host
}
