package enroll

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/node"
	"raftboard/transport/certs"
)

const (
	// authorityNotice is how long before the certificate authority expires the warnings begin. It is long, because replacing the
	// authority involves every client.
	authorityNotice = 180 * 24 * time.Hour
	// clockTolerance is the most by which a new certificate is backdated, to allow for clocks that differ.
	clockTolerance = 30 * 24 * time.Hour
)

// Renewer keeps a node's certificate valid.
type Renewer struct {
	Store  Store
	Name   string
	Hosts  []string
	TTL    time.Duration
	Logger hclog.Logger

	mu            sync.Mutex
	failure       error
	authorityEnds time.Time
}

// Run renews until ctx ends, and calls reload after each renewal.
func (r *Renewer) Run(ctx context.Context, reload func()) {
	tick := time.NewTicker(certs.CheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if renewed, _ := r.Renew(); renewed { // Renew logs a failure, and Warning reports it
				reload()
			}
		}
	}
}

// Renew issues a new certificate if the present one will not do for long.
func (r *Renewer) Renew() (renewed bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	renewed, err = r.renew()
	if err != nil && fmt.Sprint(err) != fmt.Sprint(r.failure) {
		r.Logger.Warn("cannot renew this node's certificate; trying again every few seconds", "error", err)
	}
	r.failure = err
	return renewed, err
}

func (r *Renewer) renew() (bool, error) {
	authority, err := r.Store.Authority()
	if err != nil {
		return false, fmt.Errorf("%s: %w", r.Store.Dir(), err)
	}
	r.authorityEnds = authority.Certificate().NotAfter
	paths := r.Store.Paths()
	// Backdate the certificate. If this node's clock runs ahead, the other nodes would otherwise refuse it as not yet valid.
	request := certs.Request{Name: r.Name, Hosts: r.Hosts, Nodes: true, TTL: r.TTL, Backdate: min(r.TTL/3, clockTolerance)}
	reason := "it had none"
	if present, err := tls.LoadX509KeyPair(paths.Cert, paths.Key); err == nil {
		if reason = r.reasonToRenew(present.Leaf, authority.Certificate()); reason == "" {
			return false, nil
		}
		// With the same key only one file changes, so no reader can meet a certificate and a key that do not match.
		if request.Key, err = os.ReadFile(paths.Key); err != nil {
			return false, err
		}
	}
	pair, err := authority.Issue(request)
	if err == nil && request.Key == nil {
		err = node.ReplaceFile(paths.Key, pair.Key)
	}
	if err == nil {
		err = node.ReplaceFile(paths.Cert, pair.Cert)
	}
	if err != nil {
		return false, err
	}
	r.Logger.Info("issued this node's certificate", "because", reason, "hosts", r.Hosts, "life", r.TTL.String())
	return true, nil
}

// reasonToRenew is "" for a certificate that can stay.
func (r *Renewer) reasonToRenew(present, authority *x509.Certificate) string {
	hosts := slices.Clone(present.DNSNames)
	for _, ip := range present.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	switch left := time.Until(present.NotAfter); {
	case present.CheckSignatureFrom(authority) != nil:
		return "the authority has changed"
	case !slices.Equal(slices.Sorted(slices.Values(hosts)), slices.Sorted(slices.Values(r.Hosts))):
		return "its names have changed"
	case left > r.TTL || time.Now().Before(present.NotBefore):
		return "--cert-ttl was shortened, or the clock went back"
	// A renewal gains nothing if the certificate already lasts as long as its authority.
	case left < r.TTL/2 && present.NotAfter.Before(authority.NotAfter):
		return "half of its life is over"
	}
	return ""
}

// Warning says what an operator has to do for this node's certificate, or "".
func (r *Renewer) Warning() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.failure != nil:
		return fmt.Sprintf("node %s cannot renew its certificate: %v; see docs/rotate-certificates.md", r.Name, r.failure)
	case time.Until(r.authorityEnds) < authorityNotice:
		return fmt.Sprintf("the certificate authority of node %s expires at %s: replace it as docs/rotate-certificates.md says",
			r.Name, r.authorityEnds.UTC().Format(time.RFC3339))
	}
	return ""
}
