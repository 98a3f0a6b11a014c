package backups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/transport/compressed"
)

const (
	namePrefix = "raftboard-"
	timeLayout = "20060102T150405Z"
	// damagedSuffix is added to the name of a damaged file. The schedule then ignores the file, and it no longer matches the
	// patterns *.snap and *.snap.zst, by which people copy and restore backups.
	damagedSuffix = ".damaged"
)

// file is one backup of this node.
type file struct {
	name  string
	taken time.Time
	index uint64 // of the last Raft entry that it holds
	bytes uint64
}

// owner is the part of a name that tells this node's files from all others.
func owner(node, clusterID string) string {
	// The ID of a recovered cluster is the old cluster's UUID with a suffix. Hash it, so that its first 8 characters differ and
	// the old cluster's backups are not removed as this one's.
	const uuidLength = 36
	if len(clusterID) != uuidLength {
		clusterID = fmt.Sprintf("%x", sha256.Sum256([]byte(clusterID)))
	}
	return node + "-" + clusterID[:8]
}

func plainName(t time.Time, owner string) string {
	return namePrefix + t.UTC().Format(timeLayout) + "-" + owner + ".snap"
}

// parseName tells whether a file is one that the schedule counts and removes, and when it was taken. A node that does
// not compress leaves compressed files alone, because an operator may have made them in order to keep them.
func (s *Schedule) parseName(name, owner string) (taken time.Time, isOwn bool) {
	if s.Compress {
		name = strings.TrimSuffix(name, compressed.Suffix)
	}
	stamp, _, _ := strings.Cut(strings.TrimPrefix(name, namePrefix), "-")
	taken, err := time.Parse(timeLayout, stamp)
	return taken, err == nil && name == plainName(taken, owner)
}

func (s *Schedule) path(name string) string { return filepath.Join(s.Dir, name) }

// tempPath is the same for every backup of this node, so crashes leave one file at most.
func (s *Schedule) tempPath() string { return s.path(tempName(s.owner)) }

func tempName(owner string) string { return namePrefix + owner + ".tmp" }

// list returns this node's backups, the newest first. It reads only their headers.
func (s *Schedule) list(ctx context.Context) ([]file, error) {
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return nil, err
	}
	var files []file
	for _, entry := range entries {
		taken, isOwn := s.parseName(entry.Name(), s.owner)
		if !isOwn || !entry.Type().IsRegular() {
			continue
		}
		info, err := entry.Info()
		if err != nil {
			continue // somebody has just removed it
		}
		if header := s.examine(ctx, entry.Name(), readHeader); header != nil {
			files = append(files, file{name: entry.Name(), taken: taken, index: header.Applied, bytes: uint64(info.Size())})
		}
	}
	slices.SortFunc(files, func(a, b file) int { return cmp.Or(cmp.Compare(b.index, a.index), b.taken.Compare(a.taken)) })
	return files, ctx.Err()
}

type parser func(io.Reader) (*boardpb.SnapshotHeader, error)

func readHeader(r io.Reader) (header *boardpb.SnapshotHeader, err error) {
	err = compressed.ReadStart(r, func(plain io.Reader) (err error) {
		header, err = fsm.ReadSnapshotHeader(plain)
		return err
	})
	return header, err
}

func verify(r io.Reader) (header *boardpb.SnapshotHeader, err error) {
	err = compressed.Read(r, func(plain io.Reader) (err error) {
		header, err = fsm.VerifySnapshot(plain)
		return err
	})
	return header, err
}

// examine returns nil for a file that does not count as a backup, and logs why. It sets a damaged file aside.
func (s *Schedule) examine(ctx context.Context, name string, parse parser) *boardpb.SnapshotHeader {
	path := s.path(name)
	header, err := read(ctx, path, parse)
	var unreadable *fs.PathError
	switch {
	case err == nil:
		return header
	case ctx.Err() != nil: // the read was stopped, which says nothing about the file
	case errors.As(err, &unreadable), errors.Is(err, fsm.ErrNewer), errors.Is(err, compressed.ErrWindow): // the file may well be whole
		s.Logger.Warn("a backup cannot be read, so it does not count", "file", path, "error", err)
	default:
		s.failures.Add(1)
		s.Logger.Error("a backup is damaged, so it does not count", "file", path, "error", errors.Join(err, platform.Rename(path, path+damagedSuffix)),
			"hint", "check the disk, and then delete the file, whose name now ends in "+damagedSuffix)
	}
	return nil
}

func read(ctx context.Context, path string, parse parser) (*boardpb.SnapshotHeader, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return parse(stoppableReader{ctx, f})
}

type stoppableReader struct {
	ctx context.Context
	r   io.Reader
}

func (r stoppableReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}

// prune takes the backups before the newest one, sorted newest first. It keeps Keep-1 of them and removes the rest. It returns
// how many of them remain.
func (s *Schedule) prune(older []file) (remain int, err error) {
	remain = len(older)
	for _, f := range older[min(s.Keep-1, len(older)):] {
		if failed := os.Remove(s.path(f.name)); failed != nil && !errors.Is(failed, fs.ErrNotExist) {
			err = failed
			continue
		}
		remain--
	}
	return remain, err
}

// Prepare makes the directory, and proves that this process can write there.
func Prepare(dir string) error {
	if err := platform.MakeDirs(dir, 0o700); err != nil {
		return err
	}
	probe, err := os.CreateTemp(dir, namePrefix+"*.tmp")
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), platform.WhenNotInUse(func() error { return os.Remove(probe.Name()) }))
}
