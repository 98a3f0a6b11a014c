package fence

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"raftboard/internal/testing/planted"
)

// fenceTags are the names of the tags between which a server quotes what others wrote, on any
// interface.
func fenceTags() []string {
	return []string{"board_view", "peer_file", "peer_listing", "peer_message"}
}

// JSON renders a JSON document on one line, without white space between tokens. A character that
// steers a terminal, or hides or reorders text, becomes its JSON escape, which keeps the value the same.
// In text that looks like a quoting tag, "<" becomes "&lt;". Stored bytes are not changed.
func JSON(value []byte) string { return harmless(value, document) }

// Line escapes the same characters and tags as JSON, in plain text. It escapes line breaks too.
func Line(s string) string { return harmless([]byte(s), oneLine) }

// Lines is like Line, but keeps line breaks.
func Lines(s string) string { return harmless([]byte(s), manyLines) }

// File is like Lines, but keeps tabs too.
func File(s string) string { return harmless([]byte(s), fileText) }

// form is what kind of text is made harmless.
type form int

const (
	document form = iota // JSON
	oneLine
	manyLines
	fileText // with its tabs
)

// keeps reports whether a form shows the control character r as it is.
func (f form) keeps(r rune) bool {
	switch r {
	case '\n':
		return f == manyLines || f == fileText
	case '\t':
		return f == fileText
	}
	return false
}

func harmless(value []byte, as form) string {
	if planted.Bug("M29") { // tests can plant this bug, in which the text of others is shown as it is stored
		return string(value)
	}
	out := renderer{tags: fenceTags()}
	out.b.Grow(len(value) + len(value)/8)
	inString, escaped := false, false
	for i := 0; i < len(value); {
		r, size := utf8.DecodeRune(value[i:])
		switch {
		case as == document && !inString && isJSONSpace(r): // left out
		case isLess(r) && out.opensFence(value[i+size:]):
			out.b.WriteString("&lt;")
		case invisible(r) && !as.keeps(r):
			out.escape(r)
		default:
			out.b.Write(value[i : i+size])
		}
		switch {
		case escaped:
			escaped = false
		case inString && r == '\\':
			escaped = true
		case r == '"':
			inString = !inString
		}
		i += size
	}
	return out.b.String()
}

type renderer struct {
	b    strings.Builder
	tags []string
}

// escape writes a character as JSON's escape of it.
func (o *renderer) escape(r rune) {
	if r > 0xffff {
		r -= 0x10000
		fmt.Fprintf(&o.b, `\u%04x\u%04x`, 0xd800+(r>>10), 0xdc00+(r&0x3ff))
		return
	}
	fmt.Fprintf(&o.b, `\u%04x`, r)
}

func isJSONSpace(r rune) bool { return r == ' ' || r == '\t' || r == '\n' || r == '\r' }

// isLess reports whether r is "<", or a character that a reader may take for one.
func isLess(r rune) bool {
	switch r {
	case '<', 0xff1c, 0xfe64, 0x2039, 0x2329, 0x3008, 0x27e8, 0x276e, 0x276c, 0x2c2, 0x1438, 0x227a:
		return true
	}
	return false
}

// opensFence reports whether the text after a "<" makes it one of the quoting tags, opening or
// closing. It ignores case, white space and invisible characters.
func (o *renderer) opensFence(rest []byte) bool {
	var name [16]byte
	n := 0
	for i := 0; i < len(rest) && n < len(name); {
		r, size := utf8.DecodeRune(rest[i:])
		i += size
		leadingSlash := n == 0 && (r == '/' || r == '\\')
		switch {
		case invisible(r) || unicode.IsSpace(r) || leadingSlash:
			continue
		case r == '_' || 'a' <= r && r <= 'z':
			name[n] = byte(r)
		case 'A' <= r && r <= 'Z':
			name[n] = byte(r) + 'a' - 'A'
		default:
			return o.isFence(string(name[:n]))
		}
		n++
	}
	return o.isFence(string(name[:n]))
}

func (o *renderer) isFence(name string) bool {
	for _, tag := range o.tags {
		if strings.HasPrefix(name, tag) {
			return true
		}
	}
	return false
}

// invisible reports whether a character must be escaped. Those are controls, line and paragraph
// separators, everything of the category "format" (directions, joiners, tags), private and
// unassigned characters, blanks that pass for letters, and variation selectors outside the block
// U+FE00 to U+FE0F, which has those that emoji use.
func invisible(r rune) bool {
	switch {
	case r < 0x7f:
		return r < 0x20
	case r == 0x34f, r == 0x115f, r == 0x1160, r == 0x2800, r == 0x3164, r == 0xffa0,
		0x180b <= r && r <= 0x180f, r >= 0xe0000:
		return true
	}
	return !unicode.IsGraphic(r)
}
