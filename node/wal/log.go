package wal

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// DefaultSegment is the size of a segment's file in bytes.
const DefaultSegment = 16 << 20

var (
	// ErrDamaged is what a log, or an entry, is that was written and does not read as written.
	ErrDamaged = errors.New("the log is damaged")
	errClosed  = errors.New("the log is closed")
)

// Log implements raft.LogStore. Its methods may be called from several goroutines; appends and
// cuts follow one another, and reads wait for neither.
type Log struct {
	size   int64
	salt   uint32
	keeper *keeper

	write   sync.Mutex // one append at a time; guards what follows
	appends uint64     // the number of the newest one
	end     int64      // of what is written in the newest segment
	begun   bool       // the newest segment has its head
	sealed  bool       // nothing more goes into it
	buf     []byte     // of appends; bounded by a segment

	rotatedTo uint64 // the segment that Rotate began last; guarded by write

	mu     sync.RWMutex // never held during a call of the disk
	index  index
	broken error // after it nothing is known of what is on the disk
}

var _ raft.LogStore = (*Log)(nil)

// FirstIndex is the index of the oldest entry, 0 for none.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.index.live.first, l.closed()
}

// LastIndex is the index of the newest entry, 0 for none.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return max(l.index.live.next, 1) - 1, l.closed()
}

// closed is called with mu held.
func (l *Log) closed() error {
	if l.index.segments == nil {
		return errClosed
	}
	return nil
}

// GetLog reads an entry; raft.ErrLogNotFound says that there is none, and ErrDamaged that it
// is not what was stored. The entry's bytes are the caller's.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	_, err := l.read(index, e, false)
	return err
}

// Skim is GetLog, but it leaves out the data and extensions of a command, and so does not check them. It returns the
// size of the data.
func (l *Log) Skim(index uint64, e *raft.Log) (dataBytes int, err error) {
	if dataBytes, err = l.read(index, e, true); err == nil && e.Type != raft.LogCommand {
		return l.read(index, e, false)
	}
	return dataBytes, err
}

func (l *Log) read(index uint64, e *raft.Log, headOnly bool) (dataBytes int, err error) {
	l.mu.RLock()
	s, p := l.index.find(index)
	if s == nil {
		defer l.mu.RUnlock()
		return 0, cmp.Or(l.closed(), raft.ErrLogNotFound)
	}
	s.use.RLock() // before mu is let go: a segment is closed only when it was taken out of the index
	l.mu.RUnlock()
	defer s.use.RUnlock()
	check := readFrame
	if headOnly {
		p.size, check = headSize, readHead
	}
	raw := make([]byte, p.size)
	if _, err := s.file.ReadAt(raw, int64(p.at)); err != nil {
		return 0, fmt.Errorf("read log entry %d: %w", index, err)
	}
	f, ok := check(raw, l.salt, int64(p.at))
	if !ok || f.kind != entryKind || f.index != index {
		return 0, fmt.Errorf("log entry %d at byte %d of %s is not as it was stored: %w", index, p.at, segmentName(s.number), ErrDamaged)
	}
	if dataBytes = int(f.data); headOnly {
		f.data, f.ext = 0, 0
	}
	f.entry(raw, e)
	return dataBytes, nil
}

