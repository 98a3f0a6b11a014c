package rank

import (
	"encoding/binary"
	"slices"
	"sync"
)

// What an Index counts beyond the bytes of words and postings. A document's price includes its part of one tally.
const bytesPerWord, bytesPerForm, bytesPerDocument = 88, 80, 24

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

// A tally is what one search notes of each document.
type tally struct {
	counts []uint32
	scores []float64
	found  []uint32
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

// Search does what reading some documents of an index and Best would do. parts has one element for each document, and
// is overwritten. order compares the ids of equal hits.
func (r *Ranking) Search(x *Index, parts []Part, n int, order func(a, b int) int) []Hit {
	documents, length := 0, 0
	for id, n := range x.lengths[:len(parts)] {
		if parts[id] != 0 {
			documents, length = documents+1, length+int(n)
		}
	}
	r.Documents, r.words = documents, length
	lists := make([][][]byte, len(r.documentsOf))
	for stem, number := range r.query.terms {
		for _, word := range append([]string{stem}, x.forms[stem]...) {
			if term := r.query.termOf([]byte(word)); term&^1 == number && x.words[word] != nil {
				lists[term] = append(lists[term], x.words[word].gaps)
			}
		}
	}
	t := x.tallies.Get().(*tally)
	t.counts, t.scores = slices.Grow(t.counts[:0], len(parts))[:len(parts)], slices.Grow(t.scores[:0], len(parts))[:len(parts)]
	for term, words := range lists { // in the order in which Best adds them up
		r.documentsOf[term] = t.count(words, parts)
		weight, average := r.weight(term), float64(r.words)/float64(r.Documents)
		for _, id := range t.found {
			t.scores[id] += score(weight, float64(t.counts[id]), float64(x.lengths[id]), average)
			if t.counts[id] = 0; !isVersioned(term) {
				parts[id] |= exact
			}
		}
	}
	best := leaders{n: n, order: order}
	for id, score := range t.scores {
		if score > 0 {
			r.Matches++
			if hit := (Hit{id, score, uint64(parts[id]&(Last|exact) ^ exact)}); best.mayTake(hit) {
				best.add(hit)
			}
		}
	}
	clear(t.scores)
	x.tallies.Put(t)
	return best.sorted()
}

// count finds the searched documents that have one of some words, and how often.
func (t *tally) count(words [][]byte, parts []Part) (documents int) {
	found, counts := t.found[:0], t.counts
	for _, gaps := range words {
		for id := uint32(0); len(gaps) > 0; {
			gap, size := binary.Uvarint(gaps)
			if id, gaps = id+uint32(gap), gaps[size:]; parts[id] != 0 {
				if counts[id]++; counts[id] == 1 {
					found = append(found, id)
				}
			}
		}
	}
	t.found = found
	return len(found)
}
