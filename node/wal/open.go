package wal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Options say how a log is opened.
type Options struct {
	// Segment is the size of new segments in bytes; 0: DefaultSegment.
	Segment int64
	// Existing says that there was a log: that there is none is then damage.
	Existing bool
	// Progress is told before each segment how many have been checked. It may be nil.
	// A plain function here would keep programs from comparing Options.
	Progress *func(segments, of uint64)
}

const (
	minSegment = 1 << 10
	maxSegment = 1 << 30
)

// Open reads the whole log and takes away what a crash left of an append. ErrDamaged says that
// something is not as it was stored, and where; nothing is changed then.
func Open(files Files, o Options) (*Log, error) {
	if o.Segment == 0 {
		o.Segment = DefaultSegment
	}
	if o.Segment < minSegment || o.Segment > maxSegment || o.Segment%sector != 0 {
		return nil, fmt.Errorf("a segment of %d bytes: from %d to %d, and whole sectors", o.Segment, minSegment, maxSegment)
	}
	r := &recovery{files: files, open: map[uint64]*segment{}, heads: map[uint64]segmentHead{}, log: &Log{size: o.Segment}}
	l, err := r.run(o)
	if err != nil {
		for _, s := range r.open {
			err = errors.Join(err, s.close())
		}
		return nil, err
	}
	return l, nil
}

// recovery builds a log of what is on the disk.
type recovery struct {
	files Files
	open  map[uint64]*segment
	heads map[uint64]segmentHead // those that can be read
	log   *Log
	tail  tail
}

// tail is where the newest segment ends.
type tail struct {
	data   []byte // of the segment
	newest int    // where its newest whole append begins
	end    int    // and where that ends
}

func (r *recovery) run(o Options) (*Log, error) {
	if err := r.look(); err != nil {
		return nil, err
	}
	l := r.log
	if len(r.heads) == 0 {
		if o.Existing {
			return nil, fmt.Errorf("no segment of it is there, or none that can be read: %w", ErrDamaged)
		}
		return l, r.create() // what there is was never written to
	}
	newest := slices.Max(slices.Collect(maps.Keys(r.heads)))
	oldest := newest
	for r.open[oldest-1] != nil {
		oldest--
	}
	for n := oldest; n <= newest; n++ {
		if o.Progress != nil {
			(*o.Progress)(n-oldest, newest-oldest+1)
		}
		if err := r.segment(n, n == newest); err != nil {
			return nil, fmt.Errorf("%s: %w", segmentName(n), err)
		}
	}
	if !l.index.whole() {
		return nil, fmt.Errorf("entries from %d on are not there, as if segments before %s were removed: %w",
			l.index.live.first, segmentName(oldest), ErrDamaged)
	}
	if err := r.beyond(newest + 1); err != nil {
		return nil, fmt.Errorf("%s: %w", segmentName(newest+1), err)
	}
	if err := r.mend(newest); err != nil {
		return nil, err
	}
	return l, r.start(newest + 1)
}

// look opens every segment and reads its head.
func (r *recovery) look() error {
	names, err := r.files.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		n := segmentNumber(name)
		if n == 0 {
			continue
		}
		file, err := r.files.Open(name)
		if err != nil {
			return err
		}
		r.open[n] = &segment{number: n, file: file}
		head := make([]byte, headSize)
		if size, err := file.Size(); err != nil || size < headSize {
			if err != nil {
				return err
			}
			continue
		}
		if _, err := file.ReadAt(head, 0); err != nil {
			return err
		}
		if h, ok := readSegmentHead(head); ok {
			r.heads[n] = h
		}
	}
	return nil
}

// create begins a log. Its first append is a cut of nothing, so that its head is there.
func (r *recovery) create() error {
	for n, s := range r.open {
		delete(r.open, n)
		if err := s.close(); err != nil {
			return err
		}
	}
	var salt [4]byte
	if _, err := rand.Read(salt[:]); err != nil {
		return err
	}
	l := r.log
	l.salt = binary.LittleEndian.Uint32(salt[:])
	l.keeper = newKeeper(r.files, l.size, l.fail)
	l.keeper.wanted <- 1
	first, err := l.keeper.take(1)
	if err == nil {
		r.open[1] = first
		l.index.segments, l.end = []*segment{first}, headSize
		err = l.cut(span{})
	}
	if err != nil {
		return errors.Join(err, l.keeper.close())
	}
	return nil
}

