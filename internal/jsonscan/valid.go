package jsonscan

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// Valid gives the answer of json.Valid. It checks the strings itself, and leaves only the rest to that function.
func Valid(text []byte) bool {
	rest := make([]byte, 0, 256)
	for {
		start := bytes.IndexByte(text, '"')
		if start < 0 {
			return json.Valid(append(rest, text...))
		}
		end := closingQuote(text, start)
		if end == len(text) || hasControl(text[start:end]) || hasBadEscape(text[start:end]) {
			return false
		}
		rest = append(append(rest, text[:start]...), `""`...)
		text = text[end+1:]
	}
}

func hasControl(content []byte) bool {
	for _, c := range content {
		if c < ' ' {
			return true
		}
	}
	return false
}

// hasBadEscape looks for an invalid escape in a string. content ends before the closing quote, so a letter follows the backslash of each
// escape.
func hasBadEscape(content []byte) bool {
	for {
		at := bytes.IndexByte(content, '\\')
		if at < 0 {
			return false
		}
		letter := content[at+1]
		content = content[at+2:]
		switch letter {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		case 'u':
			if len(content) < 4 {
				return true
			}
			if _, err := strconv.ParseUint(string(content[:4]), 16, 16); err != nil {
				return true
			}
		default:
			return true
		}
	}
}
