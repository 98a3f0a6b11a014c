package blob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

const (
	patience = 20 * time.Second // for one call, such as a listing or a block of data
	maxStuck = 256              // the most calls that may hang; each that hangs in the kernel, as on a lost mount, keeps a thread
)

var (
	// ErrMissing means that the store works, and has no such object.
	ErrMissing = errors.New("the object does not exist")
	// ErrFull means that the store has no room.
	ErrFull = errors.New("there is no room")

	// ErrSilent means that the store hangs.
	ErrSilent = errors.New("it does not answer")
)

// Object is an entry of a listing. It may be a directory.
type Object struct {
	Name string // without its directory
	Size int64
}

type backend interface {
	put(ctx context.Context, name string, size int64, data io.Reader) error // durably, and whole or not at all
	get(ctx context.Context, name string, offset int64) (io.ReadCloser, error)
	list(ctx context.Context, dir string) ([]Object, error)
	remove(ctx context.Context, name string) error
}

// Store is a directory or a bucket. The names of its objects are paths with slashes.
type Store struct {
	Location string
	backend  backend
	stuck    atomic.Int64
}

// Open takes a directory or s3://BUCKET/PREFIX. It touches neither.
func Open(location string) (*Store, error) {
	if rest, isBucket := strings.CutPrefix(location, "s3://"); isBucket {
		b, err := openBucket(rest)
		return &Store{Location: location, backend: b}, err
	}
	if strings.Contains(location, "://") || strings.HasPrefix(strings.ToLower(location), "s3:") {
		return nil, errors.New("it is neither a directory nor of the form s3://BUCKET/PREFIX")
	}
	root, err := filepath.Abs(location)
	return &Store{Location: root, backend: &directory{root: root}}, err
}

// IsDirectory tells whether the store may share a disk with other data of this machine.
func (s *Store) IsDirectory() bool {
	_, is := s.backend.(*directory)
	return is
}

// Identity says as whom the node signs in to a bucket, and why. It is "" before the first request, and for a directory.
func (s *Store) Identity() (text string) {
	if b, is := s.backend.(*bucket); is {
		text, _ = b.identity.text.Load().(string)
	}
	return text
}

// Expires tells whether a bucket has announced that a lifecycle rule will delete the object that was written last.
func (s *Store) Expires() bool {
	b, is := s.backend.(*bucket)
	return is && b.expires.Load()
}

// callInTime runs one call of the backend. It stops waiting if that takes too long, or if ctx ends, and counts the call as stuck
// until it returns.
func callInTime[T any](ctx context.Context, s *Store, call func(context.Context) (T, error)) (none T, _ error) {
	if s.stuck.Load() >= maxStuck {
		return none, ErrSilent
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience, ErrSilent)
	defer cancel()
	if ctx.Err() != nil {
		return none, context.Cause(ctx)
	}
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = call(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		s.stuck.Add(1)
		go func() { <-done; s.stuck.Add(-1) }() //nolint:errcheck // nobody waits for its outcome any more
		return none, context.Cause(ctx)
	}
}

func (s *Store) do(ctx context.Context, call func(context.Context) error) error {
	_, err := callInTime(ctx, s, func(ctx context.Context) (struct{}, error) { return struct{}{}, call(ctx) })
	return err
}

// Put stores a small object.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.do(ctx, func(ctx context.Context) error {
		return s.backend.put(ctx, name, int64(len(data)), bytes.NewReader(data))
	})
}

// Get returns a small object.
func (s *Store) Get(ctx context.Context, name string) ([]byte, error) {
	return callInTime(ctx, s, func(ctx context.Context) ([]byte, error) {
		r, err := s.backend.get(ctx, name, 0)
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(r)
		return data, errors.Join(err, r.Close())
	})
}

// List returns what is directly in a directory. One that does not exist is empty.
func (s *Store) List(ctx context.Context, dir string) ([]Object, error) {
	return callInTime(ctx, s, func(ctx context.Context) ([]Object, error) { return s.backend.list(ctx, dir) })
}

// SyncRemovals keeps a power failure from bringing back what was removed from a directory. A bucket needs no such call.
func (s *Store) SyncRemovals(ctx context.Context, dir string) error {
	d, isDirectory := s.backend.(*directory)
	if !isDirectory {
		return nil
	}
	return s.do(ctx, func(context.Context) error { return d.syncRemovals(dir) })
}

// Remove deletes an object, if it exists.
func (s *Store) Remove(ctx context.Context, name string) error {
	return s.do(ctx, func(ctx context.Context) error { return s.backend.remove(ctx, name) })
}

// CheckRoom returns ErrFull if a directory has less than size bytes free. It returns nil for a bucket, which does not tell its
// room.
func (s *Store) CheckRoom(ctx context.Context, size uint64) error {
	d, is := s.backend.(*directory)
	if !is {
		return nil
	}
	return s.do(ctx, func(context.Context) error { return d.checkRoom(size) })
}

// Writer streams an object into the store, so that a slow sender takes no memory.
type Writer struct {
	store *Store
	pipe  *io.PipeWriter
	done  chan struct{}
	err   error

	progress progress
}

// Create begins an object of exactly this size, which PartSize should have chosen. End ctx to give it up.
func (s *Store) Create(ctx context.Context, name string, size int64) *Writer {
	r, pipe := io.Pipe()
	w := &Writer{store: s, pipe: pipe, done: make(chan struct{}), progress: make(progress, 1)}
	go func() {
		defer close(w.done)
		defer context.AfterFunc(ctx, func() { pipe.CloseWithError(context.Cause(ctx)) })()
		w.err = s.backend.put(context.WithValue(ctx, progressKey{}, w.progress), name, size, io.LimitReader(r, size))
		r.CloseWithError(w.err)
	}()
	return w
}

// Write adds data to the object. After an error, the store may still be reading data, so the caller must not change it.
func (w *Writer) Write(ctx context.Context, data []byte) error {
	return w.store.do(ctx, func(context.Context) error {
		_, err := w.pipe.Write(data)
		return err
	})
}

// Wait returns nil once the object is durable.
func (w *Writer) Wait(ctx context.Context) error {
	if _, isBucket := w.store.backend.(*bucket); isBucket {
		return w.waitWhileSending(ctx)
	}
	return w.store.do(ctx, func(context.Context) error { <-w.done; return w.err })
}

// Reader streams an object out of the store.
type Reader struct {
	store *Store
	body  io.Reader
}

// Read opens an object at an offset. End ctx to close it.
func (s *Store) Read(ctx context.Context, name string, offset int64) (*Reader, error) {
	return callInTime(ctx, s, func(context.Context) (*Reader, error) {
		body, err := s.backend.get(ctx, name, offset)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = body.Close() })
		return &Reader{s, body}, nil
	})
}

// ErrShort means that an object has fewer bytes than its reader expected. A broken connection is another error.
var ErrShort = errors.New("the object is too short")

// Fill reads exactly len(into) bytes. After an error, the store may still write to into, so the caller must not reuse it.
func (r *Reader) Fill(ctx context.Context, into []byte) error {
	return r.store.do(ctx, func(context.Context) error {
		for rest := into; len(rest) > 0; {
			n, err := r.body.Read(rest)
			rest = rest[n:]
			switch {
			case len(rest) == 0 || err == nil:
			case errors.Is(err, io.EOF):
				return ErrShort
			default:
				return fmt.Errorf("a read broke off: %w", err)
			}
		}
		return nil
	})
}
