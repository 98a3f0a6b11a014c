package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/internal/platform"
)

// scrubbedLog is a log that can lose the bytes of its deleted entries, as ScrubStore describes.
type scrubbedLog interface {
	Rotate(from uint64) (through uint64, err error)
	AwaitRemoved() error
}

// scrubbedDir is the ScrubStore of a data directory.
type scrubbedDir struct {
	path    string
	logKind string
	log     scrubbedLog
}

const unfinishedSuffix = ".tmp"

func (d scrubbedDir) RotateLog(from uint64) (uint64, error) { return d.log.Rotate(from) }
func (d scrubbedDir) DropCutEntries() error                 { return d.log.AwaitRemoved() }

func (d scrubbedDir) snapshotsDir() string { return filepath.Join(d.path, raftDirName, "snapshots") }

func (d scrubbedDir) SnapshotIDs() (ids []string, _ error) {
	folders, err := os.ReadDir(d.snapshotsDir())
	for _, folder := range folders {
		if _, isSnapshot := indexOfSnapshot(folder.Name()); isSnapshot {
			ids = append(ids, strings.TrimSuffix(folder.Name(), unfinishedSuffix))
		}
	}
	return ids, err
}

func (d scrubbedDir) RemoveSnapshots(ids []string) error {
	dir := d.snapshotsDir()
	all, err := d.SnapshotIDs()
	if err != nil {
		return err
	}
	// The library syncs the files of a snapshot, but not the folder that names them.
	for _, id := range all {
		if slices.Contains(ids, id) {
			continue
		}
		if err := syncDir(filepath.Join(dir, id)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if err := syncDir(dir); err != nil {
		return err
	}
	for _, id := range ids {
		path := filepath.Join(dir, id)
		if err := platform.WhenNotInUse(func() error { return os.RemoveAll(path + unfinishedSuffix) }); err != nil {
			return err
		}
		if err := removeSnapshot(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return syncDir(dir) // also for the snapshots that were removed earlier, without a sync
}

func (d scrubbedDir) RemoveCopies(beforeRecoveries bool) error {
	copies := []string{stagingDir, filepath.Join(raftDirName, stagingDir), filepath.Join(raftDirName, boltLogFile+unfinishedSuffix)}
	for _, kind := range []string{BoltLog, WALLog} {
		if kind != d.logKind {
			copies = append(copies, filepath.Join(raftDirName, logFileName(kind)))
		}
	}
	entries, err := os.ReadDir(d.path)
	for _, entry := range entries {
		if beforeRecoveries && isOldDataDir(entry.Name()) {
			copies = append(copies, entry.Name())
		}
	}
	for _, name := range copies {
		err = errors.Join(err, platform.WhenNotInUse(func() error { return os.RemoveAll(filepath.Join(d.path, name)) }))
	}
	// An earlier try may have removed a copy, and ended before its sync.
	return errors.Join(err, syncDir(filepath.Join(d.path, raftDirName)), syncDir(d.path))
}

// isOldDataDir is false for what an operator has named alike, such as an archive of that folder.
func isOldDataDir(name string) bool {
	stamp, hasPrefix := strings.CutPrefix(name, oldDataDirPrefix)
	_, err := time.Parse(oldDataDirTime, stamp)
	return hasPrefix && err == nil
}
