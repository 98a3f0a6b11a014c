package rank

import (
	"bytes"
	"encoding/json"

	"raftboard/internal/lazyregexp"
)

const (
	deepestNesting = 3       // of documents inside strings
	shortestPart   = 4 << 10 // a long file is loaded in parts, and all but the last have at least this many bytes
)

// constant: matches the field source of an entry that was loaded from a JSON file in a folder, or from a part of such a file.
var jsonFileSource = lazyregexp.New(`(?i)/.*\.(\w*json\w*|ipynb|har):\d+$`)

// Value turns a JSON value into text, as Text does. It also decodes strings that are JSON themselves, such as a loaded file or
// what a tool has stored. source says where the value came from. It is needed for a part of a long JSON file: that part is not
// valid JSON, so only the file's name shows that its backslashes are escapes.
func (d *Decoder) Value(value []byte, source string) []byte {
	text := d.Text(value)
	// If Text has changed nothing, or has left no backslash, there are no nested escapes to decode.
	if len(text) == len(value) || bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	isString := value[0] == '"'
	mayBePart := isString && (len(text) >= shortestPart || bytes.IndexByte(text, '"') >= 0)
	switch {
	case mayBePart && !isDocument(text) && jsonFileSource.MatchString(source):
		return d.nested().unescaped(text)
	case isString:
		return d.Plain(text)
	}
	return d.decodeEachString(value)
}

// decodeEachString copies a JSON object or array, and decodes each string in it on its own, because any of them may be JSON itself.
func (d *Decoder) decodeEachString(value []byte) []byte {
	d.joined = d.joined[:0]
	// The quotes cut the value into pieces, which lie outside and inside a string by turns.
	for inString := false; len(value) > 0; inString = !inString {
		end := nextQuote(value)
		piece := value[:end]
		if inString {
			piece = d.Plain(d.unescaped(piece))
		}
		next := min(end+1, len(value))
		d.joined = append(append(d.joined, piece...), value[end:next]...)
		value = value[next:]
	}
	return d.joined
}

// Plain decodes the escapes of a text that is JSON. Any other text keeps its backslashes, as in C:\new.
func (d *Decoder) Plain(text []byte) []byte {
	if d.depth == deepestNesting || bytes.IndexByte(text, '\\') < 0 || !isDocument(text) {
		return text
	}
	return d.nested().Value(text, "")
}

func (d *Decoder) nested() *Decoder {
	if d.inner == nil {
		d.inner = &Decoder{depth: d.depth + 1}
	}
	return d.inner
}

// isDocument tells whether a text is a JSON object or array, or has one on each line.
func isDocument(text []byte) bool {
	text = bytes.TrimSpace(text)
	if !bytes.HasPrefix(text, []byte("{")) && !bytes.HasPrefix(text, []byte("[")) {
		return false
	}
	for line := range bytes.Lines(text) {
		if len(bytes.TrimSpace(line)) > 0 && !json.Valid(line) {
			return json.Valid(text)
		}
	}
	return true
}

// nextQuote returns the place of the first quote that is not escaped, or the length of the text.
func nextQuote(text []byte) int {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return len(text)
}
