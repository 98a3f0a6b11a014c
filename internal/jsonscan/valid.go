package jsonscan

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
)

// Valid gives the answer of json.Valid. It checks the strings itself, and leaves only the rest to that function.
func Valid(text []byte) bool {
	rest := make([]byte, 0, 256)
	for {
		start := bytes.IndexByte(text, '"')
		if start < 0 {
			return json.Valid(append(rest, text...))
		}
		end, closed := checkedEnd(text, start)
		if !closed {
			return false
		}
		rest = append(append(rest, text[:start]...), `""`...)
		text = text[end+1:]
	}
}

// checkedEnd is closingQuote for a string that may be malformed. closed is false if it is.
func checkedEnd(text []byte, start int) (end int, closed bool) {
	for end = start + 1; ; end += len(`\uXXXX`) {
		plain, _ := PlainPrefix(text[end:])
		end += plain
		if !beginsWithCodeUnit(text[end:]) {
			return end, end < len(text) && text[end] == '"'
		}
	}
}

func beginsWithCodeUnit(text []byte) bool {
	if len(text) < len(`\uXXXX`) || string(text[:2]) != `\u` {
		return false
	}
	var unit [2]byte
	_, err := hex.Decode(unit[:], text[2:6])
	return err == nil
}
