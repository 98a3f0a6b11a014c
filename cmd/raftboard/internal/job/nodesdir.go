package job

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// NodesDir is a temporary directory for the file from which a worker's commands read the nodes' addresses. SweepDirs
// removes it if its process was killed.
type NodesDir struct {
	path string
	lock *os.File // keeps SweepDirs away while it is open; nil on a system without locks
}

func nodesPrefix() string { return strings.Replace(dirsPrefix(), "-files-", "-nodes-", 1) }

// NewNodesDir chooses a name within the directory temp, but makes nothing yet.
func NewNodesDir(temp string) *NodesDir {
	return &NodesDir{path: filepath.Join(temp, nodesPrefix()+rand.Text())}
}

// File is the path of the file.
func (d *NodesDir) File() string { return filepath.Join(d.path, "nodes.json") }

// Make creates the directory unless it exists.
func (d *NodesDir) Make() error {
	err := os.Mkdir(d.path, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err == nil {
		// If d has a lock already, that lock is on an earlier directory, which somebody has removed. Closing a nil file does no harm.
		_ = d.lock.Close()
		d.lock, _ = lockNewDir(d.path) // where there are no locks, other workers do not sweep
	}
	return err
}

// Remove deletes the directory. It leaves what it cannot delete to the next sweep.
func (d *NodesDir) Remove() { _ = (&Dirs{top: d.path, lock: d.lock}).Remove() }
