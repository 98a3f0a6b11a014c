package rank

import (
	"math/bits"
	"unicode/utf8"
)

// smallBit turns an ASCII capital into lower case. Digits have that bit already.
const smallBit = 'a' - 'A'

// The classes of bytes. Zero separates words.
const (
	lower = 1 << iota // a small letter or a digit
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

// A splitter finds the words of texts, in lower case and without accents. For an identifier such as parseHeader, it emits each
// part, and then all parts as one word. For a script without spaces, it emits each character and each pair of neighbours.
type splitter struct {
	wanted  *sieve                    // rules out most words that cannot match the query; nil lets all pass
	each    func(word []byte, at int) // must not keep word; at is where the word begins in the text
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

// split calls s.each for the words of a text. It takes the text in windows of up to 64 bytes (window.go). Bit i of a mask stands for
// byte i of the window: inWord marks the bytes of words, and special marks capitals, underscores and bytes beyond ASCII.
//
// split examines a word only if it passes the sieve, or has a special byte after its first. Such a word may have several parts.
func (s *splitter) split(text []byte) {
	for at := 0; at < len(text); {
		w, size := s.windowAt(text[at:])
		inWord, special := w.classify(size)
		if at+size < len(text) { // a word at the end may go on, so it begins the next window
			size -= bits.LeadingZeros64(^inWord)
			inWord &= 1<<size - 1
		}
		if size == 0 { // one word fills the whole window
			at = s.splitRun(text, at)
			continue
		}
		starts := inWord &^ (inWord << 1)
		s.length += bits.OnesCount64(starts)
		// look has at least one bit in each word that must be examined. Each pass takes the first such word, and clears its bits.
		for look := s.wanted.sift(w, starts) | special&inWord&^starts; look != 0; {
			throughLowest := look ^ (look - 1) // the lowest bit of look, and all bits below it
			start := bits.Len64(starts&throughLowest) - 1
			word := inWord &^ (inWord + 1<<start) // the addition's carry clears exactly the bits of this word
			look &^= word
			if special&word == 0 {
				s.each(text[at+start:at+bits.Len64(word)], at+start)
			} else {
				s.length-- // the word was counted above, and splitRun counts its parts instead
				s.splitRun(text, at+start)
			}
		}
		at += size
	}
}

// splitRun emits the words from start up to the next ASCII separator, and returns the offset of that separator.
func (s *splitter) splitRun(text []byte, start int) (end int) {
	first := classes[text[start]]
	rest := uint8(lower) // collects the classes of the other bytes; it stays lower if they are all small letters or digits
	for end = start + 1; end < len(text) && classes[text[end]] != 0; end++ {
		rest |= classes[text[end]]
	}
	switch run := text[start:end]; {
	case first <= upper && rest == lower: // a plain word, which may begin with a capital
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

// endIdentifier emits the words of the identifier in s.letters, and empties s.letters.
func (s *splitter) endIdentifier(at int) {
	if len(s.letters) == 0 {
		return
	}
	s.folded = s.folded[:0]
	partStart, parts := 0, 0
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
		if endsPart && len(s.folded) > partStart {
			s.emit(s.folded[partStart:], at)
			partStart = len(s.folded)
			parts++
		}
	}
	s.length += parts
	if parts > 1 {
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
