package certs

import (
	"crypto/x509"
	"encoding/pem"
)

// Issuer is the authority of the bundle that vouches for the certificate in use, or nil without one.
func (f *Files) Issuer() *x509.Certificate {
	f.mu.Lock()
	defer f.mu.Unlock()
	chain, _ := parse(f.read[0]) // Reload accepted these, so they fail only if they are absent
	bundle, _ := parse(f.read[2])
	var issuer *x509.Certificate
	for _, cert := range chain {
		for _, root := range bundle {
			vouches := cert.Equal(root) || cert.CheckSignatureFrom(root) == nil
			if vouches && (issuer == nil || root.NotAfter.After(issuer.NotAfter)) {
				issuer = root
			}
		}
	}
	return issuer
}

// Bundle is the certificates of the trusted authorities as PEM. It leaves out all else that their file holds, such as a key.
func (f *Files) Bundle() (text []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	bundle, _ := parse(f.read[2])
	for _, root := range bundle {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Raw})...)
	}
	return text
}
