package platform

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// WholeFile is a file that gets its name only when all of it is on the disk, so a crash leaves the old file or the new one.
type WholeFile struct {
	Path string
	Mode fs.FileMode // before the umask; 0 means 0600
	Fill func(*os.File) error

	// Temp is the path at which the file is written, by default a random name beside Path. A file with a single writer should have
	// a fixed Temp, so that the next write removes what a crash has left.
	Temp string
	// Check may read the closed file and refuse it.
	Check func(temp string) error
	// Publish gives the file its name. The default is Rename.
	Publish func(temp, path string) error
}

// Write fills, syncs, checks and publishes the file, and then syncs its directory.
func (w WholeFile) Write() error {
	dir := filepath.Dir(w.Path)
	temp := cmp.Or(w.Temp, TempBeside(w.Path))
	// A file from an earlier write is removed and not reused, because it may belong to another user.
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := createRemovable(temp, cmp.Or(w.Mode, 0o600))
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp) }() // after a rename there is none
	if err = w.Fill(f); err == nil {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil && w.Check != nil {
		err = w.Check(temp)
	}
	if err != nil {
		return err
	}
	if w.Publish == nil {
		w.Publish = Rename
	}
	if err := w.Publish(temp, w.Path); err != nil {
		return err
	}
	return SyncDirIfPossible(dir)
}

// TempBeside makes up a name in the directory of path.
func TempBeside(path string) string {
	return filepath.Join(filepath.Dir(path), ".raftboard-"+rand.Text())
}

// FillInPlaceOf returns a Fill that writes content, and takes the owner and mode of the file at path as Inherit does.
func FillInPlaceOf(path string, content []byte) func(*os.File) error {
	return func(f *os.File) error {
		if err := Inherit(f, path); err != nil {
			return err
		}
		_, err := f.Write(content)
		return err
	}
}

// PublishNew is a Publish that fails with fs.ErrExist if the name is taken.
func PublishNew(temp, path string) error {
	if os.Link(temp, path) == nil { // unlike a rename, a link never replaces a file
		return nil
	}
	return ReserveAndRename(temp, path)
}

// ReserveAndRename is PublishNew for exFAT, SMB and the many FUSE file systems without links. It takes the name with an
// empty file first, so that the rename replaces only that.
func ReserveAndRename(temp, path string) error {
	empty, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_ = empty.Close()
	if err = Rename(temp, path); err != nil {
		_ = os.Remove(path)
	}
	return err
}

// MakeDirs is os.MkdirAll for directories that must survive a power failure along with their files.
func MakeDirs(path string, mode fs.FileMode) error {
	var parents []string
	for dir := filepath.Clean(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		parents = append(parents, filepath.Dir(dir))
	}
	err := os.MkdirAll(path, mode)
	for _, parent := range parents {
		if err == nil {
			err = SyncDirIfPossible(parent)
		}
	}
	return err
}

// SyncDir makes the names in a directory survive a power failure, on a system that SyncsDirectories.
func SyncDir(path string) error {
	if !SyncsDirectories {
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// SyncDirIfPossible accepts a system that cannot sync directories, and a directory that the user may write but not read.
func SyncDirIfPossible(path string) error {
	err := SyncDir(path)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}
