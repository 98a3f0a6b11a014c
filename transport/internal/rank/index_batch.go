package rank

import (
	"encoding/binary"
	"slices"
	"strings"
)

// A batch gathers the words of the documents of a new segment. It logs them document by document, and invert turns that log into
// the postings of each word: the list of the documents that have it. It makes no allocation for each word.
type batch struct {
	words   Names
	tallies []tally  // by the number of a word
	current []uint32 // the words of the document that has not ended
	log     []byte   // for each word of each document, its number and its count, encoded by appendPosting
	ends    []int    // for each document, the offset in log at which its words end

	postingBytes int
}

type tally struct {
	count uint32 // in the current document
	last  uint32 // the last document that had the word
	size  uint32 // the bytes of the word's postings
}

func (b *batch) add(word []byte) {
	n, isNew := b.words.Add(word)
	if isNew {
		b.tallies = append(b.tallies, tally{})
	}
	b.tallies[n].count++
	if b.tallies[n].count == 1 {
		b.current = append(b.current, n)
	}
}

func (b *batch) endDocument() {
	var scratch [2 * binary.MaxVarintLen32]byte
	id := uint32(len(b.ends))
	for _, n := range b.current {
		t := &b.tallies[n]
		// A posting holds the gap to the word's previous document. It is encoded here only to learn its size.
		size := len(appendPosting(scratch[:0], id-t.last, t.count))
		b.log = appendPosting(b.log, n, t.count)
		b.postingBytes += size
		*t = tally{last: id, size: t.size + uint32(size)}
	}
	b.ends = append(b.ends, len(b.log))
	b.current = b.current[:0]
}

// bytes is the memory of the batch, with what writeTo will need.
func (b *batch) bytes() int {
	const perWord = 12 + 8 + 4 // its tally, its place in the order, and the end of its postings
	return b.words.Bytes() + perWord*cap(b.tallies) + 4*cap(b.current) + cap(b.log) + 8*cap(b.ends) + b.postingBytes
}

// segmentBytes is about the size of its segment.
func (b *batch) segmentBytes() int {
	const perEntry = 6
	return b.words.text.Len() + perEntry*b.words.Len() + b.postingBytes
}

// invert returns the postings of all words in one slice, word after word. ends says where the postings of each word end.
func (b *batch) invert() (postings []byte, ends []uint32) {
	postings, ends = make([]byte, b.postingBytes), make([]uint32, len(b.tallies))
	// ends[n] begins at the start of word n's room, and moves on with each posting that is written there.
	start := uint32(0)
	for n := range b.tallies {
		ends[n] = start
		b.tallies[n].last = 0
		start += b.tallies[n].size
	}
	at := 0
	for id, end := range b.ends {
		for n, count := range postingsIn(b.log[at:end]) {
			gap := uint32(id) - b.tallies[n].last
			ends[n] = uint32(len(appendPosting(postings[:ends[n]], gap, count))) // this writes into postings, in place
			b.tallies[n].last = uint32(id)
		}
		at = end
	}
	return postings, ends
}

func (b *batch) writeTo(w *segmentWriter) {
	// A segment is sorted by family, which is a hash that all words with one stem share, and then by word.
	type place struct{ family, word uint32 }
	order := make([]place, b.words.Len())
	for n := range uint32(len(order)) {
		order[n] = place{familyOf(b.words.At(n)), n}
	}
	slices.SortFunc(order, func(x, y place) int {
		switch {
		case x.family < y.family:
			return -1
		case x.family > y.family:
			return 1
		}
		return strings.Compare(b.words.At(x.word), b.words.At(y.word))
	})
	postings, ends := b.invert()
	for _, p := range order {
		end := ends[p.word]
		w.add(entry{p.family, []byte(b.words.At(p.word)), postings[end-b.tallies[p.word].size : end]})
	}
	w.documents = len(b.ends)
}
