package rank

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// cutSlack is how far a cut moves in order to fall between two words.
const cutSlack = 24

// Snippet returns the passage of at most size bytes that has the weightiest words of the query, on one line. An
// ellipsis marks each cut.
func (r *Ranking) Snippet(text []byte, size int) (snippet string, cut bool) {
	from, to := 0, len(text)
	var first, last int
	if len(text) > size {
		first, last = r.densest(text, size*2/3)
		// Two thirds of the spare room go behind the matches, because what follows a word says more than what precedes it.
		spare := size - (last - first)
		from = max(0, min(first-spare/3, len(text)-size))
		to = from + size
	}
	// Each cut moves inward to a space, but never past a match.
	if from > 0 {
		from += bytes.IndexAny(text[from:min(from+cutSlack, first)], " \n") + 1
	}
	if to < len(text) {
		nearest := max(to-cutSlack, last)
		if i := bytes.LastIndexAny(text[nearest:to], " \n"); i >= 0 {
			to = nearest + i
		}
	}
	passage := text[from:to]
	if !utf8.Valid(passage) { // a cut has split a character
		passage = bytes.ToValidUTF8(passage, nil)
	}
	snippet = strings.Join(strings.Fields(string(passage)), " ")
	if from > 0 {
		snippet = "…" + snippet
	}
	if to < len(text) {
		snippet += "…"
	}
	return snippet, to-from < len(text)
}

// densest finds the stretch of at most span bytes in which the query's terms weigh most. Each term counts only once there. It
// returns the offsets of the first and the last match in that stretch.
func (r *Ranking) densest(text []byte, span int) (first, last int) {
	type match struct{ at, term int }
	var window []match
	var score, best float64
	weights, counts := r.weights(), make([]int, len(r.counts))
	s := splitter{wanted: r.query.sieve, each: func(word []byte, at int) {
		term := r.query.termOf(word)
		if term < 0 {
			return
		}
		counts[term]++
		if counts[term] == 1 {
			score += weights[term]
		}
		window = append(window, match{at, term})
		for ; at-window[0].at > span; window = window[1:] { // drop the matches that lie too far back
			counts[window[0].term]--
			if counts[window[0].term] == 0 {
				score -= weights[window[0].term]
			}
		}
		if score > best*(1+1e-9) { // a rounding error must not let a later stretch beat an equal one
			best = score
			first, last = window[0].at, at
		}
	}}
	s.split(text)
	return first, last
}
