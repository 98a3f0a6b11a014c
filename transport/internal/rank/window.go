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

// classify has one bit for each of the first bytes of a text: whether it belongs to a word, and whether it is
// then anything but a small letter or a digit.
func classify(text []byte) (inWord, special uint64) {
	window := new([windowBytes]byte)
	if len(text) >= windowBytes {
		window = (*[windowBytes]byte)(text)
	} else {
		copy(window[:], text)
	}
	for i := uint(0); i < windowBytes && i < uint(len(text)); i += 8 {
		v := binary.LittleEndian.Uint64(window[i:])
		ascii := v &^ highBits
		others := v | between(ascii, 'A', 'Z') | between(ascii, '_', '_')
		inWord |= gather(others|between(ascii, 'a', 'z')|between(ascii, '0', '9')) << i
		special |= gather(others) << i
	}
	return inWord, special
}
