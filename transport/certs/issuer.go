package certs

import (
	"crypto/x509"
	"encoding/pem"
)

// Issuer returns the trusted authority that vouches for the certificate in use, or nil if none does. If several do, it returns
// the one that expires last.
func (f *Files) Issuer() *x509.Certificate {
	f.mu.Lock()
	defer f.mu.Unlock()
	// f.read holds the texts of the certificate chain [0] and of the bundle of trusted authorities [2]. Reload has accepted them,
	// so parse fails only if one is absent.
	chain, _ := parse(f.read[0])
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
