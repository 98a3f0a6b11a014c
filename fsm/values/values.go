package values

import (
	"errors"
	"hash/crc32"
)

// LargeBytes is the length above which a value is large. From feature level 6 on, the memory and disk budgets depend on it.
const LargeBytes = 1024

// Store holds values for as long as their Refs are reachable. Any goroutine may use it.
//
// Put and Read never return a wrong answer. They panic with a Failure, which Err returns from then on. Code that
// recovers from panics therefore cannot hide it from the state machine, which asks Err after each command.
type Store interface {
	// Takes tells whether a value of this length belongs here. It is true for all large ones.
	Takes(length int) bool
	// Put keeps a copy of a value.
	Put(value []byte) *Ref
	// Read appends a value to a buffer.
	Read(ref *Ref, buffer []byte) []byte
	Err() error
}

// Ref is the place of one value in a Store. It must not be changed or copied.
type Ref struct {
	Store    Store
	Offset   int64
	Length   uint32
	Checksum uint32
}

// Checksum is what the Ref of a value holds.
func Checksum(value []byte) uint32 { return crc32.Checksum(value, crc32.MakeTable(crc32.Castagnoli)) }

// Bytes reads a new copy of the value.
func (r *Ref) Bytes() []byte { return r.Store.Read(r, nil) }

// Len is the length of the value, or 0 for nil.
func (r *Ref) Len() int {
	if r == nil {
		return 0
	}
	return int(r.Length)
}

// Failure says that a Store cannot be used any more. Nothing is wrong with the log or the snapshots.
type Failure struct{ Cause error }

func (f *Failure) Error() string { return "the file of large values failed: " + f.Cause.Error() }
func (f *Failure) Unwrap() error { return f.Cause }

// IsFailure tells whether an error comes from a Store.
func IsFailure(err error) bool {
	_, is := errors.AsType[*Failure](err)
	return is
}

// Recover, when deferred, turns the panic of a Store into an error. Other panics go on.
func Recover(err *error) {
	switch cause := recover().(type) {
	case nil:
	case *Failure:
		*err = cause
	default:
		panic(cause)
	}
}

// Totals counts large values, wherever they lie.
type Totals struct{ Count, Bytes uint64 }

// Add counts a value of this length, if it is large.
func (t *Totals) Add(length int) {
	if length > LargeBytes {
		t.Count, t.Bytes = t.Count+1, t.Bytes+uint64(length)
	}
}

// Remove undoes Add.
func (t *Totals) Remove(length int) {
	if length > LargeBytes {
		t.Count, t.Bytes = t.Count-1, t.Bytes-uint64(length)
	}
}
