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

// Finds tells whether a text has one of the query's words. It does not add the text to the ranking.
func (r *Ranking) Finds(text []byte) bool { return len(r.termsIn(text)) > 0 }

// Unmatched lists the words of the query that no document matches, as they were typed. A word with several parts, such as an
// identifier, is listed only if none of its parts matches.
func (r *Ranking) Unmatched() (words []string) {
	// term^1 is the other term of the same stem: one stands for the plain word, and one for the word with a version, such as
	// sqlite3.
	occurs := func(term int) bool { return r.documentsOf[term]+r.documentsOf[term^1] > 0 }
	for word := range strings.FieldsSeq(r.query.text) {
		word = strings.TrimFunc(word, unicode.IsPunct)
		if terms := r.termsIn([]byte(word)); len(terms) > 0 && !slices.ContainsFunc(terms, occurs) && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return words
}
