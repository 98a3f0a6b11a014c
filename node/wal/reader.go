package wal

import "bytes"

// reader reads the frames of a segment from its content.
type reader struct {
	data   []byte
	salt   uint32
	broken int // the position at which append stopped
}

// placed is a frame and where it lies.
type placed struct {
	frame
	place place
}

// append reads the frames of the append of a number, which begins at a position, and answers
// where it ends. No frames: it is not there as a whole.
func (r *reader) append(at int, number uint64) (next int, frames []placed) {
	for {
		r.broken = at
		f, ok := readFrame(r.data[at:], r.salt, int64(at))
		if !ok || f.append != number {
			return at, nil
		}
		frames = append(frames, placed{f, place{uint32(at), uint32(f.size())}})
		at += f.size()
		if !f.more {
			return at, frames
		}
	}
}

// cutShort tells whether what stands at a position, where the append of a number would begin
// and is not whole, can be what a crash left of it. It is not when
//
//   - a later append is there: it was begun only when this one was durable, or
//   - nothing of the broken frame is missing: the file was all zeros before, and a sector that
//     was not written still is.
func (r *reader) cutShort(at int, number uint64) bool {
	end := lengthWithoutZeros(r.data)
	if end <= r.broken {
		return true
	}
	for p := at; p < end; p += align {
		if f, ok := readHead(r.data[p:], r.salt, int64(p)); ok && f.append > number {
			return false
		}
	}
	from, to, written := r.broken, min(r.broken+headSize, len(r.data)), uint32(0)
	if f, ok := readHead(r.data[from:], r.salt, int64(from)); ok {
		from, to, written = to, from+f.size(), f.holes
		if from == to || to > len(r.data) {
			return false
		}
	}
	return r.data[to-1] == 0 || holes(r.data[from:to], int64(from)) > written
}

// lengthWithoutZeros is where the zeros at the end of data begin. They can fill megabytes, so it skips whole sectors first.
func lengthWithoutZeros(data []byte) int {
	var empty [sector]byte
	for bytes.HasSuffix(data, empty[:]) {
		data = data[:len(data)-sector]
	}
	return len(bytes.TrimRight(data, "\x00"))
}
