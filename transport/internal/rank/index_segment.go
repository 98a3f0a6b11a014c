package rank

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"sort"
)

const (
	pageBytes       = 4 << 10  // a page is longer only if it has a single word
	memoryPageBytes = 256      // a page in memory is small, because its only cost is the entries that a search must step over
	chunkBytes      = 64 << 10 // so many bytes of pages are written, or read in order, with one call

	bytesPerSegment, bytesPerPage = 320, 12 // of memory
)

// A File holds one segment of an Index. Closing it frees its space.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// A segment has the words of consecutive documents, which it numbers from 0. It never changes.
// Its bytes are entries, ordered by family and word.
type segment struct {
	documents int
	size      int
	pages     []page
	file      File
	data      []byte // in place of a file
}

// A page is a run of whole entries. Its checksum stays in memory, so damage to the file is always noticed.
type page struct{ lastFamily, end, checksum uint32 }

// An entry is stored as four bytes of family, and then the word and the postings, each behind its length.
type entry struct {
	family   uint32
	word     []byte
	postings []byte
}

// familyOf is a hash that all words with one stem share, even if they add a version to it, as sqlite3 does. A segment is sorted
// by it, so a search finds those words in one place. Other words may have the same hash.
func familyOf(word string) uint32 {
	if name := nameBeforeVersion([]byte(word)); name != "" {
		word = name
	}
	return hashOf(stemOf(word))
}

// hashOf is FNV-1a.
func hashOf(stem string) uint32 {
	hash := uint32(2166136261)
	for i := range len(stem) {
		hash = (hash ^ uint32(stem[i])) * 16777619
	}
	return hash
}

// A posting says how often one document has a word. It begins with a varint that has the gap to the previous document in its
// high bits, and the count in its low bits. If those are zero, a second varint has the count.
const countBits, countMask = 2, 1<<2 - 1

// appendPosting says that a document has a word so many times. gap is its id minus that of the posting before it.
func appendPosting(to []byte, gap, count uint32) []byte {
	if count <= countMask {
		return binary.AppendUvarint(to, uint64(gap<<countBits|count))
	}
	return binary.AppendUvarint(binary.AppendUvarint(to, uint64(gap<<countBits)), uint64(count))
}

// postingsIn yields the gap and the count of each posting. It is an iterator because the compiler inlines that, and would not
// inline a function that decodes one posting.
func postingsIn(postings []byte) iter.Seq2[uint32, uint32] {
	return func(yield func(gap, count uint32) bool) {
		for at := 0; at < len(postings); {
			var head uint32
			head, at = varintAt(postings, at)
			count := head & countMask
			if count == 0 {
				count, at = varintAt(postings, at)
			}
			if !yield(head>>countBits, count) {
				return
			}
		}
	}
}

func varintAt(data []byte, at int) (n uint32, next int) {
	for shift := 0; ; shift += 7 {
		b := data[at]
		at++
		n |= uint32(b&0x7f) << (shift & 31)
		if b < 0x80 {
			return n, at
		}
	}
}

func (s *segment) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing in it is needed any more
	}
}

func (s *segment) startOf(page int) int {
	if page == 0 {
		return 0
	}
	return int(s.pages[page-1].end)
}

// A segmentWriter takes entries in their order.
type segmentWriter struct {
	*segment
	lastFamily uint32
	written    int // to the file; data has the rest
	err        error
}

func (w *segmentWriter) add(e entry) {
	most := pageBytes
	if w.file == nil {
		most = memoryPageBytes
	}
	openPageBytes := w.size - w.startOf(len(w.pages))
	if openPageBytes+len(e.word)+len(e.postings) > most {
		w.endPage()
		if len(w.data) >= chunkBytes {
			w.write()
		}
	}
	w.data = binary.LittleEndian.AppendUint32(w.data, e.family)
	w.data = append(binary.AppendUvarint(w.data, uint64(len(e.word))), e.word...)
	w.data = append(binary.AppendUvarint(w.data, uint64(len(e.postings))), e.postings...)
	w.size = w.written + len(w.data)
	w.lastFamily = e.family
}

func (w *segmentWriter) endPage() {
	if content := w.data[w.startOf(len(w.pages))-w.written:]; len(content) > 0 {
		w.pages = append(w.pages, page{w.lastFamily, uint32(w.size), crc32.ChecksumIEEE(content)})
	}
}

func (w *segmentWriter) write() {
	if w.file == nil {
		return
	}
	if w.err == nil {
		_, w.err = w.file.WriteAt(w.data, int64(w.written))
	}
	w.written, w.data = w.size, w.data[:0]
}

// finish writes the rest of the segment, and returns it. After an error it closes the file instead.
func (w *segmentWriter) finish() (*segment, error) {
	w.endPage()
	w.write()
	if w.err != nil {
		w.close()
		return nil, w.err
	}
	w.data = append([]byte(nil), w.data...) // without the spare capacity
	return w.segment, nil
}

// A segmentReader goes through the entries of some pages.
type segmentReader struct {
	entry // valid until the next call of next
	err   error

	of       *segment
	from, to int // the pages that are left
	unread   []byte
	buffer   []byte
}

// seek limits the reader to the pages of s that can have words of this family.
func (r *segmentReader) seek(s *segment, family uint32) {
	r.of, r.unread = s, nil
	r.from = sort.Search(len(s.pages), func(i int) bool { return s.pages[i].lastFamily >= family })
	r.to = r.from
	for r.to < len(s.pages) && s.pages[r.to].lastFamily == family {
		r.to++
	}
	r.to = min(r.to+1, len(s.pages)) // the next page ends in a later family, but may begin with this one
}

// next returns false at the end, and after an error.
func (r *segmentReader) next() bool {
	if len(r.unread) == 0 {
		if r.from == r.to || r.err != nil {
			return false
		}
		r.unread, r.err = r.readPages()
		if r.err != nil {
			return false
		}
	}
	data := r.unread
	r.family = binary.LittleEndian.Uint32(data)
	length, at := varintAt(data, 4) // behind the four bytes of the family
	r.word = data[at : at+int(length)]
	length, at = varintAt(data, at+int(length))
	r.postings, r.unread = data[at:at+int(length)], data[at+int(length):]
	return true
}

func (r *segmentReader) readPages() ([]byte, error) {
	s, first := r.of, r.from
	start := s.startOf(first)
	for r.from < r.to && s.startOf(r.from)-start < chunkBytes {
		r.from++
	}
	size := s.startOf(r.from) - start
	if s.file == nil {
		return s.data[start : start+size], nil
	}
	r.buffer = slices.Grow(r.buffer[:0], size)[:size]
	if n, err := s.file.ReadAt(r.buffer, int64(start)); n < size {
		return nil, err
	}
	for i := first; i < r.from; i++ {
		if crc32.ChecksumIEEE(r.buffer[s.startOf(i)-start:s.startOf(i+1)-start]) != s.pages[i].checksum {
			return nil, errors.New("a file of the index has changed since it was written")
		}
	}
	return r.buffer, nil
}
