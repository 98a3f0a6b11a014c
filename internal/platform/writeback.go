package platform

import "os"

const writebackBytes = 1 << 20

// SteadyWriter fills a new file, and has the disk follow in small steps. The kernel would collect the bytes and
// write them all at once, and every sync on that disk would wait meanwhile.
type SteadyWriter struct {
	File             *os.File
	written, flushed int64
}

func (w *SteadyWriter) Write(data []byte) (int, error) {
	n, err := w.File.Write(data)
	for w.written += int64(n); w.written-w.flushed >= writebackBytes; w.flushed += writebackBytes {
		startWriteback(w.File, w.flushed, writebackBytes)
	}
	return n, err
}
