package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"raftboard/internal/platform"
)

// boltLog is a log in a bbolt file. Deleted entries stay in the free pages of such a file, so a scrub replaces it with a copy.
type boltLog struct {
	dir  *Dir
	path string

	mu    sync.RWMutex // held whole while the file is replaced
	store *raftboltdb.BoltStore
	// endDeleted tells that the last entries of the log were deleted since a copy began.
	endDeleted bool
}

const (
	// A copy catches up with the log in rounds. Writes wait only for the last one, which has few entries.
	boltCopyRounds     = 16
	boltLastRoundBytes = 1 << 20
)

func (b *boltLog) FirstIndex() (uint64, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.store.FirstIndex()
}

func (b *boltLog) LastIndex() (uint64, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.store.LastIndex()
}

func (b *boltLog) GetLog(index uint64, entry *raft.Log) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.store.GetLog(index, entry)
}

func (b *boltLog) StoreLog(entry *raft.Log) error { return b.StoreLogs([]*raft.Log{entry}) }

func (b *boltLog) StoreLogs(entries []*raft.Log) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.store.StoreLogs(entries)
}

func (b *boltLog) DeleteRange(from, to uint64) error {
	last, err := b.LastIndex()
	if err != nil {
		return err
	}
	if to < last {
		b.mu.RLock()
		defer b.mu.RUnlock()
	} else { // other entries may take these indexes, which a running copy must know
		b.mu.Lock()
		defer b.mu.Unlock()
		b.endDeleted = true
	}
	return b.store.DeleteRange(from, to)
}

func (b *boltLog) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.store.Close()
}

// Rotate has nothing to do, because the copy leaves out whatever is deleted by then.
func (b *boltLog) Rotate(from uint64) (through uint64, _ error) { return from - 1, nil }

// AwaitRemoved replaces the file with one that has only the entries of the log.
func (b *boltLog) AwaitRemoved() (err error) {
	path := b.path + unfinishedSuffix
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	store, err := raftboltdb.New(boltOptions(path))
	if err != nil {
		return errors.Join(err, os.RemoveAll(path))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, store.Close(), os.RemoveAll(path))
		}
	}()
	b.mu.Lock()
	b.endDeleted = false
	b.mu.Unlock()
	for range boltCopyRounds {
		bytes, err := copyNewEntries(b, store, b.dir.path)
		if err != nil {
			return err
		}
		if bytes <= boltLastRoundBytes {
			return b.replaceWith(store, path)
		}
	}
	return errors.New("the log grows faster than it is copied, which `raftboard log convert --to wal` avoids")
}

// copyNewEntries appends to a copy what it lacks of a log's end. It stops before it would fill the volume of dir.
func copyNewEntries(from, to raft.LogStore, dir string) (bytes int, _ error) {
	first, firstErr := from.FirstIndex()
	last, lastErr := from.LastIndex()
	copied, copiedErr := to.LastIndex()
	if err := errors.Join(firstErr, lastErr, copiedErr); err != nil {
		return 0, err
	}
	var batch []*raft.Log
	batchBytes := 0
	for index := max(first, copied+1); index <= last; index++ {
		entry := new(raft.Log)
		if err := from.GetLog(index, entry); err == nil {
			batch, batchBytes = append(batch, entry), batchBytes+len(entry.Data)+entryBytes
		} else if !errors.Is(err, raft.ErrLogNotFound) { // an install leaves a gap, and the log may be cut meanwhile
			return 0, err
		}
		if index < last && batchBytes < convertBytes {
			continue
		}
		if free, err := platform.DiskFree(dir); err == nil && free < abandonBelow+2*uint64(batchBytes) {
			return 0, fmt.Errorf("only %d MiB are free for a copy of the log, which `raftboard log convert --to wal` avoids", free/bytesPerMiB)
		}
		if err := to.StoreLogs(batch); err != nil {
			return 0, err
		}
		bytes += batchBytes
		batch, batchBytes = nil, 0
	}
	return bytes, nil
}

// replaceWith completes a copy, and puts it in the place of the log. If it fails after it has closed the log, each later call
// fails too, which ends the node. Either file is then a whole log.
func (b *boltLog) replaceWith(store *raftboltdb.BoltStore, path string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.endDeleted {
		return errors.New("a new leader has replaced entries while the log was being copied")
	}
	if _, err := copyNewEntries(b.store, store, b.dir.path); err != nil {
		return err
	}
	// Entries that were cut meanwhile must go, or the copy could have a gap where they were missed.
	first, err := b.store.FirstIndex()
	if err == nil && first > 0 {
		err = store.DeleteRange(0, first-1)
	}
	if err := errors.Join(err, store.Close()); err != nil {
		return err
	}
	if err := b.store.Close(); err != nil { // Windows renames no open file
		return err
	}
	renameErr := platform.Rename(path, b.path)
	if err := syncDir(filepath.Dir(b.path)); err != nil {
		return errors.Join(renameErr, err)
	}
	reopened, err := openBoltFile(b.dir, b.path)
	if err == nil {
		b.store = reopened
	}
	return errors.Join(renameErr, err)
}
