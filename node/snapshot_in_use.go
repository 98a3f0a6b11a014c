package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"raftboard/internal/platform"
)

// finishDespiteReaders handles the error of closing a snapshot on Windows. At that point the library renames the new folder and
// removes the oldest, and it gives up if a virus scanner or a slow download has a file open. That would end the node, so this
// repeats the rename, and leaves a failed removal for later.
func (s steadySnapshots) finishDespiteReaders(id string, err error) error {
	if rename, is := errors.AsType[*os.LinkError](err); is {
		const rounds = 30 // each waits for two seconds, and the scan of a large snapshot takes longer
		for round := 0; round < rounds && platform.IsInUse(err); round++ {
			err = platform.Rename(rename.Old, rename.New)
		}
	}
	_, statErr := os.Stat(filepath.Join(s.dir, id))
	isRenamed := statErr == nil
	onlyRemovalFailed := isRenamed && platform.IsInUse(err)
	if err != nil && !onlyRemovalFailed {
		return err
	}
	return s.removeOutdated()
}

// removeOutdated removes the snapshots that are older than the kept ones. That includes a half-removed one, which the library
// no longer lists. A snapshot that is still in use stays until the next time.
func (s steadySnapshots) removeOutdated() error {
	// The folders are read before the list of snapshots, so that none of them is newer than that list.
	folders, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	kept, err := s.List()
	if err != nil || len(kept) < snapshotsKept {
		return err
	}
	for _, folder := range folders {
		name := folder.Name()
		index, isSnapshot := indexOfSnapshot(name)
		isOld := isSnapshot && index <= kept[len(kept)-1].Index
		isKept := slices.ContainsFunc(kept, func(meta *raft.SnapshotMeta) bool { return meta.ID == name })
		if !isOld || isKept || strings.HasSuffix(name, ".tmp") {
			continue
		}
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil && !platform.IsInUse(err) {
			return err
		}
	}
	return nil
}
