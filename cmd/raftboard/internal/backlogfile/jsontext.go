package backlogfile

import (
	"iter"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/render"
)

// The functions of this file find the parts of JSON text without decoding or checking them.
// encoding/json cannot do that for Python's NaN, and needs several slow passes over each row.

const jsonSpace = " \t\r\n"

func skipSpace(text string, at int) int {
	return len(text) - len(strings.TrimLeft(text[at:], jsonSpace))
}

// stringEnd returns the offset behind the string that starts at an offset.
func stringEnd(text string, at int) int {
	for at++; ; at++ {
		n := strings.IndexByte(text[at:], '"')
		if n < 0 {
			return len(text)
		}
		at += n
		if backslashes := at - len(strings.TrimRight(text[:at], `\`)); backslashes%2 == 0 {
			return at + 1
		}
	}
}

// valueEnd returns the offset behind the value that starts at an offset.
func valueEnd(text string, at int) int {
	if at < len(text) && !strings.Contains(`"[{`, text[at:at+1]) {
		if n := strings.IndexAny(text[at:], jsonSpace+`,"[]{}`); n >= 0 {
			return at + n
		}
		return len(text)
	}
	for depth := 0; at < len(text); {
		switch text[at] {
		case '"':
			at = stringEnd(text, at) - 1
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		at++
		if depth == 0 {
			break
		}
	}
	return at
}

// appendFinite appends JSON in which Python's NaN has become null, and its infinities strings.
func appendFinite(dst []byte, text string) (_ []byte, replaced bool) {
	copied := 0 // the text before this offset is already in dst
	for at := 0; at < len(text); at++ {
		var word, with string
		switch text[at] {
		case '"':
			at = stringEnd(text, at) - 1
			continue
		case 'N':
			word, with = "NaN", "null"
		case 'I':
			word, with = "Infinity", `"Infinity"`
		case '-':
			word, with = "-Infinity", `"-Infinity"`
		default:
			continue
		}
		if strings.HasPrefix(text[at:], word) {
			dst = append(dst, text[copied:at]...)
			dst = append(dst, with...)
			copied = at + len(word)
			at = copied - 1
		}
	}
	return append(dst, text[copied:]...), copied > 0
}

// compact returns a copy of valid JSON without the white space between its tokens.
func compact(text string) []byte {
	if strings.Contains(text, "\n") { // indentation can be most of the text, so do not allocate its full length
		return append([]byte(nil), appendCompact(nil, text)...)
	}
	return appendCompact(make([]byte, 0, len(text)), text)
}

func appendCompact(dst []byte, text string) []byte {
	for at := 0; at < len(text); at++ {
		switch c := text[at]; c {
		case '"':
			end := stringEnd(text, at)
			dst = append(dst, text[at:end]...)
			at = end - 1
		case ' ', '\t', '\r', '\n':
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// canonical returns a text that all spellings of a valid JSON value share, and that no other value has.
func canonical(text string) string {
	text = strings.Trim(text, jsonSpace)
	switch {
	case strings.HasPrefix(text, "{"), strings.HasPrefix(text, "["):
		// An array's elements are named by their indexes, so the sort below does not lose their order.
		members := make([]string, 0, 8)
		for name, member := range (part{text: text}).parts() {
			members = append(members, name+"\xfe"+canonical(member.text)+"\xff") // UTF-8 has neither separator
		}
		slices.Sort(members)
		return text[:1] + strings.Join(members, "")
	case strings.Contains(text, `\`):
		return `"` + render.Raw(text).Text() + `"`
	case !strings.HasPrefix(text, `"`) && len(text) < 100 && len(strings.TrimLeft(text, "-.0123456789")) <= len("e-308"):
		// A number becomes an exact fraction. The limits leave out long numbers and huge exponents, which would take too much time.
		if number, ok := new(big.Rat).SetString(text); ok {
			return number.RatString()
		}
	}
	return text
}

// part is a value inside JSON text.
type part struct {
	text   string
	offset int
}

// parts yields the members of a valid object by name, or the elements of a valid array by index.
func (p part) parts() iter.Seq2[string, part] {
	return func(yield func(string, part) bool) {
		text := p.text
		if text[0] != '{' && text[0] != '[' {
			return
		}
		for i, at := 0, skipSpace(text, 1); at < len(text)-1; i++ {
			name := strconv.Itoa(i)
			if text[0] == '{' {
				end := stringEnd(text, at)
				name = text[at+1 : end-1]
				if strings.Contains(name, `\`) {
					name = render.Raw(text[at:end]).Text()
				}
				at = skipSpace(text, skipSpace(text, end)+1) // past the colon
			}
			end := valueEnd(text, at)
			if !yield(name, part{text[at:end], p.offset + at}) {
				return
			}
			at = skipSpace(text, skipSpace(text, end)+1) // past the comma or the closing bracket
		}
	}
}

// find follows a path such as meta.id or tags.0. The names match as those of columns do, and may
// contain dots themselves.
func (p part) find(path string) (part, bool) {
	return findPath(p, path, func(of part) (names []string, values []part) {
		for name, value := range of.parts() {
			names, values = append(names, name), append(values, value)
		}
		return names, values
	})
}

// findPath follows a path from root. It tries the whole path as one name first, and then cuts it at each dot, from the last on.
func findPath[T any](root T, path string, partsOf func(T) ([]string, []T)) (none T, _ bool) {
	names, values := partsOf(root)
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		switch found := findColumn(names, path[:end]); {
		case len(found) != 1: // no single member has this name, so try a shorter part of the path
		case end == len(path):
			return values[found[0]], true
		default:
			if inner, ok := findPath(values[found[0]], path[end+1:], partsOf); ok {
				return inner, true
			}
		}
	}
	return none, false
}
