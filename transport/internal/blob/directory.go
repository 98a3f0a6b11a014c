package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"raftboard/internal/platform"
	"raftboard/internal/units"
)

// largeBytes is the size from which a new object is dropped from the page cache, where it would displace the node's log.
const largeBytes = 8 << 20

type directory struct {
	root string
	seen atomic.Bool // root has existed at some time while this process ran
}

func (d *directory) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// checkRoot returns an error if the root directory has disappeared, as when its mount is lost. A root that was never there is no
// error, because nothing may have been written yet.
func (d *directory) checkRoot() error {
	_, err := os.Stat(d.root)
	if err == nil {
		d.seen.Store(true)
	} else if errors.Is(err, fs.ErrNotExist) && !d.seen.Load() {
		return nil
	}
	return err
}

func (d *directory) put(_ context.Context, name string, size int64, data io.Reader) (err error) {
	path := d.path(name)
	begun := false // the write has begun to read data, so it cannot be repeated
	file := platform.WholeFile{Path: path, Fill: func(f *os.File) error {
		begun = true
		d.seen.Store(true)
		_, err := io.CopyBuffer(&platform.SteadyWriter{File: f}, data, make([]byte, min(size+1, 256<<10)))
		if err == nil && size >= largeBytes {
			err = platform.Uncache(f, 0, size)
		}
		return err
	}}
	// Try again if the parent directory vanishes before the write begins: a concurrent remove deletes it while it is empty.
	for range 3 {
		if err = d.checkRoot(); err != nil {
			return err
		}
		if err = platform.MakeDirs(filepath.Dir(path), 0o700); err == nil {
			err = file.Write()
		}
		if begun || !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		d.removeEmptyParent(name)
	}
	if platform.IsDiskFull(err) {
		return fmt.Errorf("%w on its volume", ErrFull)
	}
	return err
}

func (d *directory) get(_ context.Context, name string, offset int64) (io.ReadCloser, error) {
	f, err := platform.OpenRemovable(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.checkRoot(); err == nil {
			err = ErrMissing
		}
	}
	if err != nil {
		return nil, err
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (d *directory) list(_ context.Context, dir string) (objects []Object, _ error) {
	entries, err := os.ReadDir(d.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, d.checkRoot()
	}
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			objects = append(objects, Object{entry.Name(), info.Size()})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return objects, err
}

func (d *directory) remove(_ context.Context, name string) error {
	err := os.Remove(d.path(name))
	d.removeEmptyParent(name)
	if errors.Is(err, fs.ErrNotExist) {
		return d.checkRoot()
	}
	return err
}

// syncRemovals syncs the nearest directory that is left, since an empty one is removed too.
func (d *directory) syncRemovals(dir string) error {
	err := platform.SyncDirIfPossible(d.path(dir))
	if errors.Is(err, fs.ErrNotExist) && dir != "." {
		return d.syncRemovals(filepath.Dir(dir))
	}
	return err
}

// removeEmptyParent removes the directory of an object if it is empty. A bucket has no empty directories either.
func (d *directory) removeEmptyParent(name string) {
	if strings.Contains(name, "/") {
		_ = syscall.Rmdir(filepath.Dir(d.path(name)))
	}
}

func (d *directory) checkRoom(size uint64) error {
	free, err := platform.DiskFree(d.root)
	if err == nil && free < size {
		return fmt.Errorf("%w: its volume has %s free, and needs %s", ErrFull, units.Size(free), units.Size(size))
	}
	return err
}
