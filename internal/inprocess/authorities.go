package inprocess

// Issuers is a Node that can name its certificate authorities.
type Issuers interface {
	// Authorities returns the certificates of the trusted authorities as PEM, or nil without TLS.
	Authorities() []byte
}
