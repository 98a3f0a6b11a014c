package main

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"raftboard/cmd/raftboard/exitcode"
)

// newFile writes a file that appears only when it is whole: beside its place first, synced and
// looked at by check, if there is one, and then linked there, which never replaces anything. hint
// says what to do if the name is taken.
func newFile(path, hint string, write func(io.Writer) error, check func(name string) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".raftboard-*")
	if err != nil {
		return exitcode.Usagef("give another file name", "%v", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	w := bufio.NewWriterSize(f, 64<<10)
	if err := write(w); err != nil {
		return err
	}
	if err := errors.Join(w.Flush(), f.Sync()); err != nil {
		return err
	}
	if check != nil {
		if err := check(f.Name()); err != nil {
			return err
		}
	}
	switch err := os.Link(f.Name(), path); {
	case errors.Is(err, fs.ErrExist):
		return taken(path, hint)
	case err != nil:
		return exitcode.Usagef("give another file name", "%v", err)
	}
	return syncDirectory(filepath.Dir(path))
}

// syncDirectory makes the name of a new file survive a power failure.
func syncDirectory(path string) error {
	if runtime.GOOS == "windows" { // it cannot sync a directory
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// absent refuses a file that is there already, before anything is done.
func absent(path, hint string) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return taken(path, hint)
	}
	return nil
}

func taken(path, hint string) error {
	return exitcode.Usagef("give another file name"+hint, "%s exists already", path)
}
