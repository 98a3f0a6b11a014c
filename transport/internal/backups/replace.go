package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
	"raftboard/transport/compressed"
	"raftboard/transport/filearchive"
)

// After an erasure, an operator may have the backups from before a log entry replaced. The node then takes and verifies a new one,
// and only then removes the older ones. A hidden file records that this is done, so that the node never again removes a file for
// it, such as one that somebody has brought back for a restore.

// lookForOrderEvery is how often a waiting schedule asks whether to replace its backups.
const lookForOrderEvery = time.Second

// A holding is what one folder has of this node, including the files that the schedule does not count.
type holding struct {
	indexes  map[string]uint64 // by name, the last log entry in a file, or a lower bound of it
	replaced uint64            // the backups from before this entry have been removed
	unlisted bool              // the folder could not be read
}

func (h holding) before(point uint64) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(h.indexes)) {
		if h.indexes[name] < point {
			names = append(names, name)
		}
	}
	return names
}

func (s *Schedule) replacedPath() string { return s.path("." + namePrefix + s.owner + ".replaced") }

// ending is what follows the plain name of one of this node's backups.
func (s *Schedule) ending(name string) (ending string, isOwn bool) {
	stamp, _, _ := strings.Cut(strings.TrimPrefix(name, namePrefix), "-")
	taken, err := time.Parse(timeLayout, stamp)
	ending, isOwn = strings.CutPrefix(name, plainName(taken, s.owner))
	return ending, isOwn && err == nil
}

// folders are the schedules of Dir and of FormerDir.
func (s *Schedule) folders() []*Schedule {
	if s.FormerDir == "" {
		return []*Schedule{s}
	}
	if s.former == nil {
		s.former = &Schedule{Dir: s.FormerDir, owner: owner(s.node, s.clusterID)}
	}
	return []*Schedule{s, s.former}
}

// survey brings the indexes of the status up to date. It reads only the headers of the files that it has not seen before.
func (s *Schedule) survey(ctx context.Context, src Source) {
	var indexes []uint64
	point := src.ReplaceBefore()
	for _, folder := range s.folders() {
		folder.held = folder.listHolding(ctx)
		indexes = slices.AppendSeq(indexes, maps.Values(folder.held.indexes))
	}
	// Attached and temporary files may outlast the backups that they belong to.
	mayHoldMore := s.owes(point) || slices.ContainsFunc(s.folders(), func(f *Schedule) bool { return f.held.unlisted })
	if mayHoldMore && !slices.ContainsFunc(indexes, func(index uint64) bool { return index < point }) {
		indexes = append(indexes, 0)
	}
	slices.Sort(indexes)
	s.update(func() { s.indexes, s.surveyed = indexes, true })
}

func (s *Schedule) listHolding(ctx context.Context) holding {
	h := holding{indexes: map[string]uint64{}}
	entries, err := os.ReadDir(s.Dir)
	h.unlisted = s.owner == "" || err != nil && !errors.Is(err, fs.ErrNotExist)
	text, _ := os.ReadFile(s.replacedPath()) // without it, the work is only done again
	h.replaced, _ = strconv.ParseUint(string(text), 10, 64)
	for _, entry := range entries {
		name := entry.Name()
		if _, isOwn := s.ending(name); !isOwn {
			continue
		}
		if index := s.held.indexes[name]; index > 0 {
			h.indexes[name] = index
		} else if header, err := read(ctx, s.path(name), readHeader); err == nil {
			h.indexes[name] = header.Applied
		} else {
			h.indexes[name] = h.replaced // an older file would have been removed then
		}
	}
	return h
}

// owes tells that the backups from before an entry have yet to be replaced.
func (s *Schedule) owes(point uint64) bool { return s.held.replaced < point }

// removeOlder removes all that the last survey has found from before an entry. The caller has verified a later backup.
func (s *Schedule) removeOlder(ctx context.Context, point uint64) error {
	err := platform.MakeDirs(s.Dir, 0o700) // a node without a schedule may have its backups only in FormerDir
	for _, folder := range s.folders() {
		err = errors.Join(err, folder.emptyBefore(ctx, point))
	}
	if err != nil {
		return err
	}
	path := s.replacedPath()
	return platform.WholeFile{Path: path, Temp: s.tempPath(), Fill: platform.FillInPlaceOf(path, strconv.AppendUint(nil, point, 10))}.Write()
}

