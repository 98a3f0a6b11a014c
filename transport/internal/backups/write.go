package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"raftboard/internal/platform"
	"raftboard/internal/units"
	"raftboard/transport/compressed"
	"raftboard/transport/filearchive"
)

// syncEveryBytes is how much is written between two syncs. If the kernel gathered a whole backup, the next write to the Raft log
// would wait for all of it.
const syncEveryBytes = 4 << 20

// hopedRatio is how well text usually compresses. If a backup turns out larger, steadyWriter stops it when the room runs out.
const hopedRatio = 4

// errNoRoom marks a failure whose text already tells the operator what to do, so that Run adds no advice.
var errNoRoom = errors.New("there is no room for it") // constant: a sentinel

// write stores the node's state. The file gets its name only after it has been synced and read back.
func (s *Schedule) write(ctx context.Context, src Source, taken time.Time) (file, error) {
	if err := platform.MakeDirs(s.Dir, 0o700); err != nil { // somebody may have removed it to make room
		return file{}, err
	}
	if err := s.claim(); err != nil {
		return file{}, err
	}
	temp := s.tempPath()
	// Remove what an interrupted backup has left, so that it does not count when the room is measured.
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return file{}, err
	}
	made := file{name: plainName(taken, s.owner), taken: taken}
	expected := src.StateBytes()
	writeTo := src.WriteSnapshot
	if s.Compress {
		made.name += compressed.Suffix
		expected /= hopedRatio
		writeTo = func(w io.Writer) error { return compressed.Write(w, src.WriteSnapshot) }
	}
	if err := s.checkRoom(src, expected); err != nil {
		return file{}, err
	}
	fill := func(f *os.File) error {
		w := s.newSteadyWriter(ctx, src, f)
		if err := writeTo(w); err != nil {
			return err
		}
		made.bytes = w.written
		return platform.Inherit(f, s.path(made.name))
	}
	check := func(temp string) error {
		attached, parse := filearchive.Sizes{}, parser(verify)
		if src.HasOwnFiles() {
			parse = verifyAndCollect(attached)
		}
		header, err := read(ctx, temp, parse)
		if err != nil {
			return fmt.Errorf("the new file did not pass its check: %w", err)
		}
		made.index = header.Applied
		if len(attached) > 0 {
			if err := s.writeList(made.name, attached); err != nil {
				return err
			}
		}
		// The files come first, so that a backup is whole once it has its name. But the boards are worth keeping without them.
		s.lacksFiles = s.copyAttached(ctx, src, made.name)
		return ctx.Err()
	}
	if err := (platform.WholeFile{Path: s.path(made.name), Temp: temp, Fill: fill, Check: check}).Write(); err != nil {
		return file{}, err
	}
	return made, nil
}

// checkRoom refuses to write bytes that would bring the node near the point where it refuses writes. It assumes that
// the directory shares the node's space, because volumes that look separate may draw on one pool.
func (s *Schedule) checkRoom(src Source, bytes uint64) error {
	free, err := platform.DiskFree(s.Dir)
	if err != nil {
		return fmt.Errorf("the free space of %s cannot be measured: %w", s.Dir, err)
	}
	// Besides the new bytes, leave what the node requires, a quarter more for the growth of the log, and the size of the state,
	// because Raft may be writing a snapshot of its own.
	required := src.RequiredSpace()
	if needed := bytes + required + required/4 + src.StateBytes(); free < needed {
		return fmt.Errorf("%w: %s are free in %s, and it takes %s to leave the node room for writes; "+
			"free space there, lower --backup-keep, or choose a --backup-dir on a larger volume", errNoRoom, units.Size(free), s.Dir, units.Size(needed))
	}
	return nil
}

// steadyWriter syncs its file every syncEveryBytes. It also checks the room each time, because the size of a backup is only
// estimated, and others may be writing to the volume too.
type steadyWriter struct {
	ctx             context.Context
	file            *os.File
	checkRoom       func() error
	written, synced uint64
}

func (s *Schedule) newSteadyWriter(ctx context.Context, src Source, f *os.File) *steadyWriter {
	return &steadyWriter{ctx: ctx, file: f, checkRoom: func() error { return s.checkRoom(src, syncEveryBytes) }}
}

func (w *steadyWriter) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	if w.written-w.synced >= syncEveryBytes {
		w.synced = w.written
		if err := errors.Join(w.file.Sync(), w.checkRoom()); err != nil {
			return 0, err
		}
	}
	n, err := w.file.Write(b)
	w.written += uint64(n)
	return n, err
}
