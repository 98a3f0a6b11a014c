package toolset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	longestChar = 4       // the most bytes that a character takes, in UTF-8 and UTF-16
	sniffBytes  = 1 << 10 // how many bytes at the start of a file we look at to tell whether it is text
)

// textEncoding reads a file from any offset, and counts the file's own bytes, so that a model can continue there.
type textEncoding struct {
	name      string
	markBytes int64            // of the byte order mark
	order     binary.ByteOrder // of UTF-16; nil for UTF-8
}

// encodingOf tells the encoding from the start of a file, or says what the file is instead.
func encodingOf(head []byte) (e textEncoding, problem string) {
	begins := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	e.name = "UTF-8"
	switch {
	case begins("%PDF-"): // its start can look like text
		return e, "a PDF"
	case begins("\xff\xfe\x00\x00"), begins("\x00\x00\xfe\xff"):
		return e, "in UTF-32"
	case begins("\xff\xfe"):
		e = textEncoding{"UTF-16", 2, binary.LittleEndian}
	case begins("\xfe\xff"):
		e = textEncoding{"UTF-16", 2, binary.BigEndian}
	case begins("\uFEFF"):
		e.markBytes = 3
	}
	// Text has no control character below the bell. Logs do have later ones, such as bells and escapes.
	if text, _, _ := e.decode(head, len(head)); strings.ContainsFunc(text, func(r rune) bool { return r < '\a' }) {
		return e, "binary, or in UTF-16 without a byte order mark"
	}
	return e, ""
}

// char decodes the first character of data, which is not empty.
func (e textEncoding) char(data []byte) (r rune, size int) {
	switch {
	case e.order == nil:
		return utf8.DecodeRune(data)
	case len(data) == 1:
		return utf8.RuneError, 1
	}
	r = rune(e.order.Uint16(data))
	if len(data) >= 4 {
		if pair := utf16.DecodeRune(r, rune(e.order.Uint16(data[2:]))); pair != utf8.RuneError {
			return pair, 4
		}
	}
	return r, 2
}

// charStart returns the offset of the character that contains data[at].
func (e textEncoding) charStart(data []byte, at int) (start int) {
	for start < len(data) {
		_, size := e.char(data[start:])
		if start+size > at {
			break
		}
		start += size
	}
	return start
}

// decode returns the whole characters within limit bytes, but at least one, so that the next read always starts further on.
// used is the number of bytes that they take, and name is the encoding to tell the model.
func (e textEncoding) decode(data []byte, limit int) (text string, used int, name string) {
	var out strings.Builder
	for name = e.name; used < len(data); {
		r, size := e.char(data[used:])
		if used > 0 && used+size > limit {
			break
		}
		if e.order == nil && r == utf8.RuneError && size == 1 {
			// Nothing says which older encoding the file has, and a guess would show other letters.
			name = `UTF-8, with \xNN for each byte that is not UTF-8`
			fmt.Fprintf(&out, `\x%02x`, data[used])
		} else {
			out.WriteRune(r)
		}
		used += size
	}
	return strings.ReplaceAll(out.String(), "\r\n", "\n"), used, name
}
