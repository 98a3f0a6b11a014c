package memfile

import (
	"bytes"
	"sync"
	"syscall"

	"raftboard/node/valuefile"
)

// File is a valuefile.File. Its zero value is empty.
type File struct {
	mu    sync.Mutex
	data  []byte
	reads int
	full  bool
}

// Store returns a store in this file that takes values of any length.
func (f *File) Store() *valuefile.Store {
	store := valuefile.New(f)
	store.Everything = true
	return store
}

// NewStore is Store for a new file.
func NewStore() *valuefile.Store { return new(File).Store() }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(to []byte, offset int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads++
	return bytes.NewReader(f.data).ReadAt(to, offset)
}

// WriteAt implements io.WriterAt.
func (f *File) WriteAt(data []byte, offset int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	growth := max(0, int(offset)+len(data)-len(f.data))
	if f.full && growth > 0 {
		return 0, syscall.ENOSPC
	}
	f.data = append(f.data, make([]byte, growth)...)
	return copy(f.data[offset:], data), nil
}

// Truncate shortens the file.
func (f *File) Truncate(size int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.data = f.data[:min(int(size), len(f.data))]
	return nil
}

// Close does nothing.
func (f *File) Close() error { return nil }

// Bytes is a copy of the file.
func (f *File) Bytes() []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.Clone(f.data)
}

// Reads is how often ReadAt was called.
func (f *File) Reads() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reads
}

// FillVolume makes writes fail that would grow the file.
func (f *File) FillVolume() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.full = true
}

// FlipBits changes one bit of each byte.
func (f *File) FlipBits() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.data {
		f.data[i] ^= 1
	}
}
