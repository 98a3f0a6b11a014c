package jsonmatch

import (
	"encoding/binary"
	"math"
	"strings"
)

// AppendKey appends bytes that sort as Compare sorts the value. No key is the start of another.
func AppendKey(key []byte, value any) []byte {
	kind, text, parts := sortKey(value)
	key = append(key, byte(1+kind)) // above the zero that ends a list
	if kind == kindNumber {
		n := number(value)
		key = binary.BigEndian.AppendUint64(key, orderedBits(n))
		// Below exactBelow, those bits settle the order. A larger number also needs its digits, because several round to one float.
		if math.IsNaN(n) || math.Abs(n) < exactBelow {
			return key
		}
	}
	// A zero byte ends the text, so a zero byte within the text is escaped. Another zero ends the parts.
	key = append(key, strings.ReplaceAll(text, "\x00", "\x00\xff")...)
	key = append(key, 0)
	for _, part := range parts {
		key = AppendKey(key, part)
	}
	return append(key, 0)
}

// orderedBits has the order of cmp.Compare, in which NaN comes first and the two zeros are equal.
func orderedBits(n float64) uint64 {
	switch {
	case math.IsNaN(n):
		return 0
	case n < 0:
		return ^math.Float64bits(n)
	}
	return math.Float64bits(n) | 1<<63
}
