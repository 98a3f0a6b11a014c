package rank

import "encoding/binary"

// A loop that branches on each byte is mispredicted twice in each word, which would take most of a search's time. So the splitter
// classifies a window of bytes at once, eight in each integer, and then finds the words in bit masks.

const windowBytes = 64

const (
	eachByte = 0x0101010101010101
	highBits = 0x80 * eachByte
)

// between sets the high bit of each byte that is in a range. No byte of v may have its high bit set.
// The first sum reaches that bit if a byte is at least low, and the second if it is above high.
func between(v, low, high uint64) uint64 {
	return (v + (0x80-low)*eachByte) &^ (v + (0x7f-high)*eachByte)
}

// gather packs the high bits of eight bytes into one byte.
func gather(v uint64) uint64 { return (v & highBits) * 0x0002040810204081 >> 56 }

// A window is a piece of a text. It has one byte more than windowBytes, so that the first two bytes of any word that starts in it
// can be read.
type window [windowBytes + 1]byte

// windowAt returns the first window of a text, and how many of its bytes are to be classified. It pads a short text with zeros.
func (s *splitter) windowAt(text []byte) (w *window, size int) {
	if len(text) > windowBytes {
		return (*window)(text), windowBytes
	}
	s.padded = window{}
	return &s.padded, copy(s.padded[:], text)
}

// classify returns two masks with one bit for each byte. inWord has the bytes that belong to a word. special has those among them
// that are neither a small letter nor a digit.
func (w *window) classify(size int) (inWord, special uint64) {
	// The groups of eight bytes are taken from last to first, so that the first byte ends up in the lowest bit.
	for i := (size - 1) &^ 7; i >= 0; i -= 8 {
		v := binary.LittleEndian.Uint64(w[i&56:]) // i&56 equals i, but lets the compiler drop the bounds check
		ascii := v &^ highBits
		// Only the high bit of each byte counts from here on. In v itself, it marks the bytes outside ASCII.
		others := v | between(ascii, 'A', 'Z') | between(ascii, '_', '_')
		inWord = inWord<<8 | gather(others|between(ascii, 'a', 'z')|between(ascii, '0', '9'))
		special = special<<8 | gather(others)
	}
	return inWord, special
}
