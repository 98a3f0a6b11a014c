package rank

import (
	"bytes"
	"slices"
	"strings"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"
)

// functionWords are left out of a query that has other words. They can be rare in terse findings, so BM25 would overrate them.
const functionWords = " a about an and any are as at be been by can could did do does for from had has have how i if in is it its me my of on or our " +
	"s should so that the their there these they this those to was we were what when where which who why will with would you your "

const (
	longestStemmed = 40 // bytes; a longer word is not English
	longestVersion = 4  // digits; a longer number is an id, not a version
	recentBits     = 12 // at its full size, the cache query.recent has 1<<recentBits entries
	// That cache starts with this size. A search of an index meets few words, and would spend much of its time allocating the full
	// size.
	firstRecent = 256
)

// A query holds the distinct stems of the words that are searched for. Each stem has two terms. The even one stands for the
// words with that stem, and the odd one after it for those that add a version, as sqlite3 does to sqlite.
type query struct {
	text   string
	terms  map[string]int      // by stem, its even term
	starts map[uint16][]string // the prefixes that a word with one of the stems must have, by their sieveHash
	sieve  *sieve
	recent []recentWord
	misses int // how often a word was not in recent
}

// A recentWord caches the term of a word, so that its next occurrence needs no stemming. A map would be slower, and would grow.
type recentWord struct {
	word []byte
	term int
}

func parse(text string) *query {
	q := &query{text: text, terms: map[string]int{}, starts: map[uint16][]string{}, sieve: newSieve(), recent: make([]recentWord, firstRecent)}
	var words []string
	s := splitter{isQuery: true, each: func(word []byte, _ int) { words = append(words, string(word)) }}
	s.split([]byte(text))
	isFunctionWord := func(word string) bool { return strings.Contains(functionWords, " "+word+" ") }
	if subject := slices.DeleteFunc(slices.Clone(words), isFunctionWord); len(subject) > 0 {
		words = subject
	}
	for _, word := range words {
		q.add(word)
	}
	return q
}

func (q *query) add(word string) {
	stem := stemOf(word)
	if _, known := q.terms[stem]; !known {
		q.terms[stem] = 2 * len(q.terms)
	}
	starts := []string{word}
	if isStemmed(word) {
		// A word may differ from its stem in the stem's last two letters. So drop those letters, but keep at least two.
		shortest := min(2, len(stem))
		starts = append(starts, stem[:max(shortest, len(stem)-2)])
		if stem[1:] == "ie" { // "dying" has the stem "die"
			starts = append(starts, stem[:1]+"y")
		}
	}
	for _, start := range starts {
		if at := sieveHash([]byte(start)); !slices.Contains(q.starts[at], start) {
			q.sieve.add([]byte(start))
			q.starts[at] = append(q.starts[at], start)
		}
	}
}

func isStemmed(word string) bool {
	return len(word) <= longestStemmed && !strings.ContainsFunc(word, func(r rune) bool { return r < 'a' || r > 'z' })
}

func stemOf(word string) string {
	if !isStemmed(word) {
		return word
	}
	env := snowballstem.NewEnv(word)
	english.Stem(env)
	return env.Current()
}

// nameBeforeVersion is "oauth" for oauth2 and oauth2client, "log4j" for log4j2, and "" for a word without a version, such as a hash.
func nameBeforeVersion(word []byte) string {
	const digits = "0123456789"
	end := bytes.LastIndexAny(word, digits) + 1
	name := bytes.TrimRight(word[:end], digits)
	if len(name) < 2 || end-len(name) > longestVersion {
		return ""
	}
	if first := bytes.IndexAny(name, digits); first >= 0 {
		hasOneShortNumber := bytes.LastIndexAny(name, digits)-first < 2 // as k8s and i18n have
		isHexadecimal := len(bytes.TrimLeft(word, digits+"abcdef")) == 0
		if first == 0 || !hasOneShortNumber || isHexadecimal {
			return ""
		}
	}
	return string(name)
}

func isVersioned(term int) bool { return term%2 == 1 }

// termOf is the number of a word's term, or -1.
func (q *query) termOf(word []byte) int {
	n := len(word)
	// Find the word's place in the cache by a cheap hash of its length and a few of its bytes. The multiplication (Fibonacci
	// hashing) spreads them over the top bits.
	mixed := uint64(sieveHash(word)) | uint64(word[n-1])<<16 | uint64(word[n/2])<<24 | uint64(word[n*3/4])<<32 | uint64(n)<<40
	recent := &q.recent[mixed*0x9e3779b97f4a7c15>>(64-recentBits)&uint64(len(q.recent)-1)]
	if bytes.Equal(recent.word, word) {
		return recent.term
	}
	q.misses++
	if q.misses == firstRecent { // this search meets many words, so the cache gets its full size
		q.recent = make([]recentWord, 1<<recentBits)
	}
	term := -1
	beginsWord := func(start string) bool { return string(word[:min(len(start), len(word))]) == start }
	if slices.ContainsFunc(q.starts[sieveHash(word)], beginsWord) {
		if number, found := q.terms[stemOf(string(word))]; found {
			term = number
		} else if number, found := q.terms[stemOf(nameBeforeVersion(word))]; found {
			term = number + 1
		}
	}
	if n <= longestStemmed {
		recent.word, recent.term = append(recent.word[:0], word...), term
	}
	return term
}
