package jsonscan

import "iter"

// A Cursor is the rest of a valid text, which it reads once from the front. A copy keeps the place.
type Cursor []byte

// Peek returns the first byte of the next value.
func (c *Cursor) Peek() byte {
	for isSpace((*c)[0]) {
		*c = (*c)[1:]
	}
	return (*c)[0]
}

// Take passes over the next value, and returns that part of the text.
func (c *Cursor) Take() []byte {
	c.Peek()
	text := *c
	end := valueEnd(text)
	*c = text[end:]
	return text[:end:end]
}

// Elements enters the next value, which is an object or an array. It yields the quoted name of each member, or nil for each
// element of an array. The cursor then stands before the value, which the caller must pass over.
func (c *Cursor) Elements() iter.Seq[[]byte] {
	return func(yield func(name []byte) bool) {
		isObject := c.takeMark() == '{'
		if first := c.Peek(); first == '}' || first == ']' {
			c.takeMark()
			return
		}
		for more := true; more; more = c.takeMark() == ',' {
			var name []byte
			if isObject {
				name = c.Take()
				c.takeMark()
			}
			if !yield(name) {
				return
			}
		}
	}
}

// takeMark passes over a bracket, a comma or a colon.
func (c *Cursor) takeMark() byte {
	mark := c.Peek()
	*c = (*c)[1:]
	return mark
}

func isSpace(c byte) bool { return c <= ' ' } // outside its strings, a valid text has no other control characters

// valueEnd is the length of the value with which a text begins.
func valueEnd(text []byte) int {
	depth := 0
	for at := 0; at < len(text); at++ {
		switch text[at] {
		case '"':
			at = closingQuote(text, at)
			if depth == 0 {
				return at + 1
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return at
			}
			depth--
			if depth == 0 {
				return at + 1
			}
		case ',', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return at
			}
		}
	}
	return len(text)
}
