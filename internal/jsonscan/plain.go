package jsonscan

import (
	"encoding/binary"
	"math/bits"
)

const (
	eachByte = 0x0101010101010101
	highBits = eachByte * 0x80
)

// PlainPrefix counts the leading bytes of a string's content that are surely valid JSON. It stops at a quote, a control character,
// or a backslash that does not begin an escape of two bytes. If isASCII is false, the bytes may still be malformed as UTF-8.
//
// The state machine decides by it which values it stores, so its answers must never change.
func PlainPrefix(content []byte) (n int, isASCII bool) {
	var seen uint64
	for ; ; n += len(`\n`) {
		n, seen = nextSpecial(content, n, seen)
		isShortEscape := n+1 < len(content) && content[n] == '\\' && isEscapeLetter(content[n+1])
		if !isShortEscape {
			return n, seen&highBits == 0
		}
	}
}

// nextSpecial finds the next special byte, or the end. It combines the bytes that it reads with seen, by OR.
// Inside its caller, the loop would have no registers left for its constants.
//
//go:noinline
func nextSpecial(content []byte, at int, seen uint64) (int, uint64) {
	for ; at+8 <= len(content); at += 8 {
		word := binary.LittleEndian.Uint64(content[at : at+8])
		seen |= word
		if special := specialBytes(word); special != 0 {
			return at + bits.TrailingZeros64(special)/8, seen
		}
	}
	for ; at < len(content) && !isSpecial(content[at]); at++ {
		seen |= uint64(content[at])
	}
	return at, seen
}

func isSpecial(c byte) bool { return c < ' ' || c == '"' || c == '\\' }

// specialBytes is isSpecial for eight bytes. Its lowest set bit lies in the first such byte, and it is 0 if there is none.
func specialBytes(word uint64) uint64 {
	// A subtraction sets the high bit of the first byte that is below its operand. Flipping bit 1 turns the quote into 0x20, and
	// keeps the control characters below it, so that one subtraction finds both.
	controlOrQuote := (word ^ eachByte*0x02) - eachByte*0x21
	backslash := (word ^ eachByte*'\\') - eachByte
	return (controlOrQuote | backslash) &^ word & highBits
}

// isEscapeLetter tells whether a backslash and c make a whole escape.
func isEscapeLetter(c byte) bool {
	switch c {
	case 'n', '"', '\\', '/', 'b', 'f', 'r', 't':
		return true
	}
	return false
}
