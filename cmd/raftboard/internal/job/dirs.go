package job

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"raftboard/internal/hint"
	"raftboard/internal/platform"
)

// NoDir stands for a directory that a command does not have. Every use of it fails, whereas an empty variable would
// make "$RAFTBOARD_OUT/*" the root of the file system.
const NoDir = os.DevNull + "/no-directory"

// ErrNoDirs says that this machine cannot work on items with files.
var ErrNoDirs = errors.New("there is no place for files; set " + hint.Local.Choose("TMPDIR", "TMP") + " to a directory that you may write to")

const inDir, outDir = "in", "out"

// Dirs holds the directory of a command's inputs, and that of its outputs.
type Dirs struct {
	Err error // wraps ErrNoDirs if they could not be made; both are then NoDir

	top  string
	lock *os.File // keeps SweepDirs away; nil on a system without locks
}

// dirsPrefix identifies the machine and the user. Machines may share a temporary directory without seeing each other's
// locks, and must then not sweep each other's directories.
func dirsPrefix() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("raftboard-files-%x-", crc32.ChecksumIEEE(fmt.Append(nil, host, os.Getuid())))
}

// madeByWorker tells whether a worker has made the directory of inputs. Only then may a command write files for the
// worker beside it.
func madeByWorker(in string) bool {
	return strings.HasPrefix(filepath.Base(filepath.Dir(in)), "raftboard-files-")
}

// MakeDirs makes empty directories, which the guard removes if this process is killed.
func (g *Guard) MakeDirs() *Dirs {
	temp, err := filepath.Abs(os.TempDir())
	d := &Dirs{top: filepath.Join(temp, fmt.Sprintf("%s%d-%x", dirsPrefix(), g.cmd.Process.Pid, rand.Uint64()))}
	if err = cmp.Or(err, os.Mkdir(d.top, 0o700)); err == nil {
		d.lock, _ = lockNewDir(d.top) // where there are no locks, other workers do not sweep
		if err = cmp.Or(os.Mkdir(d.In(), 0o700), os.Mkdir(d.Out(), 0o700)); err == nil {
			return d
		}
		_ = d.Remove() // the first error says more
	}
	return &Dirs{Err: fmt.Errorf("%w: %w", ErrNoDirs, err)}
}

// In is the directory of inputs.
func (d *Dirs) In() string { return d.path(inDir) }

// Out is the directory of outputs.
func (d *Dirs) Out() string { return d.path(outDir) }

func (d *Dirs) path(name string) string {
	if d.Err != nil {
		return NoDir
	}
	return filepath.Join(d.top, name)
}

// Env names both for a command.
func (d *Dirs) Env() []string { return []string{"RAFTBOARD_IN=" + d.In(), "RAFTBOARD_OUT=" + d.Out()} }

// Remove deletes the directories with all that is in them.
func (d *Dirs) Remove() error { return removeLocked(d.top, d.lock) }

// SweepDirs removes the directories of workers that were killed. It recognizes them because nobody holds their locks. On a system
// without locks, only a worker's own guard process knows that the worker has died. That guard removes the directories that have its
// process id in their names. What cannot be removed stays for the next sweep.
func SweepDirs() { sweepDirs() }

// The guard tries this often, and for this long, to remove the directories of its worker.
const (
	sweepInterval = 100 * time.Millisecond
	sweepPatience = 10 * time.Second
)

// SweepAsGuard is SweepDirs for a guard whose worker has died. The kernel closes the worker's files one by one, so on a busy
// machine the guard can see the end of its pipe while the directories are still locked.
func SweepAsGuard() {
	deadline := time.Now().Add(sweepPatience)
	for sweepDirs() && time.Now().Before(deadline) {
		time.Sleep(sweepInterval)
	}
}

// sweepDirs tells whether a directory with the id of this process in its name was locked.
func sweepDirs() (ownIsLocked bool) {
	// An error is ignored, because a worker needs no temporary directory for items without files.
	entries, _ := os.ReadDir(os.TempDir())
	prefix := dirsPrefix()
	ofNodes := nodesPrefix() // the sweep also covers the directories of NewNodesDir
	for _, entry := range entries {
		rest, ours := strings.CutPrefix(entry.Name(), prefix)
		ours = ours || strings.HasPrefix(entry.Name(), ofNodes)
		top := filepath.Join(os.TempDir(), entry.Name())
		if !ours || !entry.IsDir() || platform.IsEmptyDir(top) { // an empty one is about to be locked
			continue
		}
		lock, err := lockDir(top)
		locksDoNotWork := err != nil && !errors.Is(err, platform.ErrLocked)
		isOwn := strings.HasPrefix(rest, strconv.Itoa(os.Getpid())+"-")
		if err == nil || locksDoNotWork && isOwn {
			_ = (&Dirs{top: top, lock: lock}).Remove()
		} else if isOwn {
			ownIsLocked = true
		}
	}
	return ownIsLocked
}
