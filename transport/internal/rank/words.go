package rank

import (
	"math/bits"
	"unicode/utf8"
)

// smallBit turns an ASCII capital into lower case. Digits have that bit already.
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

	padded  window
	letters []rune
	folded  []byte
	normal  []byte
	known   map[rune]string // see appendFolded
}

func (s *splitter) emit(word []byte, at int) {
	if s.wanted == nil || s.wanted.words[sieveHash(word)] {
		s.each(word, at)
	}
}

// split calls each for the words of a text. It takes the text in windows (window.go), in which each bit of a mask stands for one
// byte. It looks only at the words that pass the sieve, and at those with a capital, an underscore or a byte beyond ASCII after
// their start, which may have several parts.
func (s *splitter) split(text []byte) {
	for at := 0; at < len(text); {
		w, size := s.windowAt(text[at:])
		inWord, special := w.classify(size)
		if at+size < len(text) { // a word at the end may go on, so it begins the next window
			size -= bits.LeadingZeros64(^inWord)
			inWord &= 1<<size - 1
		}
		if size == 0 {
			at = s.splitRun(text, at)
			continue
		}
		starts := inWord &^ (inWord << 1)
		s.length += bits.OnesCount64(starts)
		for look := s.wanted.sift(w, starts) | special&inWord&^starts; look != 0; {
			start := bits.Len64(starts&(look^(look-1))) - 1
			word := inWord &^ (inWord + 1<<start) // the carry runs through the word's bits
			if look &^= word; special&word == 0 {
				s.each(text[at+start:at+bits.Len64(word)], at+start)
			} else {
				s.length-- // it counts its parts
				s.splitRun(text, at+start)
			}
		}
		at += size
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
		endsPart := i+1 == len(s.letters) || r == '_'
		if !endsPart && !isSmallASCII(s.letters[i+1]) { // most letters are small, which saves the call
			endsPart = beginsPart(s.letters, i+1)
		}
		if endsPart && len(s.folded) > from {
			s.emit(s.folded[from:], at)
			from, parts = len(s.folded), parts+1
		}
	}
	if s.length += parts; parts > 1 {
		s.emit(s.folded, at)
	}
	s.letters = s.letters[:0]
}

// beginsPart tells whether a new part of an identifier begins at i. It finds both capitals H of parseHTTPHeader, and none in
// URLs or E42B.
func beginsPart(letters []rune, i int) bool {
	if !isUpper(letters[i]) {
		return false
	}
	lowerAt := func(i int) bool { return i < len(letters) && isLower(letters[i]) }
	if lowerAt(i - 1) {
		return true
	}
	return lowerAt(i+1) && (letters[i+1] != 's' || lowerAt(i+2)) // a lone s is the plural of an acronym
}
