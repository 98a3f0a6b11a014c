package job

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"raftboard/internal/platform"
)

// NoDir stands for a directory that a command does not have. Every use of it fails, whereas an empty variable would
// make "$RAFTBOARD_OUT/*" the root of the file system.
const NoDir = os.DevNull + "/no-directory"

// Dirs holds a directory of inputs and one of outputs for each item of a command. A nil one has NoDir for all.
type Dirs struct {
	prefix, top string
	items       int
	lock        *os.File // keeps SweepDirs away; nil on a system without locks
}

// dirsPrefix names the machine, because its locks may not reach others that share the temporary directory.
func dirsPrefix() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("raftboard-files-%x-", crc32.ChecksumIEEE(fmt.Append(nil, host, os.Getuid())))
}

// MakeDirs makes empty directories, which the guard removes if this process is killed.
func (g *Guard) MakeDirs(items int) (*Dirs, error) {
	temp, err := filepath.Abs(os.TempDir())
	d := &Dirs{prefix: filepath.Join(temp, dirsPrefix()+strconv.Itoa(g.cmd.Process.Pid)+"-"), items: items}
	d.top = d.newName()
	if err = cmp.Or(err, os.Mkdir(d.top, 0o700)); err != nil {
		return nil, err
	}
	d.lock, _ = lockDir(d.top) // where there are no locks, other workers do not sweep
	for i := range items {
		if err := cmp.Or(os.Mkdir(d.In(i), 0o700), os.Mkdir(d.Out(i), 0o700)); err != nil {
			return nil, errors.Join(err, d.Remove())
		}
	}
	return d, nil
}

func (d *Dirs) newName() string { return d.prefix + strconv.FormatUint(rand.Uint64(), 36) }

// In is the directory of an item's inputs.
func (d *Dirs) In(item int) string { return d.path("in", item) }

// Out is the directory of an item's outputs.
func (d *Dirs) Out(item int) string { return d.path("out", item) }

func (d *Dirs) path(name string, item int) string {
	if d == nil {
		return NoDir
	}
	if item > 0 {
		name += strconv.Itoa(item)
	}
	return d.top + string(filepath.Separator) + name
}

// Renew makes the directories fit for another command, unless they are too few or the last one has changed them. That
// costs a tenth of making new ones. The paths that the last command knew lead nowhere afterwards.
func (d *Dirs) Renew(items int) bool {
	name := d.newName()
	if items > d.items || os.Rename(d.top, name) != nil {
		return false
	}
	d.top = name
	for i := range items {
		if !isPrivate(d.In(i)) || !isPrivate(d.Out(i)) || !isEmpty(d.In(i)) || !isEmpty(d.Out(i)) {
			return false
		}
	}
	return isPrivate(d.top)
}

// Remove deletes the directories with all that is in them.
func (d *Dirs) Remove() error {
	if d == nil {
		return nil
	}
	defer func() { _ = d.lock.Close() }()
	return WhenWritable(d.top, func() error { return os.RemoveAll(d.top) })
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

// SweepDirs removes the directories of workers that were killed. Without locks, only a worker's own guard knows that.
func SweepDirs() (failed error) {
	entries, _ := os.ReadDir(os.TempDir()) // a worker needs none for items without files
	prefix := dirsPrefix()
	for _, entry := range entries {
		rest, ours := strings.CutPrefix(entry.Name(), prefix)
		top := filepath.Join(os.TempDir(), entry.Name())
		if !ours || !entry.IsDir() || isEmpty(top) { // an empty one is about to be locked
			continue
		}
		if lock, err := lockDir(top); err == nil || !errors.Is(err, platform.ErrLocked) && strings.HasPrefix(rest, strconv.Itoa(os.Getpid())+"-") {
			failed = errors.Join(failed, (&Dirs{top: top, lock: lock}).Remove())
		}
	}
	return failed
}

func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := platform.Lock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// HasOutputs tells whether a command has left anything in its directory of outputs, which it may have removed.
func HasOutputs(dir string) (bool, error) {
	switch info, err := os.Lstat(dir); {
	case dir == NoDir, errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !info.IsDir():
		return false, errors.New("the directory for outputs was replaced by a link or a file; copy the files into it instead")
	}
	return !isEmpty(dir), nil
}

func isPrivate(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && info.Mode().Perm() == 0o700
}

// isEmpty is false for a directory that cannot be read.
func isEmpty(dir string) bool {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag saves the runtime four system calls
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}
