package platform

import "os"

const (
	writebackBytes = 1 << 20
	cachedBytes    = 64 << 20 // so much of a file's start stays in the page cache, since a job is about to read it
	unwrittenBytes = 8 << 20  // past that start, a write waits if more than this is still on its way to the disk
)

// SteadyWriter fills a new file, and makes the kernel write it to the disk a little at a time. The kernel would otherwise
// collect the bytes and write them all at once, and every sync on that disk would wait meanwhile. It also keeps a large file
// from pushing everything else out of the page cache.
type SteadyWriter struct {
	File             *os.File
	written, flushed int64
}

func (w *SteadyWriter) Write(data []byte) (int, error) {
	n, err := w.File.Write(data)
	w.written += int64(n)
	for err == nil && w.written-w.flushed >= writebackBytes {
		startWriteback(w.File, w.flushed, writebackBytes)
		if behind := w.flushed - unwrittenBytes; behind >= cachedBytes {
			err = Uncache(w.File, behind, writebackBytes)
		}
		w.flushed += writebackBytes
	}
	return n, err
}

// StartWriteback makes the kernel begin to write a range to the disk, and does not wait. It serves the purpose of SteadyWriter
// for a file that is not written in order.
func StartWriteback(f *os.File, offset, length int64) { startWriteback(f, offset, length) }