func (s *Schedule) emptyBefore(ctx context.Context, point uint64) (err error) {
	if s.held.unlisted {
		return fmt.Errorf("the files in %s cannot be listed", s.Dir)
	}
	if ctx.Err() != nil { // a header that was not read must not count as an old one
		return ctx.Err()
	}
	doomed := []string{s.tempPath(), s.attachedTemp()}
	for _, name := range s.held.before(point) {
		ending, _ := s.ending(name)
		if isRenamed := strings.TrimPrefix(strings.TrimSuffix(ending, damagedSuffix), compressed.Suffix) != ""; isRenamed {
			err = errors.Join(err, fmt.Errorf("somebody has renamed %s, perhaps to keep it", s.path(name)))
			continue
		}
		doomed = append(doomed, s.path(name))
	}
	for _, path := range doomed {
		if failed := os.Remove(path); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return errors.Join(err, s.pruneAttached(), syncIfThere(s.attachedPath("")), syncIfThere(s.Dir))
}

// syncIfThere keeps a power failure from bringing removed files back.
func syncIfThere(dir string) error {
	if err := platform.SyncDirIfPossible(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// finishReplacing removes the older backups if that is owed, and the newest is late enough to replace them.
func (s *Schedule) finishReplacing(ctx context.Context, src Source) {
	const stays = "its file is whole, but one with erased text stays"
	defer s.busy(0)()
	defer s.survey(ctx, src)
	point := src.ReplaceBefore()
	if !s.owes(point) || s.newest.index < point {
		return
	}
	for _, folder := range s.folders() {
		folder.held = holding{} // a file may have been replaced under its name
	}
	s.survey(ctx, src)
	if s.held.indexes[s.newest.name] < point { // it cannot be read any more, so another one is needed first
		s.update(func() { s.newest.index = 0 })
		return
	}
	err := s.removeOlder(ctx, point)
	if files, unlisted := s.list(ctx); unlisted == nil && len(files) > 0 {
		kept := min(len(files), max(s.Keep, 1))
		s.update(func() { s.files, s.oldest = len(files), files[kept-1] })
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		s.failed(fmt.Errorf(stays+": %w; delete that one yourself, or move it elsewhere", err))
	default:
		s.Logger.Info("replaced the backups from before an erasure", "index", point)
		if strings.HasPrefix(s.failure, stays) {
			s.update(func() { s.failure = "" })
		}
	}
}

// rest waits for a time, or until the backups are to be replaced. It tells whether ctx still runs.
func (s *Schedule) rest(ctx context.Context, src Source, pause time.Duration) bool {
	// It waits at least once, so that a new backup does not get the name of the last.
	for end, known := time.Now().Add(pause), s.ordered; ; {
		if concurrent.Sleep(ctx, min(time.Until(end), lookForOrderEvery)) != nil {
			return false
		}
		s.ordered = src.ReplaceBefore()
		if s.ordered != known || !time.Now().Before(end) {
			return true
		}
	}
}

// needsReplacement tells whether a backup must be taken now.
func (s *Schedule) needsReplacement(src Source) bool {
	point := src.ReplaceBefore()
	return s.owes(point) && s.newest.index < point
}

// awaitReplacement is awaitDue for a node that has no schedule any more.
func (s *Schedule) awaitReplacement(ctx context.Context, src Source) bool {
	for s.rest(ctx, src, lookEvery) {
		s.owner, _, _ = s.findOwner(s.node, s.clusterID) // its directory may have been unreadable
		s.finishReplacing(ctx, src)
		switch point := src.ReplaceBefore(); {
		case !s.needsReplacement(src):
		case slices.ContainsFunc(s.folders(), func(f *Schedule) bool { return len(f.held.before(point)) > 0 }):
			return true
		default: // no backup needs a successor, but a crash may have left temporary files
			if err := s.removeOlder(ctx, point); err != nil {
				s.failed(s.withAdvice(err))
			}
			s.survey(ctx, src)
		}
	}
	return false
}

// HasFiles tells whether a directory may hold backups of any node.
func HasFiles(dir string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return strings.HasPrefix(e.Name(), namePrefix) || e.Name() == filearchive.Folder
	})
}