// content reads a segment whole.
func (r *recovery) content(n uint64, size int64) ([]byte, error) {
	file := r.open[n].file
	has, err := file.Size()
	if err != nil {
		return nil, err
	}
	if has < size || size > maxSegment {
		return nil, fmt.Errorf("it has %d bytes of %d: it was cut short: %w", has, size, ErrDamaged)
	}
	r.tail.data = slices.Grow(r.tail.data[:0], int(size))[:size]
	_, err = file.ReadAt(r.tail.data, 0)
	return r.tail.data, err
}

// segment reads one segment and adds what it says to the log.
func (r *recovery) segment(n uint64, last bool) error {
	l, s := r.log, r.open[n]
	head, ok := r.heads[n]
	if !ok {
		return fmt.Errorf("its head at byte 0 is damaged: %w", ErrDamaged)
	}
	if len(l.index.segments) == 0 { // what is before it was cut off, or is missing
		l.salt, l.appends, l.index.live = head.salt, head.appends, head.live
	}
	if want := (segmentHead{l.salt, n, l.appends, l.index.live, head.size}); head != want {
		return fmt.Errorf("its head at byte 0 does not follow the segment before: %w", ErrDamaged)
	}
	data, err := r.content(n, head.size)
	if err != nil {
		return err
	}
	s.base = l.index.live.next
	l.index.segments = append(l.index.segments, s)
	r.tail.newest, r.tail.end, l.sealed = 0, headSize, false
	read := reader{data: data, salt: l.salt}
	for !l.sealed {
		next, frames := read.append(r.tail.end, l.appends+1)
		if frames == nil {
			if !last {
				return l.damaged(read.broken)
			}
			return l.torn(&read, r.tail.end)
		}
		for _, f := range frames {
			if !l.replay(f) {
				return l.damaged(int(f.place.at))
			}
		}
		l.appends++
		r.tail.newest, r.tail.end = r.tail.end, next
	}
	return nil
}

// replay does what a frame says; false: it does not follow.
func (l *Log) replay(f placed) bool {
	x := &l.index
	switch f.kind {
	case entryKind:
		if f.index == 0 || !x.live.empty() && f.index != x.live.next {
			return false
		}
		x.add(f.index, f.place)
	case cutKind:
		to := span{f.index, f.term}
		if !to.empty() && (to.first < x.live.first || to.next > x.live.next || to.first >= to.next) {
			return false
		}
		x.cut(to)
	case endKind:
		l.sealed = true
	}
	return true
}

func (l *Log) damaged(at int) error {
	return fmt.Errorf("it is not as it was written at byte %d, behind entry %d: %w", at, max(l.index.live.next, 1)-1, ErrDamaged)
}

// torn tells whether what stands behind the newest whole append can be left of one that a crash
// cut short.
func (l *Log) torn(r *reader, end int) error {
	if !r.cutShort(end, l.appends+1) {
		return l.damaged(r.broken)
	}
	return nil
}

// beyond looks at the segment behind the newest one that has a head: it is all zeros, or was to
// take its first append when a crash came.
func (r *recovery) beyond(n uint64) error {
	l := r.log
	if !l.sealed {
		return nil
	}
	s := r.open[n]
	if s == nil {
		return fmt.Errorf("it is not there, and the log goes on in it: %w", ErrDamaged)
	}
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	if size < minSegment { // it was whole before the one in front of it was ended
		return fmt.Errorf("it has %d bytes, and the log goes on in it: %w", size, ErrDamaged)
	}
	data := make([]byte, min(size, maxSegment))
	if _, err := s.file.ReadAt(data, 0); err != nil {
		return err
	}
	return l.torn(&reader{data: data, salt: l.salt}, 0)
}

// mend makes the newest append durable, which may have been read from memory and never have
// reached the disk, and overwrites what was left behind it with zeros.
func (r *recovery) mend(newest uint64) error {
	t := &r.tail
	rest := t.data[t.end:]
	dirty := lengthWithoutZeros(rest)
	clear(rest[:dirty])
	file := r.open[newest].file
	if _, err := file.WriteAt(t.data[t.newest:t.end+dirty], int64(t.newest)); err != nil {
		return err
	}
	return file.Sync()
}

// start lets the log be written to, and removes what was before it.
func (r *recovery) start(next uint64) error {
	l := r.log
	l.end, l.begun = int64(r.tail.end), true
	l.keeper = newKeeper(r.files, l.size, l.fail)
	l.keeper.wanted <- next
	dead := l.index.release()
	for n, s := range r.open {
		switch {
		case n >= next: // the keeper makes it anew
			delete(r.open, n)
			if err := s.close(); err != nil {
				return errors.Join(err, l.keeper.close())
			}
		case n < l.index.segments[0].number && !slices.Contains(dead, s):
			dead = append(dead, s)
		}
	}
	l.keeper.remove(dead)
	return nil
}
