//go:build unix

package platform

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Inherit prepares the new file f to stand at path. It gets the owner and mode of the file that is there. If there is
// none and the caller is root, it gets the owner of the directory. A caller who may not give files away keeps f as it is.
func Inherit(f *os.File, path string) error {
	model, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		if os.Geteuid() != 0 {
			return nil
		}
		model, err = os.Stat(filepath.Dir(path))
	}
	if err != nil {
		return err
	}
	// The old mode is copied only if the old owner and group could be set. Otherwise the mode might let another group read a
	// private key.
	if err = f.Chown(owner(model)); err == nil && model.Mode().IsRegular() {
		err = f.Chmod(model.Mode().Perm())
	}
	return unlessForbidden(err)
}

// GiveToDirectoryOwner gives what root created at or below name, in dir, to the owner of dir. It does nothing unless
// the caller is root. It leaves links alone, because they may lead to files that are not the directory's.
func GiveToDirectoryOwner(dir, name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	uid, gid := owner(info)
	if uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	err = fs.WalkDir(root.FS(), name, func(path string, _ fs.DirEntry, walkErr error) error {
		info, err := root.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && info.Mode().Type() == fs.ModeSymlink:
			return nil
		case err != nil, walkErr != nil:
			return errors.Join(err, walkErr)
		}
		// Only root's own files change hands, and no file that has another hard link.
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid == 0 && (info.IsDir() || stat.Nlink == 1) {
			return unlessForbidden(root.Lchown(path, uid, gid))
		}
		return nil
	})
	return errors.Join(err, root.Close())
}

func owner(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// unlessForbidden drops the errors of a caller or a file system that cannot change owners. EINVAL stands for an
// owner whom the caller's user namespace does not map.
func unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// IsPrivate tells whether a file belongs to this user, and no other may use it.
func IsPrivate(info fs.FileInfo) bool {
	stat, known := info.Sys().(*syscall.Stat_t)
	return known && int(stat.Uid) == os.Geteuid() && info.Mode().Perm()&0o077 == 0
}
