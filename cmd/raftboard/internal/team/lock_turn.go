package team

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
)

// turnVariable names the file of the innermost turn that a process runs in.
const turnVariable = "RAFTBOARD_LOCK_TURN"

const (
	// guardFile is locked by the one process that may read and change the directory.
	guardFile = "guard"
	pollEvery = 20 * time.Millisecond
)

// turnPlace is where a process stands among the commands of its loop.
type turnPlace struct {
	dir    string
	loop   string
	within []string // the files of the turns that it runs in
}

// outermostTurn is the place of a process that runs in no turn. All processes of the loop must give the same temporary directory.
func outermostTurn(temp, loop string) (turnPlace, error) {
	dir, err := filepath.Abs(filepath.Join(temp, fmt.Sprintf("raftboard-locks-%d", os.Getuid())))
	return turnPlace{dir: dir, loop: loop}, err
}

// turnInside is the place of a process that runs in the turn with this file. It returns false if that turn belongs to another loop,
// has ended, or is on another machine.
func turnInside(file, loop string) (turnPlace, bool) {
	outer, err := readRecord(file)
	return turnPlace{dir: filepath.Dir(file), loop: loop, within: append(outer.Within, filepath.Base(file))}, err == nil && outer.Loop == loop
}

// record is the content of a turn's file. Python's _lock_turns.py reads and writes these files too.
type record struct {
	Loop    string
	Paths   []string
	Within  []string
	Waits   bool               // the turn has not begun; others read it only to find a deadlock
	Keepers []platform.Process // of a kept turn, the nearest first

	// A Python block cannot name its turn to the commands that it starts. So it names its process, whose descendants are inside the turn.
	Host    string `json:",omitempty"`
	Process int    `json:",omitempty"`

	file string
}

func readRecord(path string) (r record, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	r.file = filepath.Base(path)
	return r, err
}

// blocker returns a path of r that keeps another turn from beginning, or "".
func (r record) blocker(other record) string {
	if r.Waits || slices.Contains(other.Within, r.file) {
		return ""
	}
	for _, held := range r.Paths {
		if slices.ContainsFunc(other.Paths, func(wanted string) bool { return covers(held, wanted) || covers(wanted, held) }) {
			return held
		}
	}
	return ""
}

