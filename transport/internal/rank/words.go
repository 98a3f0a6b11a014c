package rank

import "unicode/utf8"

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
	for i := 0; i < len(text); i++ {
		first := classes[text[i]]
		if first == 0 {
			continue
		}
		start, rest := i, uint8(lower)
		for i++; i < len(text) && classes[text[i]] != 0; i++ {
			rest |= classes[text[i]]
		}
		switch run := text[start:i]; {
		case first|rest == lower:
			if s.length++; s.wanted == nil || s.wanted[mesh(run)] { // most words end here, so this saves a call
				s.each(run, start)
			}
		case first == upper && rest == lower:
			s.folded = append(append(s.folded[:0], run[0]+'a'-'A'), run[1:]...)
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
	}
}

// endIdentifier gives the words of the letters that were gathered.
func (s *splitter) endIdentifier(at int) {
	if len(s.letters) == 0 {
		return
	}
	s.folded = s.folded[:0]
	from, parts := 0, 0
	for i, r := range s.letters {
		if r != '_' {
			s.folded = s.appendFolded(s.folded, r)
		}
		if len(s.folded) > from && (i+1 == len(s.letters) || r == '_' || beginsPart(s.letters, i+1)) {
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
