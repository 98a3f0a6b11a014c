package rank

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// A Decoder turns JSON documents into text. It reuses one buffer for all documents, which encoding/json cannot do.
type Decoder struct {
	buffer []byte
	joined []byte   // the buffer in which the method Value assembles its result
	inner  *Decoder // for documents inside strings
	depth  int      // how many decoders are around this one
}

// Text returns a document with its escapes decoded. If the document is a string, Text also removes its quotes. The result is valid
// until the next call.
func (d *Decoder) Text(value []byte) []byte {
	if value = bytes.TrimSpace(value); len(value) >= 2 && value[0] == '"' {
		value = value[1 : len(value)-1]
	}
	return d.unescaped(value)
}

func (d *Decoder) unescaped(value []byte) []byte {
	i := bytes.IndexByte(value, '\\')
	if i < 0 {
		return value
	}
	for d.buffer = d.buffer[:0]; i >= 0 && i+1 < len(value); i = bytes.IndexByte(value, '\\') {
		r, size := unescape(value[i:])
		if utf16.IsSurrogate(r) && bytes.HasPrefix(value[i+size:], []byte(`\u`)) {
			if low, more := unescape(value[i+size:]); utf16.IsSurrogate(low) {
				r, size = utf16.DecodeRune(r, low), size+more
			}
		}
		d.buffer = append(d.buffer, value[:i]...)
		d.buffer = utf8.AppendRune(d.buffer, r)
		value = value[i+size:]
	}
	d.buffer = append(d.buffer, value...)
	return d.buffer
}

// unescape reads the escape at the start of a text of at least two bytes.
func unescape(text []byte) (r rune, size int) {
	if text[1] == 'u' && len(text) >= 6 {
		if n, err := strconv.ParseUint(string(text[2:6]), 16, 16); err == nil {
			return rune(n), 6
		}
	}
	if i := strings.IndexByte("bfnrt", text[1]); i >= 0 {
		return rune("\b\f\n\r\t"[i]), 2
	}
	return rune(text[1]), 2
}
