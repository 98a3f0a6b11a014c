package rank

import (
	"bytes"
	"cmp"
	"context"
	"slices"
)

const (
	// These bound the memory of a search, which scores one segment at a time, and the time and spare space of a merge.
	segmentDocuments = 32 << 10
	segmentBytes     = 64 << 20
	mergedAtOnce     = 32

	// Segments are merged once their total size is this many times that of the largest among them. So the data of a document is
	// rewritten only a few times.
	mergeGrowth = 4
)

// Removed takes the place of a new id for a document that is to be removed.
const Removed = ^uint32(0)

func totalOf(segments []*segment) (size, documents, largest int) {
	for _, s := range segments {
		size += s.size
		documents += s.documents
		largest = max(largest, s.size)
	}
	return size, documents, largest
}

func (w *Writer) fitInOne(segments []*segment) bool {
	most := segmentBytes
	if w.storage.Create == nil { // there are no files, so the segment stays in memory
		most = w.storage.BatchBytes
	}
	size, documents, _ := totalOf(segments)
	return size <= most && documents <= segmentDocuments && len(segments) <= mergedAtOnce
}

// mergeNewest merges as many of the last segments as are worth it.
func (w *Writer) mergeNewest() error {
	all := w.index.segments
	for from := max(0, len(all)-mergedAtOnce); from < len(all)-1; from++ {
		if size, _, largest := totalOf(all[from:]); size >= mergeGrowth*largest && w.fitInOne(all[from:]) {
			return w.merge(from, len(all), nil)
		}
	}
	return nil
}

// Renumber gives each document the new id in ids, or removes it if that is Removed. The new ids must keep the documents' order and
// leave no gaps. A word that only removed documents had is removed too.
func (w *Writer) Renumber(ids []uint32) error {
	if err := w.Flush(); err != nil {
		return err
	}
	x := w.index
	// Each round takes as many segments as fit into one, and leaves a single segment in their place. rest has the ids of the
	// documents from that segment on.
	for from, rest := 0, ids; from < len(x.segments); from++ {
		to := from + 1
		for to < len(x.segments) && w.fitInOne(x.segments[from:to+1]) {
			to++
		}
		_, documents, _ := totalOf(x.segments[from:to])
		if to > from+1 || slices.Contains(rest[:documents], Removed) {
			if err := w.merge(from, to, rest[:documents]); err != nil {
				return err
			}
		}
		rest = rest[documents:]
	}
	x.segments = slices.DeleteFunc(x.segments, func(s *segment) bool { return s.documents == 0 })
	x.lengths = Remaining(x.lengths, ids)
	return nil
}

// Remaining returns the elements whose ids are not Removed. It overwrites the list.
func Remaining[T any](list []T, ids []uint32) []T {
	kept := list[:0]
	for i, id := range ids {
		if id != Removed {
			kept = append(kept, list[i])
		}
	}
	return append([]T(nil), kept...)
}

// A mergeInput is a segment with the ids that its documents get in the merged one.
type mergeInput struct {
	segmentReader
	ids []uint32
}

// merge replaces some segments with one. It leaves out the documents that are Removed in ids, which may be nil.
func (w *Writer) merge(from, to int, ids []uint32) error {
	var inputs []*mergeInput
	seen, kept, size := 0, 0, 0
	for _, s := range w.index.segments[from:to] {
		in := &mergeInput{segmentReader{of: s, to: len(s.pages)}, make([]uint32, s.documents)}
		keptBefore := kept
		for i := range in.ids {
			in.ids[i] = Removed
			if ids == nil || ids[seen+i] != Removed {
				in.ids[i] = uint32(kept)
				kept++
			}
		}
		seen += s.documents
		if kept > keptBefore {
			inputs = append(inputs, in)
			size += s.size
		}
	}
	out, err := w.newSegment(size)
	if err != nil {
		return err
	}
	out.documents = kept
	w.mergeEntries(inputs, out)
	merged, err := out.finish()
	if err != nil {
		return err
	}
	for _, s := range w.index.segments[from:to] {
		s.close()
	}
	w.index.segments = slices.Replace(w.index.segments, from, to, merged)
	return nil
}

// mergeEntries writes the words of all inputs to out in order, and joins the postings (lists of documents) of equal words. It
// stores any error in out.err.
func (w *Writer) mergeEntries(inputs []*mergeInput, out *segmentWriter) {
	// advanceOrEnd moves an input to its next word. It returns true if the input has none left.
	advanceOrEnd := func(in *mergeInput) bool {
		if in.next() {
			return false
		}
		out.err = cmp.Or(out.err, in.err)
		return true
	}
	inputs = slices.DeleteFunc(inputs, advanceOrEnd)
	var e entry
	unpaced := 0 // the bytes merged since the last call of w.pace, which may stop the merge
	for len(inputs) > 0 && out.err == nil {
		first := slices.MinFunc(inputs, func(a, b *mergeInput) int { return a.compare(&b.entry) })
		e = entry{first.family, append(e.word[:0], first.word...), e.postings[:0]}
		last := uint32(0)
		for i := 0; i < len(inputs); i++ {
			if in := inputs[i]; in.compare(&e) == 0 {
				e.postings, last = in.appendPostings(e.postings, last)
				unpaced += len(in.word) + len(in.postings)
				if advanceOrEnd(in) {
					inputs = slices.Delete(inputs, i, i+1)
					i--
				}
			}
		}
		if len(e.postings) > 0 {
			out.add(e)
		}
		if unpaced >= chunkBytes {
			if !w.pace(unpaced) {
				out.err = context.Canceled
			}
			unpaced = 0
		}
	}
}

func (e *entry) compare(other *entry) int {
	if e.family != other.family {
		return cmp.Compare(e.family, other.family)
	}
	return bytes.Compare(e.word, other.word)
}

// appendPostings appends the postings of the input's current word to a list, with the documents' new ids. last is the id of the
// last document in that list.
func (in *mergeInput) appendPostings(to []byte, last uint32) (_ []byte, newLast uint32) {
	var old uint32
	for gap, count := range postingsIn(in.postings) {
		old += gap
		if id := in.ids[old]; id != Removed {
			to = appendPosting(to, id-last, count)
			last = id
		}
	}
	return to, last
}
