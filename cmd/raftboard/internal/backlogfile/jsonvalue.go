package backlogfile

import (
	"bytes"
	"iter"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"encoding/json/jsontext"

	"raftboard/cmd/raftboard/render"
	"raftboard/internal/jsonscan"
)

// jsonValue is valid JSON without white space around it.
type jsonValue []byte

func (v jsonValue) isObject() bool { return v[0] == '{' }
func (v jsonValue) isArray() bool  { return v[0] == '[' }

// text returns a string without its quotes, "" for null, and any other value as it is written.
func (v jsonValue) text() string {
	if v[0] == '"' && !bytes.ContainsRune(v, '\\') {
		return string(v[1 : len(v)-1])
	}
	return render.Raw(v).Text()
}

// parts yields the members of an object by name, or the elements of an array by index.
func (v jsonValue) parts() iter.Seq2[string, jsonValue] {
	return func(yield func(string, jsonValue) bool) {
		if !v.isObject() && !v.isArray() {
			return
		}
		index := 0
		for quoted, value := range jsonscan.Elements(v) {
			name := strconv.Itoa(index)
			if quoted != nil {
				name = jsonValue(quoted).text()
			}
			index++
			if !yield(name, value) {
				return
			}
		}
	}
}

func (v jsonValue) members() (names []string, values []jsonValue) {
	for name, value := range v.parts() {
		names, values = append(names, name), append(values, value)
	}
	return names, values
}

// find follows a path such as meta.id or tags.0. The names match as those of columns do, and may contain dots themselves.
func (v jsonValue) find(path string) (jsonValue, bool) { return findPath(v, path, jsonValue.members) }

// findPath follows a path from root. It tries the whole path as one name first, and then cuts it at each dot, from the last on.
func findPath[T any](root T, path string, membersOf func(T) ([]string, []T)) (none T, _ bool) {
	names, values := membersOf(root)
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		switch found := findColumn(names, path[:end]); {
		case len(found) != 1: // no single member has this name, so try a shorter part of the path
		case end == len(path):
			return values[found[0]], true
		default:
			if inner, ok := findPath(values[found[0]], path[end+1:], membersOf); ok {
				return inner, true
			}
		}
	}
	return none, false
}

// longestArray returns the dotted path and the length of the longest array within depth levels of an object.
func (v jsonValue) longestArray(depth int) (path string, length int) {
	if !v.isObject() || depth == 0 {
		return "", 0
	}
	for name, member := range v.parts() {
		inner, n := member.longestArray(depth - 1)
		if n > 0 {
			name += "." + inner
		} else if member.isArray() {
			for range member.parts() {
				n++
			}
		}
		if n > length {
			path, length = name, n
		}
	}
	return path, length
}

// canonical returns a text that all spellings of a valid JSON value share, and that no other value has.
// Keys are made from its hash, so it must never change.
func canonical(value []byte) string {
	v := jsonValue(bytes.TrimSpace(value))
	if v.isObject() || v.isArray() {
		// An array's elements are named by their indexes, so the sort below does not lose their order.
		members := make([]string, 0, 8)
		for name, member := range v.parts() {
			members = append(members, name+"\xfe"+canonical(member)+"\xff") // UTF-8 has neither separator
		}
		slices.Sort(members)
		return string(v[:1]) + strings.Join(members, "")
	}
	text := string(v)
	switch {
	case strings.Contains(text, `\`):
		return `"` + v.text() + `"`
	case v[0] != '"' && len(text) < 100 && len(strings.TrimLeft(text, "-.0123456789")) <= len("e-308"):
		// A number becomes an exact fraction. The limits leave out long numbers and huge exponents, which would take too much time.
		if number, ok := new(big.Rat).SetString(text); ok {
			return number.RatString()
		}
	}
	return text
}

// appendString appends text as a JSON string. Keys are made from the hash of that spelling, so it must never change.
func appendString(out []byte, text string) []byte {
	quoted, err := jsontext.AppendQuote(out, text)
	// That library is faster, but spells these two characters and invalid bytes in another way.
	if err != nil || strings.Contains(text, "\u2028") || strings.Contains(text, "\u2029") {
		return render.AppendString(out, text)
	}
	return quoted
}
