package certs

import (
	"path/filepath"

	"raftboard/internal/platform"
)

// WriteBundle writes this authority's certificate, without its key, to a file. While one authority replaces another, it writes
// the certificates of both. A client with that file trusts no other authority.
func (a *Authority) WriteBundle(path string) error {
	if err := platform.MakeDirs(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	const replace = true
	return write(path, a.Cert, 0o644, replace)
}
