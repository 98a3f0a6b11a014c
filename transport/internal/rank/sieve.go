package rank

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// A sieve rules most words out without a lookup. Nil lets all through.
type sieve struct {
	words [1 << 16]bool  // by the mesh of a folded word
	texts [1 << 16]uint8 // 1 for the first two bytes of each as a text may have them
}

// sieveHash is the place of a word in a sieve. Stemming changes the end of a word, and only that of one in ASCII.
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
		if class > upper { // only splitRun can tell what such a word is
			s.texts[first] = 1
		}
	}
	for n := len(classes); n < len(s.texts); n *= 2 { // whatever the second byte
		copy(s.texts[n:], s.texts[:n])
	}
	return s
}

// add lets the words through that begin like one.
func (s *sieve) add(word []byte) {
	s.words[sieveHash(word)] = true
	for second, class := range classes {
		endsWord := len(word) == 1 && class == 0
		continuesWord := len(word) > 1 && word[1] == byte(second)
		if endsWord || continuesWord {
			s.texts[second<<8|int(word[0])], s.texts[second<<8|int(word[0]&^smallBit)] = 1, 1
		}
	}
}

// sift keeps those starts of words in a window that pass.
func (s *sieve) sift(w *window, starts uint64) (passed uint64) {
	if s == nil {
		return starts
	}
	for ; starts != 0; starts &= starts - 1 {
		i := bits.TrailingZeros64(starts) & (windowBytes - 1)
		passed |= starts & -starts * uint64(s.texts[binary.LittleEndian.Uint16(w[i:])])
	}
	return passed
}
