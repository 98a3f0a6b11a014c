// Package rank orders texts by how well they match some words, with BM25. A Ranking either reads each text once, and remembers a
// few bytes of those that match, or it searches an Index of the texts. Both give the same hits and scores.
//
// words.go splits a text into words, with window.go and sieve.go for speed and unicode.go beyond ASCII. query.go recognizes the words of a query,
// ranking.go scores, snippet.go picks a passage, unmatched.go names the words without a hit, and jsontext.go and nested.go decode values.
//
// An Index is a list of segments that never change, most of them in files (index_segment.go). A Writer gathers documents in a
// batch of bounded size, makes a segment of it, and merges small segments. Memory holds nothing for each word.
package rank
