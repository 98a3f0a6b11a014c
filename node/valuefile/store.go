package valuefile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"raftboard/fsm/values"
	"raftboard/internal/platform"
	"raftboard/internal/testing/planted"
)

// bufferBytes of neighbouring values are written in one call.
const bufferBytes = 512 << 10

// File is what a Store needs of an os.File.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
}

// Store is a values.Store in a file. Set its fields before its first use.
type Store struct {
	// Failed is told of the first failure, before the call that met it panics. It may be nil.
	Failed func(error)
	// Full is called to make room when a write finds the volume full. The write is then tried again. It may be nil.
	Full func()
	// Everything is for tests: the Store takes values of any length, and writes each at once.
	Everything bool

	file    File
	release func(extent) // free, bound once, because each value holds it
	failure atomic.Pointer[values.Failure]

	hasEncrypted atomic.Bool // encrypted is not empty
	overwriting  sync.Mutex  // held while a scrub overwrites a range; taken only with mu

	mu        sync.Mutex
	space     space
	used      int64
	size      int64  // of the file
	pending   []byte // not written yet
	pendingAt int64
	scrub     *Scrub // the one that runs, or nil
	encrypted pieces // the removed values that a scrub has met before they were freed
}

// New returns an empty Store in an empty file.
func New(file File) *Store {
	s := &Store{file: file, space: newSpace()}
	s.release = s.free
	return s
}

// Open returns an empty Store at a path. It writes over a file that is there and keeps its blocks until Trim, so
// that a node can start again on a full volume.
func Open(path string) (*Store, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	s := New(file)
	if s.size, err = file.Seek(0, io.SeekEnd); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return s, nil
}

// Close leaves the file where it is. A later Put, or a Read that needs the file, panics with a values.Failure, of which Failed is
// not told. Closing a nil Store does nothing.
func (s *Store) Close() error {
	if s == nil {
		return nil
	}
	s.failure.CompareAndSwap(nil, &values.Failure{Cause: os.ErrClosed})
	return s.file.Close()
}

// Takes implements values.Store.
func (s *Store) Takes(length int) bool {
	return length > values.LargeBytes || s.Everything && length > 0
}

// Err implements values.Store.
func (s *Store) Err() error {
	if failure := s.failure.Load(); failure != nil {
		return failure
	}
	return nil
}

// fail records the first failure, and returns it.
func (s *Store) fail(err error) *values.Failure {
	failure := &values.Failure{Cause: err}
	if s.failure.CompareAndSwap(nil, failure) && s.Failed != nil {
		s.Failed(failure)
	}
	return s.failure.Load()
}

// Put implements values.Store.
func (s *Store) Put(value []byte) *values.Ref {
	place, err := s.write(value)
	for try := 0; try < triesWhenFull && platform.IsDiskFull(err); try++ {
		s.reclaim()
		place, err = s.write(value)
	}
	if err != nil {
		panic(s.fail(err))
	}
	ref := &values.Ref{Store: s, Offset: place.offset, Length: uint32(len(value)), Checksum: values.Checksum(value)}
	if planted.Bug("M69") {
		planted.Note(ref, sync.OnceFunc(func() { s.free(place) }))
		return ref
	}
	runtime.AddCleanup(ref, s.release, place)
	return ref
}

// write finds a place for a value. After an error it may be called again.
func (s *Store) write(value []byte) (place extent, err error) {
	if err := s.Err(); err != nil {
		return extent{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	place = s.space.allocate(int64(len(value)))
	if s.scrub != nil {
		s.scrub.spare(place)
	}
	// Values that follow each other in the file are collected in s.pending, and written together.
	follows := place.offset == s.pendingEnd()
	if !follows || len(s.pending) >= bufferBytes {
		err = s.flush()
	}
	switch {
	case err != nil:
	case s.Everything:
		err = s.writeAt(value, place.offset)
	case len(s.pending) == 0:
		s.pending, s.pendingAt = append(s.pending, value...), place.offset
	default:
		s.pending = append(s.pending, value...)
	}
	if err != nil {
		s.space.free(gap{extent: place})
		if s.scrub != nil { // the old bytes may still be there
			s.scrub.left.add(piece{extent: place})
		}
		return extent{}, err
	}
	s.used += place.length
	return place, nil
}

func (s *Store) pendingEnd() int64 { return s.pendingAt + int64(len(s.pending)) }

func (s *Store) flush() error {
	if len(s.pending) == 0 {
		return nil
	}
	if err := s.writeAt(s.pending, s.pendingAt); err != nil {
		return err
	}
	if file, isReal := s.file.(*os.File); isReal && len(s.pending) >= bufferBytes {
		platform.StartWriteback(file, s.pendingAt, int64(len(s.pending)))
	}
	s.pending = s.pending[:0]
	return nil
}

func (s *Store) writeAt(data []byte, offset int64) error {
	if err := planted.Error("values-write"); err != nil {
		return err
	}
	_, err := s.file.WriteAt(data, offset)
	s.size = max(s.size, offset+int64(len(data)))
	return err
}

// Read implements values.Store.
func (s *Store) Read(ref *values.Ref, buffer []byte) []byte {
	from := len(buffer)
	buffer = slices.Grow(buffer, ref.Len())[:from+ref.Len()]
	value := buffer[from:]
	if !s.readPending(value, ref.Offset) {
		if err := s.readStored(value, ref.Offset); err != nil {
			panic(s.fail(fmt.Errorf("the value at byte %d cannot be read: %w", ref.Offset, err)))
		}
	}
	if values.Checksum(value) != ref.Checksum {
		panic(s.fail(fmt.Errorf("the value at byte %d has changed since it was written", ref.Offset)))
	}
	runtime.KeepAlive(ref) // or its space could be reused during the read
	return buffer
}

func (s *Store) readPending(value []byte, offset int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isPending := offset >= s.pendingAt && offset < s.pendingEnd()
	if isPending {
		copy(value, s.pending[offset-s.pendingAt:])
	}
	return isPending
}

func (s *Store) free(place extent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= place.length
	s.giveBack(gap{extent: place})
}

// Used is the length of all values whose space has not been freed.
func (s *Store) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}
