package httpport

// Authorities returns the certificates of the trusted authorities as PEM, or nil without TLS.
func (p *Port) Authorities() []byte {
	if p.Wire.Files == nil {
		return nil
	}
	return p.Wire.Files.Bundle()
}
