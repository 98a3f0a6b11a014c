package backups

import (
	"errors"
	"io/fs"
	"os"

	"raftboard/internal/platform"
)

// A copy of a data directory has the node's name and its cluster's id. If it is started with the same --backup-dir, it would remove
// the original's backups as its own. So a hidden file there says which data directory those belong to, and any other one takes its
// backups under another name.

func (s *Schedule) homePath(owner string) string { return s.path("." + namePrefix + owner + ".home") }

// findOwner returns the owner of this node's backups. isClaimed is false if no data directory is on record yet.
func (s *Schedule) findOwner(node, clusterID string) (_ string, isClaimed bool, _ error) {
	usual := owner(node, clusterID)
	if s.Fingerprint == "" {
		return usual, true, nil
	}
	switch home, err := os.ReadFile(s.homePath(usual)); {
	case errors.Is(err, fs.ErrNotExist):
		return usual, false, nil
	case err != nil:
		return "", false, err
	case string(home) != s.Fingerprint:
		return owner(node, clusterID+" "+s.Fingerprint), true, nil
	}
	return usual, true, nil
}

// claim sets s.owner. Nothing may be written or removed after an error.
func (s *Schedule) claim() error {
	found, isClaimed, err := s.findOwner(s.node, s.clusterID)
	if err != nil {
		return err
	}
	s.owner = found
	if isClaimed {
		return nil
	}
	path := s.homePath(found)
	return platform.WholeFile{Path: path, Fill: func(f *os.File) error {
		_, err := f.WriteString(s.Fingerprint)
		return errors.Join(err, platform.Inherit(f, path))
	}}.Write()
}
