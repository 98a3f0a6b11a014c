package certs

import (
	"path/filepath"

	"raftboard/internal/system/platform"
)

// WriteBundle writes this authority's certificate, without its key, to a file. A client with that file trusts only this authority.
func (a *Authority) WriteBundle(path string) error {
	if err := platform.MakeDirs(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	const replace = true
	return write(path, a.Cert, 0o644, replace)
}
