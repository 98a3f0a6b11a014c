package rank

import (
	"math/bits"
	"unicode/utf8"
)

// smallBit makes a capital of ASCII small. Digits have it already.
const smallBit = 'a' - 'A'

// The classes of bytes. Zero separates words.
const (
	lower = 1 << iota // or a digit
	upper
	underscore
	wide // a part of a character beyond ASCII
)

// constant: the class of each byte.
var classes = func() (all [256]uint8) {
	for c := range all {
		switch {
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9':
			all[c] = lower
		case 'A' <= c && c <= 'Z':
			all[c] = upper
		case c == '_':
			all[c] = underscore
		case c >= utf8.RuneSelf:
			all[c] = wide
		}
	}
	return all
}()

// A splitter finds the words of texts, in lower case and without accents. An identifier gives its parts, and then all
// of them as one word. Scripts without spaces give each character, and each pair.
type splitter struct {
	wanted  *sieve                    // nil: all words
	each    func(word []byte, at int) // at is where the word begins in the text; it must not keep the word
	isQuery bool                      // a single character counts only if it has no neighbour
	length  int                       // words so far, where an identifier counts as its parts

	letters []rune
	folded  []byte
	normal  []byte
	known   map[rune]string // see appendFolded
}

// A sieve rules most words out without a lookup.
type sieve [1 << 16]bool

// mesh is the place of a word in a sieve. Stemming changes the end of a word, and only that of one in ASCII.
func mesh(word []byte) uint16 {
	switch n := len(word); {
	case n == 1:
		return uint16(word[0])
	case word[0] < utf8.RuneSelf:
		return uint16(word[0])<<8 | uint16(word[1])
	default:
		return (uint16(word[1])+uint16(word[n-2])*7+uint16(n))<<8 | uint16(word[n-1])
	}
}

func (s *splitter) emit(word []byte, at int) {
	if s.wanted == nil || s.wanted[mesh(word)] {
		s.each(word, at)
	}
}

func (s *splitter) split(text []byte) {
	for at := 0; at < len(text); {
		inWord, special := classify(text[at:])
		next := at + windowBytes
		if next < len(text) { // a word at the end may go on, so it begins the next window
			cut := bits.LeadingZeros64(^inWord)
			inWord, next = inWord&(1<<(windowBytes-cut)-1), next-cut
		}
		if next == at {
			next = s.splitRun(text, at)
		}
		for inWord != 0 {
			carried := inWord + inWord&-inWord // the first word's bits become one bit behind it
			start, end := at+bits.TrailingZeros64(inWord), at+bits.TrailingZeros64(carried)
			if special&inWord&^carried != 0 {
				s.splitRun(text, start)
			} else if s.length++; s.wanted == nil || s.wanted[mesh(text[start:end])] {
				s.each(text[start:end], start)
			}
			inWord &= carried
		}
		at = next
	}
}

// splitRun gives the words from one place up to the next separator of ASCII, and returns the place of that.
func (s *splitter) splitRun(text []byte, start int) (end int) {
	first, rest := classes[text[start]], uint8(lower)
	for end = start + 1; end < len(text) && classes[text[end]] != 0; end++ {
		rest |= classes[text[end]]
	}
	switch run := text[start:end]; {
	case first <= upper && rest == lower:
		s.folded = append(append(s.folded[:0], run[0]|smallBit), run[1:]...)
		s.length++
		s.emit(s.folded, start)
	case (first|rest)&wide != 0:
		s.splitUnicode(run, start)
	default:
		for _, c := range run {
			s.letters = append(s.letters, rune(c))
		}
		s.endIdentifier(start)
	}
	return end
}

// endIdentifier gives the words of the letters that were gathered.
func (s *splitter) endIdentifier(at int) {
	if len(s.letters) == 0 {
		return
	}
	s.folded = s.folded[:0]
	from, parts := 0, 0
	for i, r := range s.letters {
		if r >= utf8.RuneSelf {
			s.folded = s.appendFolded(s.folded, r)
		} else if r != '_' {
			s.folded = append(s.folded, byte(r)|smallBit)
		}
		if len(s.folded) > from && (i+1 == len(s.letters) || r == '_' || !isSmallASCII(s.letters[i+1]) && beginsPart(s.letters, i+1)) {
			s.emit(s.folded[from:], at)
			from, parts = len(s.folded), parts+1
		}
	}
	if s.length += parts; parts > 1 {
		s.emit(s.folded, at)
	}
	s.letters = s.letters[:0]
}

// beginsPart finds both capitals H of parseHTTPHeader, and none in URLs or E42B.
func beginsPart(letters []rune, i int) bool {
	if !isUpper(letters[i]) {
		return false
	}
	lowerAt := func(i int) bool { return i < len(letters) && isLower(letters[i]) }
	return lowerAt(i-1) || lowerAt(i+1) && (letters[i+1] != 's' || lowerAt(i+2))
}
