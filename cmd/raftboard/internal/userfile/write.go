package userfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/platform"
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
func Create(path, ifTaken string, c Content) error {
	return create(path, ifTaken, c, platform.PublishNew)
}

func create(path, ifTaken string, c Content, publish func(temp, path string) error) error {
	if err := Absent(path, ifTaken); err != nil {
		return err
	}
	return writeBeside(path, c, func(temp, path string) error {
		if err := publish(temp, path); err != nil {
			return cmp.Or(Absent(path, ifTaken), cannotCreate(path, err))
		}
		return nil
	})
}

// Replace overwrites a file that this command has created, or that the user has asked to replace. After a failure,
// the older version is still there.
func Replace(path string, c Content) error {
	return writeBeside(path, c, platform.Rename)
}

// Absent refuses a name that is taken or unusable.
func Absent(path, ifTaken string) error {
	switch _, err := os.Lstat(path); {
	case path == "":
		return exitcode.Usagef(nameHint, "the file name is empty")
	case err == nil && !isRegular(path): // the hint ifTaken is about a file's content, so it does not fit here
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
func writeBeside(path string, c Content, publish func(temp, path string) error) error {
	temp, created := platform.TempBeside(path), false
	err := platform.WholeFile{Path: path, Temp: temp, Publish: publish, Fill: func(f *os.File) error {
		created = true
		return fill(f, c)
	}}.Write()
	if !created {
		return cannotCreate(path, err)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == temp {
		return fmt.Errorf("cannot write %s: %w", path, failed.Err)
	}
	return err
}

func fill(f *os.File, c Content) error {
	w := bufio.NewWriterSize(f, 64<<10)
	if err := c.Write(w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil || c.Check == nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return c.Check(f)
}
