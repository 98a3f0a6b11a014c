package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/fsm"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/platform"
	"raftboard/transport/compressed"
	"raftboard/transport/filearchive"
)

const listSuffix = ".list"

func (s *Schedule) attachedPath(name string) string {
	return filepath.Join(s.Dir, filearchive.Folder, s.owner, name)
}

// attachedTemp lies outside the folder of files, so that people who copy that folder get only whole ones.
func (s *Schedule) attachedTemp() string { return s.path(tempName(s.owner + "-file")) }

func (s *Schedule) listPath(backup string) string {
	return s.attachedPath(strings.TrimSuffix(backup, compressed.Suffix) + listSuffix)
}

// verifyAndCollect is verify that also adds the attached files of the backup to files.
func verifyAndCollect(files filearchive.Sizes) parser {
	return func(r io.Reader) (header *boardpb.SnapshotHeader, err error) {
		err = compressed.Read(r, func(plain io.Reader) (err error) {
			header, err = fsm.ReadSnapshot(plain, func(r *boardpb.SnapshotRecord) error {
				files.Add(state.FilesOf(r))
				return nil
			})
			return err
		})
		return header, err
	}
}

func (s *Schedule) writeList(backup string, files filearchive.Sizes) error {
	if err := platform.MakeDirs(s.attachedPath(""), 0o700); err != nil {
		return err
	}
	path := s.listPath(backup)
	return platform.WholeFile{Path: path, Temp: s.attachedTemp(), Fill: func(f *os.File) error {
		return errors.Join(json.NewEncoder(f).Encode(files), platform.Inherit(f, path))
	}}.Write()
}

func readList(path string) (files filearchive.Sizes, _ error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &files); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return files, nil
}

// copyAttached copies those files of a backup that the folder lacks. A file that the store has lost is only logged, because the
// status warns of it already, and no repetition would help.
func (s *Schedule) copyAttached(ctx context.Context, src Source, backup string) error {
	files, err := readList(s.listPath(backup))
	if errors.Is(err, fs.ErrNotExist) { // the backup needs none
		return nil
	} else if err != nil {
		return err
	}
	defer s.busy(src.StateBytes() + files.Bytes())()
	maps.DeleteFunc(files, func(sum string, size uint64) bool {
		info, err := os.Stat(s.attachedPath(sum))
		return err == nil && uint64(info.Size()) == size
	})
	if len(files) == 0 {
		return nil
	}
	// Copying as many as fit would fill the volume. Uploads would then fail, and so would the next backup of the boards.
	if err := s.checkRoom(src, files.Bytes()+workingCopies*src.StateBytes()); err != nil {
		return err
	}
	source, lost := src.FilesForBackup(ctx), 0
	for _, sum := range slices.Sorted(maps.Keys(files)) {
		if err := s.copyFile(ctx, src, source, sum, files[sum]); errors.Is(err, filearchive.ErrLost) {
			lost++
		} else if err != nil {
			return err
		}
	}
	if lost > 0 {
		s.Logger.Error("a backup lacks attached files that the store has lost", "file", s.path(backup), "files", lost,
			"hint", "`raftboard attachments check --verify` names them")
	}
	return nil
}

func (s *Schedule) copyFile(ctx context.Context, src Source, source filearchive.Source, sum string, size uint64) error {
	if err := s.checkRoom(src, size); err != nil {
		return err
	}
	path := s.attachedPath(sum)
	fill := func(f *os.File) error {
		if err := source(s.newSteadyWriter(ctx, src, f), sum, size); err != nil {
			return err
		}
		return platform.Inherit(f, path)
	}
	check := func(temp string) error { return filearchive.CheckFile(temp, sum) }
	return platform.WholeFile{Path: path, Temp: s.attachedTemp(), Fill: fill, Check: check}.Write()
}

// pruneAttached removes the files that no backup in the directory needs. A backup counts under any ending, so one that was set
// aside or compressed by hand keeps its files too.
func (s *Schedule) pruneAttached() error {
	entries, err := os.ReadDir(s.attachedPath(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	backups, err := os.ReadDir(s.Dir)
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	for _, entry := range entries {
		backup, isList := strings.CutSuffix(entry.Name(), listSuffix)
		if !isList || !hasNameFrom(backups, backup) {
			continue
		}
		files, err := readList(s.attachedPath(entry.Name()))
		if err != nil { // any file may be needed
			return err
		}
		needed[entry.Name()] = true
		for sum := range files {
			needed[sum] = true
		}
	}
	for _, entry := range entries {
		name := entry.Name()
		isOwn := filelist.IsHex(name, filelist.HashDigits) || strings.HasSuffix(name, listSuffix)
		if isOwn && !needed[name] {
			err = errors.Join(err, os.Remove(s.attachedPath(name)))
		}
	}
	return err
}

// hasNameFrom tells whether the name of one of the sorted entries begins with prefix.
func hasNameFrom(sorted []os.DirEntry, prefix string) bool {
	at, _ := slices.BinarySearchFunc(sorted, prefix, func(e os.DirEntry, name string) int { return strings.Compare(e.Name(), name) })
	return at < len(sorted) && strings.HasPrefix(sorted[at].Name(), prefix)
}
