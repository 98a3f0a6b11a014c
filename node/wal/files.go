package wal

import (
	"io"
	"os"
	"path/filepath"

	"raftboard/internal/platform"
)

// Files is the directory of a log. What was made or removed is sure to stay so after Sync.
type Files interface {
	List() (names []string, err error)
	// Open opens a file for reading and writing, and makes it if it is not there.
	Open(name string) (File, error)
	Remove(name string) error
	Sync() error
}

// File is one of its files. What was written is sure to be there after Sync, and until then
// each sector of 512 bytes is as it was before or as it was written. After an error of Sync
// nothing is known of what was written since the last one.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Sync() error
}

// Dir is a directory of the operating system, which is there.
type Dir string

func (d Dir) List() (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d Dir) Open(name string) (File, error) {
	f, err := os.OpenFile(filepath.Join(string(d), name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (d Dir) Remove(name string) error { return os.Remove(filepath.Join(string(d), name)) }

func (d Dir) Sync() error {
	return platform.SyncDir(string(d))
}

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) Sync() error {
	if err := syncData(f.File); err != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}
