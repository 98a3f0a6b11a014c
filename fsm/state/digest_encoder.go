package state

import (
	"crypto/sha256"
	"encoding/binary"

	boardpb "raftboard/fsm/pb"
)

// Sum is a 128-bit digest. Sums add up: the digest of a state is the sum of the digests
// of its records, so a change costs two hashes and not a walk.
type Sum [2]uint64

func (s Sum) plus(o Sum) Sum  { return Sum{s[0] + o[0], s[1] + o[1]} }
func (s Sum) minus(o Sum) Sum { return Sum{s[0] - o[0], s[1] - o[1]} }

// Bytes is the digest as it travels.
func (s Sum) Bytes() [16]byte {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], s[0])
	binary.BigEndian.PutUint64(b[8:], s[1])
	return b
}

// encoder writes records in an encoding of our own. Protobuf's is not stable across
// builds, and two builds must agree on a digest. Every field is written, in the order
// of its number, integers as varints and texts with their length: the golden vectors
// in the tests pin it.
type encoder struct {
	b      []byte
	header int // how much of b is the kind and the board
	meter  *meter
}

func (e *encoder) start(kind byte, board string) {
	e.b = append(e.b[:0], kind)
	e.str(board)
	e.header = len(e.b)
}

// u64, str, strs and flag are not inlined: with a copy for each field, one record's code fills much of
// the processor's instruction cache.
//
//go:noinline
func (e *encoder) u64(v uint64) {
	for ; v >= 0x80; v >>= 7 { // appending in place stores no pointer, as binary.AppendUvarint would
		e.b = append(e.b, byte(v)|0x80)
	}
	e.b = append(e.b, byte(v))
}

func (e *encoder) i64(v int64) { e.u64(uint64(v<<1 ^ v>>63)) }

//go:noinline
func (e *encoder) str(s string) {
	if len(s) < 0x80 {
		e.b = append(e.b, byte(len(s)))
	} else {
		e.u64(uint64(len(s)))
	}
	if s != "" {
		e.b = append(e.b, s...)
	}
}

func (e *encoder) bytes(s []byte) { e.u64(uint64(len(s))); e.b = append(e.b, s...) }

//go:noinline
func (e *encoder) strs(ss []string) {
	e.u64(uint64(len(ss)))
	for _, s := range ss {
		e.str(s)
	}
}

func (e *encoder) u64s(vs []uint64) {
	e.u64(uint64(len(vs)))
	for _, v := range vs {
		e.u64(v)
	}
}

//go:noinline
func (e *encoder) flag(v bool) {
	if v {
		e.b = append(e.b, 1)
	} else {
		e.b = append(e.b, 0)
	}
}

// added writes a field that came after feature level 1, at the end of its record. It writes
// nothing for zero, so records of level 1 keep their digests.
func (e *encoder) added(field, v uint64) {
	if v != 0 {
		e.u64(field)
		e.u64(v)
	}
}

func (e *encoder) ref(r *boardpb.LeaseRef) {
	e.flag(r != nil)
	e.str(r.GetKey())
	e.u64(r.GetGeneration())
}

func (e *encoder) sum() Sum {
	e.meter.spend(2 + len(e.b)/bytesPerWork)
	h := sha256.Sum256(e.b)
	return Sum{binary.BigEndian.Uint64(h[:8]), binary.BigEndian.Uint64(h[8:16])}
}

func sumOf(b []byte) Sum {
	return Sum{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:16])}
}