func covers(dir, path string) bool {
	return dir == "." || dir == path || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// busyTurn is the error for a path that another command of the loop holds.
type busyTurn struct {
	Path     string
	Deadlock bool // that command waits, directly or through others, for a turn that the caller runs in
}

func (b *busyTurn) Error() string { return b.Path + " is locked by another command of the loop" }

// obstacle returns what keeps a turn from beginning, or nil.
func obstacle(others []record, mine record) *busyTurn {
	for _, other := range others {
		if path := other.blocker(mine); path != "" {
			return &busyTurn{Path: path, Deadlock: waitsForItself(others, mine)}
		}
	}
	return nil
}

// waitsForItself tells whether a turn would wait for one that it runs in. A turn cannot end while one inside it waits.
func waitsForItself(others []record, mine record) bool {
	reached := map[string]bool{}
	for todo := []record{mine}; len(todo) > 0; todo = todo[1:] {
		for _, holder := range others {
			if reached[holder.file] || holder.blocker(todo[0]) == "" {
				continue
			}
			if slices.Contains(mine.Within, holder.file) {
				return true
			}
			reached[holder.file] = true
			for _, inner := range others {
				if inner.Waits && slices.Contains(inner.Within, holder.file) {
					todo = append(todo, inner)
				}
			}
		}
	}
	return false
}

// lockTurn is a process's hold on some paths.
type lockTurn struct{ file *os.File }

// Take begins a turn on the paths. It waits for at most wait, and calls waits once if it does. If the paths stay taken, the error is
// a *busyTurn.
func (p turnPlace) Take(ctx context.Context, paths []string, wait time.Duration, waits func(*busyTurn)) (*lockTurn, error) {
	if err := p.makeDir(); err != nil {
		return nil, err
	}
	mine := record{Loop: p.loop, Paths: paths}
	var turn *lockTurn
	for deadline := time.Now().Add(wait); ; {
		var busy *busyTurn
		var pause time.Duration
		isFirstTry := turn == nil
		err := p.guarded(ctx, func() error {
			turn.End() // the record that waits is replaced
			others, err := p.liveRecords()
			if err != nil {
				return err
			}
			// Each look reads every record. So the more turns wait, the less often each looks, and together they look as often as one.
			pause = min(pollEvery*time.Duration(len(others)), time.Until(deadline))
			mine.Within = slices.Concat(p.within, keptAround(others))
			busy = obstacle(others, mine)
			mine.Waits = busy != nil
			if mine.Waits && (busy.Deadlock || !time.Now().Before(deadline)) {
				return busy
			}
			turn, err = p.publish(mine)
			return err
		})
		if err == nil && busy == nil {
			return turn, nil
		}
		if err == nil {
			if isFirstTry {
				waits(busy)
			}
			err = concurrent.Sleep(ctx, pause)
		}
		if err != nil {
			turn.End()
			return nil, err
		}
	}
}

// Check returns a *busyTurn if another command of the loop holds one of the paths. A kept turn, or one of Python, counts as the whole
// loop's here, because an agent may lock in one shell, and commit in another.
func (p turnPlace) Check(ctx context.Context, paths []string) error {
	if _, err := os.Lstat(p.dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return p.guarded(ctx, func() error {
		others, err := p.liveRecords()
		others = slices.DeleteFunc(others, record.hasKeeper)
		if busy := obstacle(others, record{Paths: paths, Within: p.within}); busy != nil {
			return busy
		}
		return err
	})
}

// File is the value of turnVariable for the processes that run in the turn. Without a turn, it names no record.
func (t *lockTurn) File() string {
	if t == nil {
		return os.DevNull
	}
	return t.file.Name()
}

// End ends the turn. It does nothing on a nil turn, or a second time.
func (t *lockTurn) End() {
	if t != nil {
		// Windows cannot remove an open file. One that stays is unlocked, so the next process removes it.
		_ = t.file.Close()
		_ = os.Remove(t.file.Name())
	}
}

func (p turnPlace) makeDir() error {
	if err := os.Mkdir(p.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Lstat(p.dir)
	if err == nil && !platform.IsPrivate(info) {
		return fmt.Errorf("%s is not yours alone", p.dir)
	}
	return err
}

func (p turnPlace) guarded(ctx context.Context, change func() error) error {
	guard, err := os.OpenFile(filepath.Join(p.dir, guardFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = guard.Close() }()
	for {
		switch err := platform.Lock(guard); {
		case err == nil:
			return change()
		case !errors.Is(err, platform.ErrLocked):
			return err
		}
		if err := concurrent.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
}

func (p turnPlace) publish(r record) (*lockTurn, error) {
	file, err := os.OpenFile(filepath.Join(p.dir, rand.Text()), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	turn := &lockTurn{file: file}
	if err := errors.Join(json.NewEncoder(file).Encode(r), platform.Lock(file)); err != nil {
		turn.End()
		return nil, err
	}
	return turn, nil
}

// liveRecords returns the turns of the loop, and removes the files of dead processes.
func (p turnPlace) liveRecords() (live []record, _ error) {
	entries, err := os.ReadDir(p.dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		path := filepath.Join(p.dir, entry.Name())
		if entry.Name() == guardFile {
			continue
		}
		r, err := readIfLive(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			_ = os.Remove(path) // its process may be removing it too
		case err != nil:
			return nil, err
		case r.Loop == p.loop:
			live = append(live, r)
		}
	}
	return live, nil
}

// readIfLive returns fs.ErrNotExist for a turn that has ended.
func readIfLive(path string) (record, error) {
	file, err := os.Open(path)
	if err != nil {
		return record{}, err
	}
	defer func() { _ = file.Close() }()
	switch err := platform.LockShared(file); {
	case err == nil:
		r, err := readRecord(path)
		if nearest := slices.IndexFunc(r.Keepers, platform.Process.Runs); err == nil && nearest >= 0 {
			r.Keepers = r.Keepers[nearest:]
			return r, nil
		}
		return record{}, fs.ErrNotExist
	case !errors.Is(err, platform.ErrLocked):
		return record{}, err
	}
	return readRecord(path)
}
