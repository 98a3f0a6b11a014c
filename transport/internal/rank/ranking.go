package rank

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// The usual parameters of BM25.
const (
	saturation   = 1.2  // k1
	lengthWeight = 0.75 // b
)

// versionedShare is how much a word with a version counts, such as sqlite3 in a search for sqlite. Each stem of a query has two
// terms: an even one for the words without a version, and the odd one after it for those with a version.
const versionedShare = 0.5

// blockBytes is the size of the blocks that hold the matches. One growing slice would have to be copied, with perhaps a million
// matches in it.
const blockBytes = 64 << 10

// A Ranking reads documents, and then tells the best. One goroutine may use it.
type Ranking struct {
	query    *query
	splitter splitter
	counts   []uint32 // of each term in the current document
	found    []int    // the terms that it has

	Documents, Matches int

	words       int      // of all documents
	documentsOf []int    // for each term
	blocks      [][]byte // for each match, as varints: its id, its tier, its length, and its terms with their counts
}

// A Hit is a document that has some of the words.
type Hit struct {
	ID    int // how many documents came before it
	Score float64
	tier  uint64 // a lower one comes first, whatever the score
}

// New begins a Ranking. Any text is a query, and one without words matches nothing.
func New(text string) *Ranking {
	q := parse(text)
	r := &Ranking{query: q, counts: make([]uint32, 2*len(q.terms)), documentsOf: make([]int, 2*len(q.terms))}
	r.splitter = splitter{wanted: q.sieve, each: func(word []byte, _ int) {
		if term := q.termOf(word); term >= 0 {
			r.counts[term]++
			if r.counts[term] == 1 {
				r.found = append(r.found, term)
			}
		}
	}}
	return r
}

// Read adds a text to the current document.
func (r *Ranking) Read(text []byte) { r.splitter.split(text) }

// Matched tells whether the current document has one of the words so far.
func (r *Ranking) Matched() bool { return len(r.found) > 0 }

// End ends the current document. With last, it comes after all others, whatever its score.
func (r *Ranking) End(last bool) {
	if r.Matched() {
		r.keep(last)
	}
	r.Documents++
	r.words += r.splitter.length
	r.splitter.length, r.found = 0, r.found[:0]
}

// keep stores the current document as a match.
func (r *Ranking) keep(last bool) {
	if n := len(r.blocks); n == 0 || len(r.blocks[n-1]) > blockBytes-blockBytes/16 {
		r.blocks = append(r.blocks, make([]byte, 0, blockBytes))
	}
	block := &r.blocks[len(r.blocks)-1]
	put := func(n int) { *block = binary.AppendUvarint(*block, uint64(n)) }
	// A document that has the words only with versions ranks behind those with an exact word.
	tier := 0
	hasExactWord := slices.ContainsFunc(r.found, func(term int) bool { return !isVersioned(term) })
	if !hasExactWord {
		tier++
	}
	if last {
		tier += 2
	}
	put(r.Documents)
	put(tier)
	put(r.splitter.length)
	put(len(r.found))
	slices.Sort(r.found) // equal documents must add their scores up in the same order
	for _, term := range r.found {
		put(term)
		put(int(r.counts[term]))
		r.counts[term] = 0
		r.documentsOf[term]++
	}
	r.Matches++
}

// weight is that of a term: the fewer documents have it, the more it counts.
func (r *Ranking) weight(term int) float64 {
	n, share := r.documentsOf[term], 1.0
	if isVersioned(term) { // it never outweighs the exact word
		n, share = min(n+r.documentsOf[term-1], r.Documents), versionedShare
	}
	return share * math.Log(1+(float64(r.Documents-n)+0.5)/(float64(n)+0.5))
}

func (r *Ranking) weights() []float64 {
	weights := make([]float64, len(r.documentsOf))
	for term := range weights {
		weights[term] = r.weight(term)
	}
	return weights
}

// score is what one term adds to the score of a document. The conversion to float64 keeps the compiler from fusing the
// multiplication with the addition. It might otherwise do so for only one caller, and a scan and an index would give different
// scores.
func score(weight, count, length, average float64) float64 {
	return weight * count * (saturation + 1) / (count + float64(saturation*(1-lengthWeight+lengthWeight*length/average)))
}

// topHits keeps the n best of some hits.
type topHits struct {
	n     int
	order func(a, b int) int // compares the ids of hits that are otherwise equal
	hits  []Hit
	bar   *Hit // the worst of the best n at the last sort; a worse hit need not be added
}

func (l *topHits) mayTake(hit Hit) bool {
	if l.bar == nil {
		return true
	}
	return hit.tier < l.bar.tier || hit.tier == l.bar.tier && hit.Score >= l.bar.Score
}

func (l *topHits) add(hit Hit) {
	if l.bar != nil && l.compare(hit, *l.bar) > 0 {
		return
	}
	l.hits = append(l.hits, hit)
	if len(l.hits) == 2*l.n {
		l.hits = l.sorted()
		l.bar = &l.hits[l.n-1]
	}
}

func (l *topHits) compare(a, b Hit) int {
	return cmp.Or(cmp.Compare(a.tier, b.tier), cmp.Compare(b.Score, a.Score), l.order(a.ID, b.ID))
}

func (l *topHits) sorted() []Hit {
	slices.SortFunc(l.hits, l.compare)
	return l.hits[:min(l.n, len(l.hits))]
}

// Best returns up to n hits, the best first, and equal ones in the order in which they were read. n must be positive.
func (r *Ranking) Best(n int) []Hit {
	weights := r.weights()
	average := float64(r.words) / float64(r.Documents)
	best := topHits{n: n, order: cmp.Compare[int]}
	for _, block := range r.blocks {
		next := func() uint64 {
			v, size := binary.Uvarint(block)
			block = block[size:]
			return v
		}
		for len(block) > 0 {
			// Read one match, in the order in which keep has written it.
			hit := Hit{ID: int(next()), tier: next()}
			length := float64(next())
			terms := next()
			for range terms {
				term := next()
				count := next()
				hit.Score += score(weights[term], float64(count), length, average)
			}
			if best.mayTake(hit) {
				best.add(hit)
			}
		}
	}
	return best.sorted()
}
