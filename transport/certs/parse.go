package certs

import "crypto/x509"

// Parse returns the certificates in a PEM text. Read does the same for a file.
func Parse(text []byte) ([]*x509.Certificate, error) { return parse(text) }
