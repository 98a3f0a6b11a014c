package jsonscan

import (
	"bytes"
	"iter"
)

const space = " \t\r\n"

// closingQuote finds the end of the string whose opening quote is text[start]. Without one, it returns len(text).
func closingQuote(text []byte, start int) int {
	for at := start + 1; ; at++ {
		distance := bytes.IndexByte(text[at:], '"')
		if distance < 0 {
			return len(text)
		}
		at += distance
		backslashes := 0
		for text[at-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return at
		}
	}
}

// AppendCompact appends a valid text without the white space between its tokens.
func AppendCompact(out, text []byte) []byte {
	for at := 0; at < len(text); at++ {
		switch c := text[at]; c {
		case '"':
			end := closingQuote(text, at)
			out, at = append(out, text[at:end+1]...), end
		case ' ', '\t', '\r', '\n':
		default:
			out = append(out, c)
		}
	}
	return out
}

// Outline copies a valid text, and empties all its strings but the names of members.
func Outline(text []byte) (outline []byte) {
	for {
		start := bytes.IndexByte(text, '"')
		if start < 0 {
			return append(outline, text...)
		}
		end := closingQuote(text, start) + 1
		if isName := bytes.HasPrefix(bytes.TrimLeft(text[end:], space), []byte(":")); isName {
			outline = append(outline, text[:end]...)
		} else {
			outline = append(append(outline, text[:start]...), `""`...)
		}
		text = text[end:]
	}
}

// Elements yields the quoted names and the values of a valid object, or nil and the values of a valid array.
// They are parts of text.
func Elements(text []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		c := Cursor(text)
		for name := range c.Elements() {
			if !yield(name, c.Take()) {
				return
			}
		}
	}
}
