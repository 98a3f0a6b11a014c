package certs

import "crypto/x509"

// Parse is Read for PEM text that is already in memory.
func Parse(text []byte) ([]*x509.Certificate, error) { return parse(text) }
