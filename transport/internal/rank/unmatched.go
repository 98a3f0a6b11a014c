package rank

import (
	"slices"
	"strings"
	"unicode"
)

// termsIn lists the terms of the query that a text has.
func (r *Ranking) termsIn(text []byte) (terms []int) {
	s := splitter{wanted: r.query.sieve, each: func(word []byte, _ int) {
		if term := r.query.termOf(word); term >= 0 && !slices.Contains(terms, term) {
			terms = append(terms, term)
		}
	}}
	s.split(text)
	return terms
}

// Finds tells whether a text has one of the words. It does not count as a document.
func (r *Ranking) Finds(text []byte) bool { return len(r.termsIn(text)) > 0 }

// Unmatched lists the words of the query, as they were typed, of which no document has any part.
func (r *Ranking) Unmatched() (words []string) {
	occurs := func(term int) bool { return r.documentsOf[term]+r.documentsOf[term^1] > 0 }
	for word := range strings.FieldsSeq(r.query.text) {
		word = strings.TrimFunc(word, unicode.IsPunct)
		if terms := r.termsIn([]byte(word)); len(terms) > 0 && !slices.ContainsFunc(terms, occurs) && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return words
}
