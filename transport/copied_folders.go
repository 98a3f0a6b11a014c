package transport

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"raftboard/internal/platform"
)

// goesAlong tells whether a copy of the data directory gets its own copy of dir, which is absolute and need not exist yet. It does
// not if dir lies elsewhere, or behind a link or a mount. The copy and the original may then share it.
func goesAlong(dir, dataDir string) bool {
	dataDir, absErr := filepath.Abs(dataDir)
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return absErr == nil && filepath.Dir(dir) == dataDir
	}
	realData, dataErr := filepath.EvalSymlinks(dataDir)
	realDir, dirErr := filepath.EvalSymlinks(dir)
	relative, relErr := filepath.Rel(realData, realDir)
	return errors.Join(absErr, dataErr, dirErr, relErr) == nil && filepath.IsLocal(relative) && platform.SameVolume(dir, dataDir)
}
