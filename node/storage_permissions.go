package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"raftboard/internal/platform"
)

// checkAccess finds files that this user may not use. Later they would be taken for damaged, and a snapshot would
// even be passed over. Other errors are left to the code that reads the file.
func checkAccess(dir string) error {
	for _, name := range []string{versionFile, identityFile, intentFile, raftDirName} {
		err := filepath.WalkDir(filepath.Join(dir, name), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Name() == lostAndFound {
				return fs.SkipDir
			}
			if err == nil && entry.Type().IsRegular() {
				err = tryOpen(path)
			}
			if errors.Is(err, fs.ErrPermission) {
				return storeError(dir, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func tryOpen(path string) error {
	mode := os.O_RDONLY
	// These files are changed in place, and so must be writable. The reserve and the file of large values are changed in place
	// too, but are only checked for reading here.
	if ext := filepath.Ext(path); ext == ".db" || ext == ".wal" || filepath.Base(path) == markFileName {
		mode = os.O_RDWR
	}
	f, err := os.OpenFile(path, mode, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

func permissionHint(dir string) string {
	if runtime.GOOS == "windows" {
		return "no data is damaged; close other programs that use this directory, check that you may write there, or give another --data-dir"
	}
	return fmt.Sprintf("no data is damaged; run this as the node's user, or give it another --data-dir; "+
		"if this is the node's user, run as root: chown -R %d:%d %q", os.Geteuid(), os.Getegid(), dir)
}

// restoreOwner lets the node's user start again after root has worked on its directory.
func (d *Dir) restoreOwner() error {
	for _, name := range []string{lockFile, raftDirName} { // ReplaceFile looks after the other files
		if err := platform.GiveToDirectoryOwner(d.path, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return storeError(d.path, err)
		}
	}
	return nil
}
