package client

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Values are most of an export. Package json would scan each of them four times, so this file cuts them out first.

const (
	exportValueStart = `,"value":`
	exportSumBytes   = len(`,"sum":"00000000"}`)
)

// splitExportLine returns the JSON members of one line of an export. If the line is an entry in the form that Export writes,
// its value is returned separately and is not among the members.
func splitExportLine(text []byte) (members map[string]json.RawMessage, value []byte, err error) {
	// In a line that Export wrote, the value is the last member before the checksum, which has a fixed length.
	before, quoted, found := bytes.Cut(text[:max(len(text)-exportSumBytes, 0)], []byte(exportValueStart))
	if found && bytes.HasPrefix(before, []byte(`{"entry":`)) {
		value = unquoteValue(string(quoted))
		if value != nil && json.Unmarshal(append(bytes.Clone(before), '}'), &members) == nil {
			return members, value, nil
		}
	}
	err = json.Unmarshal(text, &members)
	return members, nil, err
}

// unquoteValue reads a JSON string as package json writes it. It returns nil if the text is not one quoted string, or has an
// escape that Go lacks, such as \/.
func unquoteValue(quoted string) []byte {
	rest, opens := strings.CutPrefix(quoted, `"`)
	if !opens || !utf8.ValidString(rest) {
		return nil
	}
	value := make([]byte, 0, len(rest))
	// Each round takes the plain text up to the next escape, and then that escape.
	for {
		plain, _, hasEscape := strings.Cut(rest, `\`)
		switch quote := strings.IndexByte(plain, '"'); {
		// The closing quote ends the text, as it must.
		case quote >= 0 && quote == len(rest)-1:
			return append(value, plain[:quote]...)
		// A quote comes too early, or the closing quote is missing.
		case quote >= 0, !hasEscape:
			return nil
		}
		letter, _, tail, err := strconv.UnquoteChar(rest[len(plain):], '"')
		if err != nil {
			return nil
		}
		value = append(value, plain...)
		value = utf8.AppendRune(value, letter)
		rest = tail
	}
}
