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

// Bytes is the digest in the form that messages and files carry.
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
	b      encoding
	header int // how much of b is the kind and the board
	meter  *meter
}

func (e *encoder) start(kind byte, board string) {
	e.b = append(e.b[:0], kind).str(board)
	e.header = len(e.b)
}

// encoding is the bytes of a record so far. The encoders of frequent records chain its methods, which keeps the slice in
// registers. The methods are not inlined: with a copy for each field, the code for one record would fill much of the
// processor's instruction cache.
type encoding []byte

//go:noinline
func (b encoding) u64(v uint64) encoding { return binary.AppendUvarint(b, v) }

//go:noinline
func (b encoding) str(s string) encoding {
	if s == "" {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

//go:noinline
func (b encoding) flag(v bool) encoding {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// i64 uses the zigzag encoding, which keeps small negative numbers short.
func (b encoding) i64(v int64) encoding    { return b.u64(uint64(v<<1 ^ v>>63)) }
func (b encoding) bytes(s []byte) encoding { return append(b.u64(uint64(len(s))), s...) }

func (b encoding) strs(ss []string) encoding {
	b = b.u64(uint64(len(ss)))
	for _, s := range ss {
		b = b.str(s)
	}
	return b
}

func (e *encoder) u64(v uint64)     { e.b = e.b.u64(v) }
func (e *encoder) i64(v int64)      { e.b = e.b.i64(v) }
func (e *encoder) str(s string)     { e.b = e.b.str(s) }
func (e *encoder) bytes(s []byte)   { e.b = e.b.bytes(s) }
func (e *encoder) strs(ss []string) { e.b = e.b.strs(ss) }
func (e *encoder) flag(v bool)      { e.b = e.b.flag(v) }

func (e *encoder) u64s(vs []uint64) {
	e.u64(uint64(len(vs)))
	for _, v := range vs {
		e.u64(v)
	}
}

// added writes a field that came after feature level 1, at the end of its record. It writes
// nothing for zero, so records of level 1 keep their digests.
func (e *encoder) added(field, v uint64) {
	if v != 0 {
		e.pair(field, v)
	}
}

// pair is a function of its own, so that added stays small enough to be inlined.
//
//go:noinline
func (e *encoder) pair(field, v uint64) { e.b = e.b.u64(field).u64(v) }

func (e *encoder) ref(r *boardpb.LeaseRef) {
	e.b = e.b.flag(r != nil).str(r.GetKey()).u64(r.GetGeneration())
}

func (e *encoder) sum() Sum {
	e.meter.spend(2 + len(e.b)/bytesPerWork)
	h := sha256.Sum256(e.b)
	return Sum{binary.BigEndian.Uint64(h[:8]), binary.BigEndian.Uint64(h[8:16])}
}

func sumOf(b []byte) Sum {
	return Sum{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:16])}
}
