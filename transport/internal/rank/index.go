package rank

import (
	"encoding/binary"
	"slices"
	"sync"
)

// What an Index counts beyond the bytes of words and postings. A document's price includes its part of one tally.
const bytesPerWord, bytesPerForm, bytesPerDocument = 88, 80, 32

// An Index knows which documents have each word. It only grows. Many goroutines may search it while none adds to it.
type Index struct {
	Bytes int // of memory

	splitter splitter
	words    map[string]*postings
	forms    map[string][]string // by stem: the other words that have it, or that add a version to it
	lengths  []uint32            // of each document
	tallies  *sync.Pool
}

// postings has a varint for each occurrence of a word: how many documents lie between it and the one before.
type postings struct {
	gaps []byte
	last int
}

// A tally is what one search notes. Between searches, its notes are zero.
type tally struct {
	notes          []note   // of each document
	found, matched []uint32 // the documents that have the current term, and those that have any
}

type note struct {
	score float64
	count uint32 // of the current term
	exact Part
}

// NewIndex returns an Index without documents.
func NewIndex() *Index {
	x := &Index{words: map[string]*postings{}, forms: map[string][]string{}, tallies: &sync.Pool{New: func() any { return new(tally) }}}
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

// A Selection says which part each document of an Index takes in a search.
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

// Search does what reading the selected documents and Best would do. Its time grows with the matches, not with the index.
// order compares the ids of equal hits.
func (r *Ranking) Search(x *Index, selected *Selection, n int, order func(a, b int) int) []Hit {
	parts := selected.parts
	r.Documents, r.words = selected.documents, selected.words
	lists := make([][][]byte, len(r.documentsOf))
	for stem, number := range r.query.terms {
		for _, word := range append([]string{stem}, x.forms[stem]...) {
			if term := r.query.termOf([]byte(word)); term&^1 == number && x.words[word] != nil {
				lists[term] = append(lists[term], x.words[word].gaps)
			}
		}
	}
	t := x.tallies.Get().(*tally)
	t.notes, t.matched = slices.Grow(t.notes[:0], len(parts))[:len(parts)], t.matched[:0]
	for term, words := range lists { // in the order in which Best adds them up
		r.documentsOf[term] = t.count(words, parts)
		weight, average := r.weight(term), float64(r.words)/float64(r.Documents)
		for _, id := range t.found {
			d := &t.notes[id]
			if d.score == 0 {
				t.matched = append(t.matched, id)
			}
			d.score += score(weight, float64(d.count), float64(x.lengths[id]), average)
			if d.count = 0; !isVersioned(term) {
				d.exact = exact
			}
		}
	}
	best := leaders{n: n, order: order}
	for _, id := range t.matched {
		d := &t.notes[id]
		if hit := (Hit{int(id), d.score, uint64(parts[id]&Last | (d.exact ^ exact))}); best.mayTake(hit) {
			best.add(hit)
		}
		*d = note{}
	}
	r.Matches = len(t.matched)
	x.tallies.Put(t)
	return best.sorted()
}

// count finds the searched documents that have one of some words, and how often.
func (t *tally) count(words [][]byte, parts []Part) (documents int) {
	found, notes := t.found[:0], t.notes
	for _, gaps := range words {
		for id := uint32(0); len(gaps) > 0; {
			gap, size := binary.Uvarint(gaps)
			if id, gaps = id+uint32(gap), gaps[size:]; int(id) < len(parts) && parts[id] != 0 {
				if notes[id].count++; notes[id].count == 1 {
					found = append(found, id)
				}
			}
		}
	}
	t.found = found
	return len(found)
}
