// Package rank orders texts by how well they match some words, with BM25. A Ranking either reads each text once, and remembers a
// few bytes of those that match, or it searches an Index of the texts. Both give the same hits and scores.
//
// words.go splits a text into words, with window.go and sieve.go for speed and unicode.go beyond ASCII. query.go recognizes the words of a query,
// ranking.go scores, snippet.go picks a passage, unmatched.go names the words without a hit, and jsontext.go and nested.go decode values.
package rank