// StoreLog is StoreLogs with one entry.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs makes entries durable that follow one another, with one write and one sync unless a
// segment ends between them. They follow the newest entry, or leave a gap, as after the install
// of a snapshot: then what was before the gap is gone. The error is of the disk; after it the
// log takes nothing more.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.fits(entries); err != nil {
		return err
	}
	if next := l.index.live.next; next > 0 && entries[0].Index > next {
		if err := l.cut(span{}); err != nil {
			return err
		}
	}
	for len(entries) > 0 {
		n, err := l.append(entries)
		if err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

// fits refuses what raft never asks for, before anything of it is written.
func (l *Log) fits(entries []*raft.Log) error {
	next := max(l.index.live.next, 1)
	if entries[0].Index > next {
		next = entries[0].Index
	}
	for i, e := range entries {
		if e.Index != next+uint64(i) {
			return fmt.Errorf("entry %d cannot be stored where entry %d belongs", e.Index, next+uint64(i))
		}
		if room := l.size - 2*headSize; int64(entrySize(e)) > room {
			return fmt.Errorf("entry %d is too large for a segment: %d bytes of %d", e.Index, entrySize(e), room)
		}
	}
	return nil
}

// append writes as many entries as the newest segment has room for, or begins a new one.
func (l *Log) append(entries []*raft.Log) (n int, err error) {
	room := l.room()
	for n < len(entries) && int64(entrySize(entries[n])) <= room {
		room -= int64(entrySize(entries[n]))
		n++
	}
	if n == 0 {
		return 0, l.rotate()
	}
	buf, at := l.begin()
	from := at + int64(len(buf))
	if err := l.flush(l.putEntries(buf, at, entries[:n]), at); err != nil {
		return 0, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index.addAll(entries[:n], from)
	return n, nil
}

// putEntries ends the next append with these entries. Its buffer goes to a position of the file.
func (l *Log) putEntries(buf []byte, at int64, entries []*raft.Log) []byte {
	for i, e := range entries {
		f := entryFrame(e)
		f.append, f.more = l.appends+1, i < len(entries)-1
		buf = f.put(buf, l.salt, at+int64(len(buf)), e.Data, e.Extensions)
	}
	return buf
}

// room is what entries may take up in the newest segment: its last frame says that it ends.
func (l *Log) room() int64 {
	if l.sealed {
		return 0
	}
	return l.size - l.end - headSize
}

// begin answers a buffer for an append, and where in the file it goes.
func (l *Log) begin() (buf []byte, at int64) {
	if l.begun {
		return l.buf[:0], l.end
	}
	s := l.index.segments[len(l.index.segments)-1]
	return segmentHead{salt: l.salt, number: s.number, appends: l.appends, live: l.index.live, size: l.size}.put(l.buf[:0]), 0
}

// flush is the one write and the one sync of an append.
func (l *Log) flush(buf []byte, at int64) error {
	l.buf = buf
	if err := l.usable(); err != nil {
		return err
	}
	file := l.index.segments[len(l.index.segments)-1].file
	_, err := file.WriteAt(buf, at)
	if err == nil {
		err = file.Sync()
	}
	if err != nil {
		l.fail(err)
		return err
	}
	l.end, l.begun = at+int64(len(buf)), true
	l.appends++
	return nil
}

// rotate ends the newest segment and begins the next one. Nothing is written to that before its
// first append.
func (l *Log) rotate() error {
	if err := l.usable(); err != nil {
		return err
	}
	s, err := l.keeper.take(l.index.segments[len(l.index.segments)-1].number + 1)
	if err != nil {
		return err
	}
	if !l.sealed {
		buf, at := l.begin()
		end := frame{kind: endKind, append: l.appends + 1}
		if err := l.flush(end.put(buf, l.salt, at+int64(len(buf)), nil, nil), at); err != nil {
			return errors.Join(err, s.close())
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.base = l.index.live.next
	l.index.segments = append(l.index.segments, s)
	l.end, l.begun, l.sealed = headSize, false, false
	return nil
}

// DeleteRange cuts entries off at the beginning or at the end of the log, or all of them, and
// does nothing where there are none. A range in the middle is refused.
func (l *Log) DeleteRange(from, to uint64) error {
	l.write.Lock()
	defer l.write.Unlock()
	live := l.index.live
	switch {
	case live.empty() || from > to || to < live.first || from >= live.next:
		return nil
	case from <= live.first && to >= live.next-1:
		return l.cut(span{})
	case from <= live.first:
		return l.cut(span{to + 1, live.next})
	case to >= live.next-1:
		return l.cut(span{live.first, from})
	}
	return fmt.Errorf("entries %d to %d are in the middle of the log, which goes from %d to %d", from, to, live.first, live.next-1)
}

// cut writes down which entries are left, and lets the others go.
func (l *Log) cut(to span) error {
	if l.room() < headSize {
		if err := l.rotate(); err != nil {
			return err
		}
	}
	buf, at := l.begin()
	f := frame{kind: cutKind, append: l.appends + 1, index: to.first, term: to.next}
	if err := l.flush(f.put(buf, l.salt, at+int64(len(buf)), nil, nil), at); err != nil {
		return err
	}
	l.mu.Lock()
	l.index.cut(to)
	dead := l.index.release()
	l.mu.Unlock()
	l.keeper.remove(dead)
	return nil
}

func (l *Log) usable() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.broken
}

// fail keeps the first reason for which nothing more is written.
func (l *Log) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken == nil {
		l.broken = fmt.Errorf("an earlier write to the log failed: %w", err)
	}
}

// Close ends the log. Everything stored is durable already.
func (l *Log) Close() error {
	l.write.Lock()
	defer l.write.Unlock()
	l.mu.Lock()
	segments := l.index.segments
	if l.index.segments = nil; segments == nil {
		l.mu.Unlock()
		return nil
	}
	l.index.live, l.broken = span{}, errClosed
	l.mu.Unlock()
	err := l.keeper.close()
	for _, s := range segments {
		err = errors.Join(err, s.close())
	}
	return err
}
