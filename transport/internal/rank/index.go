package rank

import (
	"encoding/binary"
	"math/bits"
)

// What an Index counts beyond the bytes of words and postings.
const bytesPerWord, bytesPerForm, bytesPerDocument = 88, 80, 8

// An Index knows which documents have each word. It only grows. Many goroutines may search it while none adds to it.
type Index struct {
	Bytes int // of memory

	splitter splitter
	words    map[string]*postings
	forms    map[string][]string // by stem: the other words that have it, or that add a version to it
	lengths  []uint32            // of each document
}

// postings has a varint for each occurrence of a word: how many documents lie between it and the one before.
type postings struct {
	gaps []byte
	last int
}

// A cursor has the unread postings of a word, and the id of the last document that it has read.
type cursor struct {
	gaps []byte
	id   int
}

// A search scores so many documents at a time, whose notes stay in the processor's cache.
const blockDocuments = 1024

// A block has the scores of consecutive documents. from is the id of the first.
type block struct {
	from           int
	notes          []note
	found, matched []int32 // the notes that have the current term, and those that have any
}

type note struct {
	score float64
	count uint32 // of the current term
	exact Part
}

// NewIndex returns an Index without documents.
func NewIndex() *Index {
	x := &Index{words: map[string]*postings{}, forms: map[string][]string{}}
	x.splitter.each = func(word []byte, _ int) {
		p := x.words[string(word)]
		if p == nil {
			p = x.addWord(string(word), nameBeforeVersion(word))
		}
		x.Bytes -= cap(p.gaps)
		p.gaps, p.last = binary.AppendUvarint(p.gaps, uint64(len(x.lengths)-p.last)), len(x.lengths)
		x.Bytes += cap(p.gaps)
	}
	return x
}

func (x *Index) addWord(word, name string) *postings {
	if name == "" {
		name = word
	}
	if stem := stemOf(name); stem != word {
		x.forms[stem] = append(x.forms[stem], word)
		x.Bytes += bytesPerForm
	}
	x.words[word] = new(postings)
	x.Bytes += bytesPerWord + len(word)
	return x.words[word]
}

// Read adds a text to the current document.
func (x *Index) Read(text []byte) { x.splitter.split(text) }

// End ends the current document. Its id is the number of documents before it.
func (x *Index) End() {
	x.lengths, x.splitter.length = append(x.lengths, uint32(x.splitter.length)), 0
	x.Bytes += bytesPerDocument
}

// Length is the number of words in a document.
func (x *Index) Length(id uint32) int { return int(x.lengths[id]) }

// A Part is the part that a document takes in one search. With zero, it takes none.
type Part uint8

// The bits of a Part.
const (
	exact    Part = 1 << iota // it has a word of the query without a version
	Last                      // as in Ranking.End
	Searched                  // it counts
)

// A Selection says which part each document of an Index takes in a search. Unless it is empty, it must be set for each
// document that the Index gets later.
type Selection struct {
	parts            []Part
	documents, words int // that take any
}

// Set gives a document its part.
func (s *Selection) Set(x *Index, id uint32, part Part) {
	if int(id) >= len(s.parts) {
		s.parts = append(s.parts, make([]Part, len(x.lengths)-len(s.parts))...)
	}
	more := int(part/Searched) - int(s.parts[id]/Searched)
	s.parts[id], s.documents, s.words = part, s.documents+more, s.words+more*int(x.lengths[id])
}

// Search does what reading the selected documents and Best would do. order compares the ids of equal hits.
func (r *Ranking) Search(x *Index, selected *Selection, n int, order func(a, b int) int) []Hit {
	parts := selected.parts
	r.Documents, r.words = selected.documents, selected.words
	if r.Documents == 0 {
		return nil
	}
	lists, cursors := make([][]cursor, len(r.documentsOf)), 0
	for stem, number := range r.query.terms {
		for _, word := range append([]string{stem}, x.forms[stem]...) {
			if term := r.query.termOf([]byte(word)); term&^1 == number && x.words[word] != nil {
				lists[term], cursors = append(lists[term], cursor{gaps: x.words[word].gaps}), cursors+1
			}
		}
	}
	weights, seen, average := make([]float64, len(lists)), make([]uint64, len(parts)/64+1), float64(r.words)/float64(r.Documents)
	for term, words := range lists {
		r.documentsOf[term] = countDocuments(words, parts, seen)
		weights[term] = r.weight(term)
	}
	best := leaders{n: n, order: order}
	b := block{notes: make([]note, max(blockDocuments, cursors))} // each block looks at every cursor
	for ; b.from < len(parts); b.from, b.matched = b.from+len(b.notes), b.matched[:0] {
		for term, words := range lists { // in the order in which Best adds them up
			for _, i := range b.count(words, parts) {
				d := &b.notes[i]
				if d.score == 0 {
					b.matched = append(b.matched, i)
				}
				d.score += score(weights[term], float64(d.count), float64(x.lengths[b.from+int(i)]), average)
				if d.count = 0; !isVersioned(term) {
					d.exact = exact
				}
			}
		}
		for _, i := range b.matched {
			id, d := b.from+int(i), &b.notes[i]
			if hit := (Hit{id, d.score, uint64(parts[id]&Last | (d.exact ^ exact))}); best.mayTake(hit) {
				best.add(hit)
			}
			*d = note{}
		}
		r.Matches += len(b.matched)
	}
	return best.sorted()
}

// countDocuments counts the searched documents that have one of some words. seen has a bit for each, and is zero before and after.
func countDocuments(words []cursor, parts []Part, seen []uint64) (n int) {
	for _, word := range words {
		for id, gaps := uint64(0), word.gaps; len(gaps) > 0; {
			gap, size := binary.Uvarint(gaps)
			id, gaps = id+gap, gaps[size:]
			seen[id/64] |= uint64(parts[id]/Searched) << (id % 64)
		}
	}
	for _, some := range seen {
		n += bits.OnesCount64(some)
	}
	clear(seen)
	return n
}

// count notes how often the searched documents of the block have one of some words, and moves the cursors past the block.
func (b *block) count(words []cursor, parts []Part) (found []int32) {
	found = b.found[:0]
	for w, at := range words {
		for len(at.gaps) > 0 {
			gap, size := binary.Uvarint(at.gaps)
			i := at.id + int(gap) - b.from
			if i >= len(b.notes) {
				break
			}
			if at = (cursor{at.gaps[size:], b.from + i}); parts[at.id] != 0 {
				if b.notes[i].count++; b.notes[i].count == 1 {
					found = append(found, int32(i))
				}
			}
		}
		words[w] = at
	}
	b.found = found
	return found
}
