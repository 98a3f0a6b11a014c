package platform

import (
	"io/fs"
	"path/filepath"
)

// DirBytes is what the files below a directory take on their volume. What cannot be read counts nothing.
func DirBytes(dir string) (bytes uint64) {
	// With the separator, the walk follows a link at its root.
	_ = filepath.WalkDir(dir+string(filepath.Separator), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			bytes += AllocatedBytes(info)
		}
		return nil
	})
	return bytes
}
