package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/internal/platform"
)

// CheckEvery is how often Keep looks whether the files have changed.
const CheckEvery = 5 * time.Second

// Paths name PEM files.
type Paths struct {
	Cert string // the certificate of this process, with the intermediates behind it
	Key  string
	CA   string // the authorities to believe: one or several, as while they are exchanged
}

// Files is what the files said when they last made sense together. Its methods may be called from
// any goroutine.
type Files struct {
	paths   Paths
	node    bool
	current atomic.Pointer[set]

	mu   sync.Mutex // of Reload
	read [3][]byte  // what current was made of
}

// set is one state of the files. It is never changed.
type set struct {
	cert  *tls.Certificate // nil: none
	roots *x509.CertPool   // nil: those of the system
}

// OpenNode reads the files of a node, which needs all three.
func OpenNode(p Paths) (*Files, error) { return open(p, true) }

// OpenClient reads those of a client. It may have no certificate, and without a CA it believes the
// authorities of its system.
func OpenClient(p Paths) (*Files, error) { return open(p, false) }

func open(p Paths, node bool) (*Files, error) {
	f := &Files{paths: p, node: node}
	_, err := f.Reload()
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Reload reads the files. If they changed and make sense, what they say is used from the next
// handshake on; if they make none, what was used before stays.
func (f *Files) Reload() (changed bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var read [3][]byte
	for i, path := range []string{f.paths.Cert, f.paths.Key, f.paths.CA} {
		if path == "" {
			continue
		}
		if read[i], err = platform.ReadFile(path); err != nil {
			return false, err
		}
	}
	same := f.current.Load() != nil
	for i := range read {
		same = same && bytes.Equal(read[i], f.read[i])
	}
	if same {
		return false, nil
	}
	next, err := f.understand(read[0], read[1], read[2])
	if err != nil {
		return false, err
	}
	f.read = read
	f.current.Store(next)
	return true, nil
}

// understand makes a set of what was read, or says why it is none.
func (f *Files) understand(cert, key, ca []byte) (*set, error) {
	s := &set{}
	if f.paths.CA != "" {
		authorities, err := parse(ca)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.paths.CA, err)
		}
		s.roots = x509.NewCertPool()
		for _, c := range authorities {
			s.roots.AddCert(c)
		}
	}
	if f.paths.Cert == "" && f.paths.Key == "" {
		return s, nil
	}
	chain, err := parse(cert)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.paths.Cert, err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", f.paths.Cert, f.paths.Key, err)
	}
	s.cert = &pair
	if f.node { // the others have the same bundle, and would refuse it
		if err := s.verifyNode(chain); err != nil {
			return nil, fmt.Errorf("%s is no node's certificate by %s: %w", f.paths.Cert, f.paths.CA, err)
		}
	}
	return s, nil
}

// Read answers the certificates of a file.
func Read(path string) ([]*x509.Certificate, error) {
	text, err := platform.ReadFile(path)
	if err != nil {
		return nil, err
	}
	list, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return list, nil
}

// parse reads the certificates of a file. A file that ends in the middle of one is an error, where
// the standard library would be content with those before.
func parse(text []byte) (list []*x509.Certificate, err error) {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			break
		}
		text = rest
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	switch {
	case bytes.Contains(text, []byte("-----BEGIN")):
		return nil, errors.New("it ends in the middle of a certificate")
	case len(list) == 0:
		return nil, errors.New("there is no certificate in it")
	}
	return list, nil
}

// verify checks a chain, its own certificate first, against the bundle: it must be good for one of
// the uses.
func (s *set) verify(chain []*x509.Certificate, uses ...x509.ExtKeyUsage) error {
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: s.roots, Intermediates: between, KeyUsages: uses})
	return err
}

// verifyNode checks that a chain is a node's. Verify alone takes a certificate that names no usage as good for all,
// and that is how openssl issues one for a client unless it is told otherwise.
func (s *set) verifyNode(chain []*x509.Certificate) error {
	if !slices.Contains(chain[0].ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
		return errors.New("the certificate has an incompatible key usage, without serverAuth; issue a node's certificate with " +
			"`raftboard cert issue --name NAME --host HOST`, or with extendedKeyUsage=serverAuth,clientAuth in openssl")
	}
	return s.verify(chain, x509.ExtKeyUsageServerAuth)
}

// Expires is when the certificate in use ends; zero without one.
func (f *Files) Expires() time.Time {
	if s := f.current.Load(); s.cert != nil {
		return s.cert.Leaf.NotAfter
	}
	return time.Time{}
}

// Names says whether the certificate in use has a host's name or address, or why others that dial it
// will refuse it.
func (f *Files) Names(host string) error {
	if s := f.current.Load(); s.cert != nil {
		return s.cert.Leaf.VerifyHostname(withoutZone(host))
	}
	return nil
}

// Keep calls Reload every few seconds until ctx ends, and then tells what came of it: it is for a
// goroutine of the caller.
func (f *Files) Keep(ctx context.Context, tell func(changed bool, err error)) {
	tick := time.NewTicker(CheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			tell(f.Reload())
		case <-ctx.Done():
			return
		}
	}
}
