package rank

import "encoding/binary"

// A branch for each byte would be mispredicted twice a word, which took most of a search's time. So the splitter
// classifies a window of bytes at once, eight in each integer, and then finds the words in bit masks.

const windowBytes = 64

const (
	eachByte = 0x0101010101010101
	highBits = 0x80 * eachByte
)

// between sets the high bit of each byte that is in a range. No byte of v may have its high bit set.
func between(v, low, high uint64) uint64 {
	return (v + (0x80-low)*eachByte) &^ (v + (0x7f-high)*eachByte)
}

// gather packs the high bits of eight bytes into one byte.
func gather(v uint64) uint64 { return (v & highBits) * 0x0002040810204081 >> 56 }

// A window has one byte more, so that each word in it has a second byte to look at.
type window [windowBytes + 1]byte

// windowAt returns the start of a text, and how many bytes of that count.
func (s *splitter) windowAt(text []byte) (w *window, size int) {
	if len(text) > windowBytes {
		return (*window)(text), windowBytes
	}
	s.padded = window{}
	return &s.padded, copy(s.padded[:], text)
}

// classify has one bit for each byte: whether it belongs to a word, and whether it is then anything but a small
// letter or a digit.
func (w *window) classify(size int) (inWord, special uint64) {
	for i := (size - 1) &^ 7; i >= 0; i -= 8 {
		v := binary.LittleEndian.Uint64(w[i&56:])
		ascii := v &^ highBits
		others := v | between(ascii, 'A', 'Z') | between(ascii, '_', '_')
		inWord = inWord<<8 | gather(others|between(ascii, 'a', 'z')|between(ascii, '0', '9'))
		special = special<<8 | gather(others)
	}
	return inWord, special
}
