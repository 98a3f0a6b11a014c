package rank

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// A sieve is a filter that quickly rules out most of the words that cannot match a query, by their first bytes. It may let
// others pass too. A nil sieve lets all pass.
type sieve struct {
	words [1 << 16]bool  // by the sieveHash of a word in lower case
	texts [1 << 16]uint8 // by the first two bytes of a word as it stands in a text; 1 if it may match
}

// sieveHash is the index of a word in sieve.words. For a word in ASCII it uses only the first two bytes, because stemming
// changes the end. Other words are not stemmed, so their end can count too.
func sieveHash(word []byte) uint16 {
	switch n := len(word); {
	case n == 1:
		return uint16(word[0])
	case word[0] < utf8.RuneSelf:
		return uint16(word[0])<<8 | uint16(word[1])
	default:
		return (uint16(word[1])+uint16(word[n-2])*7+uint16(n))<<8 | uint16(word[n-1])
	}
}

func newSieve() *sieve {
	s := new(sieve)
	for first, class := range classes {
		// classes has the class of each byte. A word that begins with an underscore or a byte beyond ASCII always passes,
		// because it must be split and normalized before it can be judged.
		if class > upper { // the class is underscore or wide
			s.texts[first] = 1
		}
	}
	// The low byte of an index into texts is the word's first byte. Repeat the entries above for every second byte.
	for n := len(classes); n < len(s.texts); n *= 2 {
		copy(s.texts[n:], s.texts[:n])
	}
	return s
}

// add lets all words pass that begin like this one, which is in lower case. In a text, their first letter may be a capital.
// Words with a later capital, such as HTTP, need no entry in s.texts, because split examines them in any case.
func (s *sieve) add(word []byte) {
	s.words[sieveHash(word)] = true
	// Find the bytes that can stand second: the word's own second byte, or any separator if it has only one.
	for second, class := range classes {
		endsWord := len(word) == 1 && class == 0 // the bytes of class 0 separate words
		continuesWord := len(word) > 1 && word[1] == byte(second)
		if endsWord || continuesWord {
			capital := word[0] &^ smallBit
			s.texts[second<<8|int(word[0])] = 1
			s.texts[second<<8|int(capital)] = 1
		}
	}
}

// sift takes a bit for each place in a window where a word starts, and returns the bits of the words that pass.
func (s *sieve) sift(w *window, starts uint64) (passed uint64) {
	if s == nil {
		return starts
	}
	for ; starts != 0; starts &= starts - 1 {
		i := bits.TrailingZeros64(starts) & (windowBytes - 1)
		lowestBit := starts & -starts
		passes := uint64(s.texts[binary.LittleEndian.Uint16(w[i:])]) // 0 or 1
		passed |= lowestBit * passes                                 // a multiplication saves a branch
	}
	return passed
}
