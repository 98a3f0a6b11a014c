package rank

import (
	"bytes"
	"math/bits"
	"slices"
)

// The postings of a word list the documents that have it. A search reads them twice: first for the weights of the terms, and then
// for the scores. In between it caches up to cachedBytes of what it has read from files, and reads the rest again.
const cachedBytes, bytesPerList = 1 << 20, 48

// A lookup finds the postings of a query's stems. Stem n has two terms: 2n for the words with that stem, and 2n+1 for those that
// add a version, as sqlite3 does to sqlite.
type lookup struct {
	query    *query
	families [][]uint32 // for each stem, the hashes under which a segment stores its words
	reader   segmentReader
	cached   map[stemIn][]list
	room     int // the bytes that cached may still take
}

type stemIn struct {
	segment *segment
	stem    int
}

// A list has the postings of one word.
type list struct {
	term     int
	postings []byte
}

func newLookup(q *query) *lookup {
	l := &lookup{query: q, families: make([][]uint32, len(q.terms)), cached: map[stemIn][]list{}, room: cachedBytes}
	// A stem may need two hashes. For example, sqlite3 is a stem of its own, but is stored under the hash of sqlite.
	for stem, term := range q.terms {
		l.families[term/2] = slices.Compact([]uint32{hashOf(stem), familyOf(stem)})
	}
	return l
}

// each visits the words of a segment that count for a stem.
func (l *lookup) each(s *segment, stem int, visit func(list)) {
	lists, isCached := l.cached[stemIn{s, stem}]
	if isCached {
		for _, one := range lists {
			visit(one)
		}
		return
	}
	r := &l.reader
	// caches takes room in the cache for a list of so many bytes, and tells whether there was enough.
	caches := func(bytes int) bool {
		if s.file == nil { // the segment is in memory anyway
			return false
		}
		l.room -= bytesPerList + bytes
		return l.room > 0
	}
	for _, family := range l.families[stem] {
		for r.seek(s, family); r.next() && r.family <= family; {
			if r.family != family {
				continue
			}
			if term := l.query.termOf(r.word); term>>1 == stem { // the terms of stem n are 2n and 2n+1
				visit(list{term, r.postings})
				if caches(len(r.postings)) {
					lists = append(lists, list{term, bytes.Clone(r.postings)})
				}
			}
		}
	}
	if caches(0) { // the room never grows, so this is true only if all lists have fitted
		l.cached[stemIn{s, stem}] = lists
	}
}

// Search ranks the selected documents of an Index, with the same result as reading them and calling Best. order compares the ids
// of equal hits. An error means that the Index is damaged. The Ranking is then as new, so it can read the documents instead.
func (r *Ranking) Search(x *Index, selected *Selection, n int, order func(a, b int) int) ([]Hit, error) {
	if selected.documents == 0 {
		return nil, nil
	}
	r.Documents, r.words = selected.documents, selected.words
	words := newLookup(r.query)
	best := topHits{n: n, order: order}
	most := r.countDocuments(x, words, selected.parts)
	sheet := scoreSheet{weights: r.weights(), average: float64(r.words) / float64(r.Documents), places: make([]uint16, min(len(x.lengths), segmentDocuments)),
		notes: make([]note, 0, most), found: make([]uint16, 0, most)}
	from := 0
	for _, s := range x.segments {
		sheet.parts, sheet.lengths = selected.parts[from:], x.lengths[from:]
		for stem := range words.families { // in the order in which Best adds them up
			words.each(s, stem, sheet.count)
			sheet.addScores(stem)
		}
		r.Matches += len(sheet.notes)
		sheet.moveTo(&best, from)
		from += s.documents
	}
	if err := words.reader.err; err != nil {
		r.Documents, r.Matches, r.words = 0, 0, 0
		clear(r.documentsOf)
		return nil, err
	}
	return best.sorted(), nil
}

// countDocuments counts the searched documents that have each term. It returns an upper bound for the matches of one segment.
func (r *Ranking) countDocuments(x *Index, words *lookup, parts []Part) (most int) {
	var seen [2][segmentDocuments / 64]uint64 // for both terms of a stem, a bit for each document
	for _, s := range x.segments {
		matches := 0
		for stem := range words.families {
			words.each(s, stem, func(l list) { markDocuments(seen[l.term%2][:], l.postings, parts) })
			for i := range seen {
				n := takeMarks(seen[i][:(s.documents+63)/64])
				r.documentsOf[2*stem+i] += n
				matches += n
			}
		}
		parts = parts[s.documents:]
		most = max(most, min(matches, s.documents))
	}
	return most
}

// markDocuments sets the bit in seen of each searched document in the postings.
func markDocuments(seen []uint64, postings []byte, parts []Part) {
	var id uint32
	for gap := range postingsIn(postings) {
		id += gap
		// Searched is the highest bit of a Part, so the division gives 1 for a searched document, and 0 for any other.
		seen[id/64] |= uint64(parts[id]/Searched) << (id % 64)
	}
}

// takeMarks counts the bits, and clears them.
func takeMarks(seen []uint64) (n int) {
	for _, some := range seen {
		n += bits.OnesCount64(some)
	}
	clear(seen)
	return n
}

// A scoreSheet has the matches of one segment.
type scoreSheet struct {
	weights []float64
	average float64
	parts   []Part
	lengths []uint32

	places []uint16 // for each document, its index in notes plus one; 0 if it has no note
	notes  []note
	found  []uint16 // the notes that have the current stem
}

// A note is the score of one matching document so far.
type note struct {
	score  float64
	counts [2]uint32 // of both terms of the current stem
	id     uint16
	exact  Part // the bit exact if the document has a word of the query without an added version, or else 0
}

func (s *scoreSheet) count(l list) {
	var id uint32
	for gap, count := range postingsIn(l.postings) {
		id += gap
		if s.parts[id] == 0 {
			continue
		}
		if s.places[id] == 0 {
			s.notes = append(s.notes, note{})
			s.notes[len(s.notes)-1].id = uint16(id) // set in place, because a struct literal would be copied through the stack
			s.places[id] = uint16(len(s.notes))
		}
		place := s.places[id] - 1
		d := &s.notes[place]
		if d.counts[0]|d.counts[1] == 0 {
			s.found = append(s.found, place)
		}
		d.counts[l.term&1] += count
	}
}

func (s *scoreSheet) addScores(stem int) {
	for _, place := range s.found {
		d := &s.notes[place]
		length := float64(s.lengths[d.id])
		if d.counts[0] > 0 {
			d.score += score(s.weights[2*stem], float64(d.counts[0]), length, s.average)
			d.exact = exact
		}
		if d.counts[1] > 0 {
			d.score += score(s.weights[2*stem+1], float64(d.counts[1]), length, s.average)
		}
		d.counts = [2]uint32{}
	}
	s.found = s.found[:0]
}

// moveTo offers the sheet's matches to best, and empties the sheet. from is the id of the segment's first document.
func (s *scoreSheet) moveTo(best *topHits, from int) {
	for i := range s.notes {
		d := &s.notes[i]
		// A lower tier ranks first. A document falls behind if its part has the bit Last, or if it has no exact word.
		inexact := d.exact ^ exact
		tier := uint64(s.parts[d.id]&Last | inexact)
		if hit := (Hit{ID: from + int(d.id), Score: d.score, tier: tier}); best.mayTake(hit) {
			best.add(hit)
		}
		s.places[d.id] = 0
	}
	s.notes = s.notes[:0]
}
