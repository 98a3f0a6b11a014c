package node

import (
	"path/filepath"

	"raftboard/internal/platform"
)

// Fingerprint tells this data directory from a copy of its files, which has the same node and cluster ids. A directory that was
// moved to another volume counts as a copy, because nothing shows that its original is gone. An image of a whole volume does not.
// The file that it goes by is replaced only in a recovery, which changes the cluster's id too.
func (d *Dir) Fingerprint() (string, error) {
	return platform.FileID(filepath.Join(d.path, versionFile))
}
