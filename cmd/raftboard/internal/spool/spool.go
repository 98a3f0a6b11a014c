package spool

import (
	"io"
	"os"
	"slices"

	"raftboard/internal/hint"
	"raftboard/internal/platform"
)

const pageBytes = 64 << 10

// Spool is a sequence of bytes that moves to a temporary file when it has more than Memory bytes. A container may have no
// folder to write to, and a disk may fill up. The rest then stays in memory, which gives the same result.
type Spool struct {
	Memory int
	NoDisk func(cause error) // if set, it learns why the rest stays in memory

	file       *os.File
	diskFailed bool     // no further page goes to the file
	onDisk     int64    // a whole number of pages
	pages      [][]byte // what follows the file's content; all but the last are full
	size       int64

	ahead   []byte // what Record read last, from the offset aheadAt on
	aheadAt int64
}

// Dir returns the folder for large temporary files. Many systems keep /tmp in memory, but not /var/tmp. In a node's
// container, only the data directory may be on a disk and writable.
func Dir() string {
	if os.Getenv(DirVariable()) != "" {
		return os.TempDir()
	}
	return firstOnDisk(os.TempDir(), "/var/tmp", os.Getenv("RAFTBOARD_DATA_DIR"))
}

// firstOnDisk returns the first folder that takes files and keeps them on a disk, or else the first of all.
func firstOnDisk(dirs ...string) string {
	for _, dir := range dirs {
		if !platform.OnDisk(dir) {
			continue
		}
		if probe, err := os.CreateTemp(dir, "raftboard-"); err == nil {
			_, _ = probe.Close(), os.Remove(probe.Name())
			return dir
		}
	}
	return dirs[0]
}

// DirVariable names the variable with which a user chooses Dir.
func DirVariable() string { return hint.Local.Choose("TMPDIR", "TMP") }

// Size counts the bytes that were added.
func (s *Spool) Size() int64 { return s.size }

// Append adds data at the end.
func (s *Spool) Append(data []byte) {
	for len(data) > 0 {
		if s.size%pageBytes == 0 {
			s.addPage()
		}
		last := &s.pages[len(s.pages)-1]
		n := min(len(data), pageBytes-len(*last))
		*last = append(*last, data[:n]...)
		data = data[n:]
		s.size += int64(n)
	}
}

// Write is Append, and never fails.
func (s *Spool) Write(data []byte) (int, error) {
	s.Append(data)
	return len(data), nil
}

// addPage begins a new page. If the spool has outgrown Memory, it first moves the full pages to the file.
func (s *Spool) addPage() {
	var spare []byte // the memory of a moved page, which the new page reuses
	for len(s.pages) > 0 && s.size >= int64(s.Memory) && !s.diskFailed {
		if err := s.store(s.pages[0]); err != nil {
			s.diskFailed = true
			if s.NoDisk != nil {
				s.NoDisk(err)
			}
			break
		}
		spare = s.pages[0][:0]
		s.pages = slices.Delete(s.pages, 0, 1)
		s.onDisk += pageBytes
	}
	// The first page starts without capacity and grows as needed. Later pages get their full size at once.
	s.pages = append(s.pages, slices.Grow(spare, int(min(s.size, pageBytes))))
}

func (s *Spool) store(page []byte) (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(Dir(), "raftboard-"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a kill leaves nothing behind; where this fails, Close removes it
	}
	_, err = s.file.Write(page)
	return err
}

// ReadAt implements io.ReaderAt.
func (s *Spool) ReadAt(into []byte, at int64) (n int, err error) {
	if at < s.onDisk {
		if n, err = s.file.ReadAt(into[:min(int64(len(into)), s.onDisk-at)], at); err != nil {
			return n, err
		}
	}
	for n < len(into) {
		next := at + int64(n)
		if next >= s.size {
			return n, io.EOF
		}
		n += copy(into[n:], s.pages[(next-s.onDisk)/pageBytes][next%pageBytes:])
	}
	return n, nil
}

// Reader reads what the spool holds now, from its start.
func (s *Spool) Reader() *io.SectionReader { return io.NewSectionReader(s, 0, s.size) }

// Record returns the bytes between two offsets, which are valid until the next call. It reads ahead, so
// that a pass over short records takes few system calls.
func (s *Spool) Record(from, to int64) ([]byte, error) {
	const readAhead = 16 << 10
	if from < s.aheadAt || to > s.aheadAt+int64(len(s.ahead)) {
		n := int(max(to-from, min(readAhead, s.size-from)))
		s.ahead, s.aheadAt = slices.Grow(s.ahead[:0], n)[:n], from
		if _, err := s.ReadAt(s.ahead, from); err != nil {
			s.ahead = nil
			return nil, err
		}
	}
	return s.ahead[from-s.aheadAt : to-s.aheadAt], nil
}

// Close frees the memory and the file. It may be called again.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
	*s = Spool{}
}
