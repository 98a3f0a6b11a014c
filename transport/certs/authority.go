package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/internal/platform"
)

const (
	authorityLife = 10 * 365 * 24 * time.Hour
	clockSkew     = 5 * time.Minute // a certificate is valid at once where clocks are late
)

// Pair is a certificate and its key, as PEM.
type Pair struct{ Cert, Key []byte }

// Authority issues certificates.
type Authority struct {
	Pair
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority makes an authority. Two may have the same name.
func NewAuthority(name string) (*Authority, error) { return NewBackdatedAuthority(name, 0) }

// NewBackdatedAuthority makes an authority that is also valid where a clock is that much behind this one.
func NewBackdatedAuthority(name string, backdate time.Duration) (*Authority, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: validFrom(backdate), NotAfter: time.Now().Add(authorityLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	pair, err := sign(template, nil, nil)
	if err != nil {
		return nil, err
	}
	return openAuthority(pair)
}

func validFrom(backdate time.Duration) time.Time { return time.Now().Add(-max(backdate, clockSkew)) }

// OpenAuthority reads an authority that Write has written.
func OpenAuthority(dir string) (*Authority, error) {
	cert, err := os.ReadFile(filepath.Join(dir, AuthorityName+".crt"))
	if err != nil {
		return nil, err
	}
	key, err := os.ReadFile(filepath.Join(dir, AuthorityName+".key"))
	if err != nil {
		return nil, err
	}
	return openAuthority(Pair{Cert: cert, Key: key})
}

func openAuthority(p Pair) (*Authority, error) {
	list, err := parse(p.Cert)
	if err != nil {
		return nil, fmt.Errorf("the certificate of the authority: %w", err)
	}
	key, err := parseKey(p.Key)
	if err != nil {
		return nil, fmt.Errorf("the key of the authority: %w", err)
	}
	// While one authority replaces another, the file holds both.
	at := slices.IndexFunc(list, func(c *x509.Certificate) bool {
		return key.Public().(interface{ Equal(crypto.PublicKey) bool }).Equal(c.PublicKey)
	})
	switch {
	case at < 0:
		return nil, errors.New("the key of the authority belongs to none of its certificates")
	case !list[at].IsCA:
		return nil, errors.New("this certificate cannot issue others")
	}
	return &Authority{Pair: p, cert: list[at], key: key}, nil
}

func parseKey(text []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("it is no PEM")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, errors.New("it cannot sign")
	}
	return signer, nil
}

// Certificate is the one that belongs to the authority's key.
func (a *Authority) Certificate() *x509.Certificate { return a.cert }

// Request says what a certificate is to be.
type Request struct {
	Name  string        // of the node or the client
	Hosts []string      // names and addresses that the node is dialled by
	Nodes bool          // good for nodes; else for clients only
	TTL   time.Duration // at most as long as the authority lives
	Key   []byte        // PEM of the key to keep; nil makes a new one

	Backdate time.Duration // how far another clock may be behind this one; at least five minutes
}

// ErrNameOfAuthority is why Issue refuses the authority's own name.
var ErrNameOfAuthority = errors.New("the authority has that name, so curl and Python would take the certificate for self-signed and refuse it")

// hasSubject compares as OpenSSL does when it looks for an issuer: case and runs of white space do not count.
func (a *Authority) hasSubject(commonName string) bool {
	squeezed := func(name string) string { return strings.Join(strings.Fields(name), " ") }
	return len(a.cert.Subject.Names) == 1 && strings.EqualFold(squeezed(a.cert.Subject.CommonName), squeezed(commonName))
}

// Issue makes a certificate. A client has its name as a DNS name as well, which is where others
// look for who somebody is.
func (a *Authority) Issue(r Request) (Pair, error) {
	if a.hasSubject(r.Name) {
		return Pair{}, fmt.Errorf("a certificate cannot be named %q: %w", r.Name, ErrNameOfAuthority)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: r.Name}, NotBefore: validFrom(r.Backdate), NotAfter: time.Now().Add(r.TTL),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if r.Nodes {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	} else {
		template.DNSNames = []string{r.Name}
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	for _, host := range r.Hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(template, a, r.Key)
}

// sign makes the certificate, and its key unless one is kept; without an authority it is its own.
func sign(template *x509.Certificate, by *Authority, kept []byte) (p Pair, err error) {
	var key crypto.Signer
	if kept != nil {
		key, err = parseKey(kept)
	} else {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		return p, err
	}
	if template.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127)); err != nil {
		return p, err
	}
	parent, signer := template, key
	if by != nil {
		parent, signer = by.cert, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return p, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return p, err
	}
	return Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}),
	}, nil
}

// AuthorityName is what the files of an authority are called.
const AuthorityName = "ca"

// Write puts a pair into dir as NAME.crt and NAME.key, which only the owner may read. Files that
// exist are an error (fs.ErrExist) unless they may be replaced; then each is replaced as a whole,
// and keeps its owner and mode.
func (p Pair) Write(dir, name string, replace bool) (Paths, error) {
	at := Paths{Cert: filepath.Join(dir, name+".crt"), Key: filepath.Join(dir, name+".key")}
	if err := platform.MakeDirs(dir, 0o755); err != nil {
		return at, err
	}
	for _, path := range []string{at.Cert, at.Key} { // both before either
		if _, err := os.Lstat(path); err == nil && !replace {
			return at, &fs.PathError{Op: "write", Path: path, Err: fs.ErrExist}
		}
	}
	if err := write(at.Key, p.Key, 0o600, replace); err != nil {
		return at, err
	}
	return at, write(at.Cert, p.Cert, 0o644, replace)
}

func write(path string, text []byte, mode fs.FileMode, replace bool) error {
	file := platform.WholeFile{Path: path, Mode: mode, Fill: platform.FillInPlaceOf(path, text)}
	if replace {
		file.Temp = path + ".new"
	} else {
		file.Publish = platform.PublishNew
	}
	return file.Write()
}
