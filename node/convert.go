package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"raftboard/internal/platform"
	"raftboard/node/wal"
)

// How much of a log is copied with one write.
const (
	convertEntries = 1024
	convertBytes   = 4 << 20
)

// ConvertLog lets the data directory of a stopped node keep its log as BoltLog or WALLog, and
// answers how many entries it has. The log is copied and read back before the directory says
// that it counts, so one that was left in the middle opens as it was, and one call more ends it.
func ConvertLog(path, kind string) (entries uint64, err error) {
	if logFileName(kind) == "" {
		return 0, &DirError{Dir: path, What: fmt.Sprintf("log store %q is not known", kind), Hint: "use " + BoltLog + " or " + WALLog}
	}
	d, err := openExistingDir(path)
	if err != nil {
		return 0, err
	}
	entries, err = d.convertLog(kind, func() {})
	return entries, errors.Join(err, d.Close())
}

// convertLog does it. moment is called whenever something has changed on the disk.
func (d *Dir) convertLog(kind string, moment func()) (entries uint64, err error) {
	id := d.Identity()
	place := func(kind string) string { return filepath.Join(d.path, raftDirName, logFileName(kind)) }
	if id.HasState && id.LogStore != kind {
		if err := removeDurably(place(kind)); err != nil { // what an attempt left that did not end
			return 0, storeError(d.path, err)
		}
		if entries, err = d.copyLog(id.LogStore, place(id.LogStore), kind, place(kind), moment); err != nil {
			return 0, err
		}
	}
	if err := d.restoreOwner(); err != nil { // before the copy counts
		return 0, err
	}
	if err := d.setLogStore(kind); err != nil {
		return 0, err
	}
	moment()
	for _, other := range []string{BoltLog, WALLog} {
		if other != kind {
			err = errors.Join(err, removeDurably(place(other)))
		}
	}
	if err != nil {
		return entries, storeError(d.path, err)
	}
	moment()
	return entries, nil
}

// removeDurably removes a file or directory for good.
func removeDurably(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(platform.WhenNotInUse(func() error { return os.RemoveAll(path) }), syncDir(filepath.Dir(path)))
}

func (d *Dir) setLogStore(kind string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.id
	if d.id.LogStore = kind; d.id == before {
		return nil
	}
	if err := d.saveLocked(); err != nil {
		d.id = before
		return err
	}
	return nil
}

// copyLog makes a log of another kind with the entries of one, and reads it back.
func (d *Dir) copyLog(fromKind, from, toKind, to string, moment func()) (entries uint64, err error) {
	old, err := openLog(d, fromKind, from, wal.Options{Existing: true})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	made, err := openLog(d, toKind, to, wal.Options{})
	if err != nil {
		return 0, err
	}
	moment()
	if err = copyEntries(old, made, moment); err == nil {
		err = made.Close()
	} else {
		made.Close()
	}
	if err == nil {
		err = syncDir(filepath.Dir(to))
	}
	if err != nil {
		return 0, storeError(d.path, err)
	}
	if made, err = openLog(d, toKind, to, wal.Options{Existing: true}); err != nil {
		return 0, err
	}
	if entries, err = sameEntries(old, made); err != nil {
		err = storeError(d.path, fmt.Errorf("the copy of the log is not what was copied, and the node keeps its log as it is: %w", err))
	}
	return entries, errors.Join(err, made.Close())
}

// whole is where the part of a log begins that has no gap. Raft leaves one behind a snapshot that
// it was sent; what is before it cannot be used by anyone.
func whole(log raft.LogStore) (first, last uint64, err error) {
	begin, err := log.FirstIndex()
	if err != nil {
		return 0, 0, err
	}
	if last, err = log.LastIndex(); err != nil || last == 0 {
		return 0, 0, err
	}
	var e raft.Log
	for first = last; first > begin; first-- {
		if err := log.GetLog(first-1, &e); errors.Is(err, raft.ErrLogNotFound) {
			break
		} else if err != nil {
			return 0, 0, err
		}
	}
	return first, last, nil
}

func copyEntries(from, to raft.LogStore, moment func()) error {
	first, last, err := whole(from)
	if err != nil || last == 0 {
		return err
	}
	var batch []*raft.Log
	size := 0
	for i := first; i <= last; i++ {
		e := new(raft.Log)
		if err := from.GetLog(i, e); err != nil {
			return err
		}
		batch, size = append(batch, e), size+len(e.Data)
		if i == last || len(batch) == convertEntries || size >= convertBytes {
			if err := to.StoreLogs(batch); err != nil {
				return err
			}
			moment()
			batch, size = nil, 0
		}
	}
	return nil
}

// sameEntries compares two logs and answers how many entries they have.
func sameEntries(a, b raft.LogStore) (n uint64, err error) {
	first, last, err := whole(a)
	if err != nil {
		return 0, err
	}
	begins, err := b.FirstIndex()
	ends, err2 := b.LastIndex()
	if err = errors.Join(err, err2); err != nil || begins != first || ends != last {
		return 0, fmt.Errorf("it has the entries %d to %d, not %d to %d: %w", begins, ends, first, last, errors.Join(err, errDamaged))
	}
	if last == 0 {
		return 0, nil
	}
	for i := first; i <= last; i++ {
		var x, y raft.Log
		if err := errors.Join(a.GetLog(i, &x), b.GetLog(i, &y)); err != nil {
			return 0, err
		}
		if x.Index != y.Index || x.Term != y.Term || x.Type != y.Type || string(x.Data) != string(y.Data) ||
			string(x.Extensions) != string(y.Extensions) || !x.AppendedAt.Equal(y.AppendedAt) {
			return 0, fmt.Errorf("entry %d differs: %w", i, errDamaged)
		}
	}
	return last - first + 1, nil
}
