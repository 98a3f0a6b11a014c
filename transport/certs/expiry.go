package certs

import (
	"crypto/x509"
	"slices"
	"time"
)

// AuthorityExpires returns the earliest expiry among the issuers above the certificate in use, or the zero time if there is no
// issuer. Other tools than ours can issue a certificate that outlives its authority, and it stops working when the authority
// expires.
func (f *Files) AuthorityExpires() (end time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// f.read holds the texts of the certificate chain [0] and of the bundle of trusted authorities [2]. Reload has accepted them,
	// so parse fails only if one is absent.
	chain, _ := parse(f.read[0])
	bundle, _ := parse(f.read[2])
	for i, cert := range chain {
		for _, root := range bundle {
			if cert.CheckSignatureFrom(root) != nil {
				continue
			}
			// root has signed chain[i], so this is a path of trust. chain[0] is the certificate in use, and not an issuer.
			issuers := append([]*x509.Certificate{root}, chain[1:i+1]...)
			first := slices.MinFunc(issuers, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
			// One valid path to a trusted authority is enough, so the path that lasts longest counts.
			if first.NotAfter.After(end) {
				end = first.NotAfter
			}
		}
	}
	return end
}
