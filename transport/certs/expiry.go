package certs

import (
	"crypto/x509"
	"slices"
	"time"
)

// AuthorityExpires is when the first issuer above the certificate in use expires, or zero without one.
// Other tools than ours issue certificates that outlive their authority, and those stop working with it.
func (f *Files) AuthorityExpires() (end time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	chain, _ := parse(f.read[0]) // Reload accepted these, so they fail only if they are absent
	bundle, _ := parse(f.read[2])
	for i, cert := range chain {
		for _, root := range bundle {
			if cert.CheckSignatureFrom(root) != nil {
				continue
			}
			issuers := append([]*x509.Certificate{root}, chain[1:i+1]...)
			first := slices.MinFunc(issuers, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
			if first.NotAfter.After(end) { // any one path to the bundle is enough
				end = first.NotAfter
			}
		}
	}
	return end
}
