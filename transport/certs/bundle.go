package certs

import (
	"path/filepath"

	"raftboard/internal/system/platform"
)

// WriteBundle writes a file that trusts only this authority. The key is not in it.
func (a *Authority) WriteBundle(path string) error {
	if err := platform.MakeDirs(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return write(path, a.Cert, 0o644, true)
}
