package userfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"raftboard/cmd/raftboard/exitcode"
)

const nameHint = "give another file name"

// Content is what a command saves.
type Content struct {
	Write func(io.Writer) error
	Check func(io.Reader) error // optional; it reads what was written
}

// IsStdout tells whether the name of an output means standard output.
func IsStdout(name string) bool { return name == Standard || name == "/dev/stdout" }

// Stream writes to w and checks the bytes as they pass, so it needs no room on a disk.
func Stream(w io.Writer, c Content) error {
	if c.Check == nil {
		return c.Write(w)
	}
	out, in := io.Pipe()
	checked := make(chan error, 1)
	go func() {
		checked <- c.Check(out)
		_, _ = io.Copy(io.Discard, out) // a check that ends early must not block the writer
	}()
	err := c.Write(io.MultiWriter(w, in))
	in.CloseWithError(err)
	return cmp.Or(err, <-checked)
}

// Create writes a new file. The text ifTaken ends the hint for a name that exists already.
func Create(path, ifTaken string, c Content) error { return create(path, ifTaken, c, os.Link) }

func create(path, ifTaken string, c Content, link func(from, to string) error) error {
	if err := Absent(path, ifTaken); err != nil {
		return err
	}
	return writeBeside(path, c, func(temp string) error {
		err := link(temp, path) // unlike a rename, a link never replaces a file
		if err != nil {
			err = reserveAndRename(temp, path) // exFAT, SMB and many FUSE file systems have no links
		}
		if err != nil {
			return cmp.Or(Absent(path, ifTaken), cannotCreate(path, err))
		}
		return nil
	})
}

// Replace writes a newer version of a file that this command has created. After a failure, the older
// version is still there.
func Replace(path string, c Content) error {
	return writeBeside(path, c, func(temp string) error { return os.Rename(temp, path) })
}

// Absent refuses a name that is taken or unusable.
func Absent(path, ifTaken string) error {
	switch _, err := os.Lstat(path); {
	case path == "":
		return exitcode.Usagef(nameHint, "the file name is empty")
	case err == nil && !isRegular(path): // ifTaken speaks of what a file holds
		return exitcode.Usagef("name a new file; to write to a pipe, give - and use standard output", "%s exists already, and is not a regular file", path)
	case err == nil:
		return exitcode.Usagef(nameHint+ifTaken, "%s exists already", path)
	case !errors.Is(err, fs.ErrNotExist):
		return cannotCreate(path, err)
	}
	return nil
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// cannotCreate names the user's file in place of the temporary one.
func cannotCreate(path string, err error) error {
	return exitcode.Usagef(nameHint, "cannot create %s: %v", path, cmp.Or(errors.Unwrap(err), err))
}

// writeBeside fills a temporary file in the directory of path, and lets publish give it its name.
func writeBeside(path string, c Content, publish func(temp string) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".raftboard-*")
	if err != nil {
		return cannotCreate(path, err)
	}
	defer func() { _ = os.Remove(f.Name()) }()
	err = cmp.Or(fill(f, c), f.Close()) // Windows cannot rename an open file
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == f.Name() {
		return fmt.Errorf("cannot write %s: %w", path, failed.Err)
	}
	if err != nil {
		return err
	}
	if err := publish(f.Name()); err != nil {
		return err
	}
	return syncDirectory(filepath.Dir(path))
}

func fill(f *os.File, c Content) error {
	w := bufio.NewWriterSize(f, 64<<10)
	if err := c.Write(w); err != nil {
		return err
	}
	if err := cmp.Or(w.Flush(), f.Sync()); err != nil || c.Check == nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return c.Check(f)
}

// reserveAndRename takes the name with an empty file first, so that the rename replaces only that.
func reserveAndRename(temp, path string) error {
	empty, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_ = empty.Close()
	if err = os.Rename(temp, path); err != nil {
		_ = os.Remove(path)
	}
	return err
}

// syncDirectory makes the name of a new file survive a power failure, where the system offers that.
func syncDirectory(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	err = cmp.Or(dir.Sync(), dir.Close())
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
