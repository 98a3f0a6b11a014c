package units

import (
	"fmt"
	"math"
	"strconv"
)

// Bytes is a size in a file, a request or a flag: a number, or a text with a unit.
type Bytes uint64

func (b *Bytes) Type() string   { return "size" }
func (b *Bytes) String() string { return strconv.FormatUint(uint64(*b), 10) }

// Set reads a text such as 512KiB.
func (b *Bytes) Set(text string) error {
	n, err := ParseSize(text)
	*b = Bytes(n)
	return err
}

func (b *Bytes) UnmarshalYAML(decode func(any) error) error {
	return numberOrText(decode, (*uint64)(b), b.Set)
}

// Millis is a duration in a file or a request: a number of milliseconds, or a text with a unit.
type Millis int64

// Set reads a text such as 24h.
func (m *Millis) Set(text string) error {
	n, err := ParseMillis(text)
	if n > math.MaxInt64 {
		return fmt.Errorf("%q is too long", text)
	}
	*m = Millis(n)
	return err
}

func (m *Millis) UnmarshalYAML(decode func(any) error) error {
	return numberOrText(decode, (*int64)(m), m.Set)
}

// numberOrText decodes a value into number, or else passes it to set as a text. The decoder goes first, because it knows all the
// ways to write a number. If both fail, numberOrText returns the decoder's error, which names the line.
func numberOrText(decode func(any) error, number any, set func(string) error) error {
	numberErr := decode(number)
	if numberErr == nil {
		return nil
	}
	var text string
	if decode(&text) == nil && set(text) == nil {
		return nil
	}
	return numberErr
}
