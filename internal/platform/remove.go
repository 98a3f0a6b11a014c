package platform

import (
	"io/fs"
	"os"
	"path/filepath"
)

// RemoveAll removes a directory in which a job has worked. On Windows, a killed process keeps its files open for a moment.
func RemoveAll(dir string) error {
	return WhenNotInUse(func() error {
		return WhenWritable(dir, func() error { return os.RemoveAll(dir) })
	})
}

// WhenWritable repeats a removal that met read-only directories in dir, such as those of Go's module cache.
func WhenWritable(dir string, remove func() error) error {
	if remove() == nil {
		return nil
	}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && os.Chmod(path, 0o700) != nil {
			return fs.SkipDir // it is another user's, and the second removal reports it
		}
		return nil
	})
	return remove()
}
