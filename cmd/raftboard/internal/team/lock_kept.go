package team

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"raftboard/internal/platform"
)

// A lock without a command outlives its process. Its turn is therefore kept for its nearest ancestor that still runs, usually a shell,
// until the paths are unlocked. Everything that this keeper starts is inside the turn. The parent alone would not do, because
// it may be a wrapper such as timeout.

// Keep makes a turn on the paths outlast this process. The caller must have a turn on them. Keep does nothing where the system
// does not show processes.
func (p turnPlace) Keep(ctx context.Context, paths []string) error {
	keepers := p.ancestorsInLoop()
	if len(keepers) == 0 {
		return nil
	}
	return p.guarded(ctx, func() error {
		turn, err := p.publish(record{Loop: p.loop, Paths: paths, Keepers: keepers})
		if err != nil {
			return err
		}
		return turn.file.Close()
	})
}

// ancestorsInLoop lists this process's parent, and above it those that were started with the loop. So a turn ends with its job at the latest.
func (p turnPlace) ancestorsInLoop() (ancestors []platform.Process) {
	for a, found := platform.FindProcess(os.Getppid()); found; a, found = platform.FindProcess(a.Parent) {
		if loop, _ := a.Variable("RAFTBOARD_LOOP"); loop != p.loop && len(ancestors) > 0 {
			break
		}
		ancestors = append(ancestors, a)
	}
	return ancestors
}

// Release takes what is on and below the paths out of the loop's kept turns.
func (p turnPlace) Release(ctx context.Context, paths []string) error {
	if _, err := os.Lstat(p.dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	isReleased := func(held string) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return covers(path, held) })
	}
	return p.guarded(ctx, func() error {
		live, err := p.liveRecords()
		for _, r := range live {
			if r.isKept() && slices.ContainsFunc(r.Paths, isReleased) {
				r.Paths = slices.DeleteFunc(r.Paths, isReleased)
				err = errors.Join(err, p.rewrite(r))
			}
		}
		return err
	})
}

func (p turnPlace) rewrite(r record) error {
	path := filepath.Join(p.dir, r.file)
	if len(r.Paths) == 0 {
		return os.Remove(path)
	}
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}

func (r record) isKept() bool { return len(r.Keepers) > 0 }

// keeper returns the process whose descendants are inside the turn, or 0 if there is none on this host.
func (r record) keeper() int {
	if r.isKept() {
		return r.Keepers[0].ID
	}
	if host, _ := os.Hostname(); r.Host == host { // containers that share the directory have equal process ids
		return r.Process
	}
	return 0
}

func (r record) hasKeeper() bool { return r.keeper() != 0 }

// keptAround returns the files of the turns that this process is inside, because one of its ancestors keeps them.
func keptAround(turns []record) (files []string) {
	if !slices.ContainsFunc(turns, record.hasKeeper) {
		return nil
	}
	for p, found := platform.FindProcess(os.Getppid()); found && p.ID > 0; p, found = platform.FindProcess(p.Parent) {
		for _, r := range turns {
			if r.keeper() == p.ID {
				files = append(files, r.file)
			}
		}
	}
	return files
}
