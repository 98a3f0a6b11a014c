package backlogfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
)

const jsonHint = "correct the JSON, or name another format with --format"

// readJSON reads the elements of one array, or a sequence of documents. Numbers and strings keep
// their spelling; only the white space between tokens is dropped.
func (r *reader) readJSON(text string, format Format) error {
	dec := json.NewDecoder(strings.NewReader(text))
	trimmed := strings.TrimSpace(text)
	first, _, severalLines := strings.Cut(trimmed, "\n")
	arrayPerLine := severalLines && json.Valid([]byte(first))
	inArray := format == JSON && strings.HasPrefix(trimmed, "[") && !arrayPerLine
	if !inArray {
		r.file.Format = JSONLines
	} else {
		if _, err := dec.Token(); err != nil || !json.Valid([]byte(text)) {
			return syntaxError(text, 0, true)
		}
	}
	line, counted, end := 1, 0, 0
	var raw json.RawMessage
	for dec.More() && dec.Decode(&raw) == nil {
		previous := end
		end = int(dec.InputOffset())
		start := end - len(raw)
		line += strings.Count(text[counted:start], "\n")
		counted = start
		// The decoder would read 007 as three rows.
		if !inArray && previous > 0 && raw[0] != '{' && !strings.Contains(text[previous:start], "\n") {
			return errorAt(line, jsonHint, "the line is not one JSON value")
		}
		if err := r.addJSON(line, raw); err != nil {
			return err
		}
	}
	if rest := strings.TrimLeft(text[end:], " \t\r\n"); !inArray && strings.TrimSpace(rest) != "" {
		return syntaxError(text, len(text)-len(rest), false)
	}
	return nil
}

// syntaxError explains why the document at start is not JSON. In a sequence it names the line
// where the row starts, because a missing brace is only noticed in the next row.
func syntaxError(text string, start int, inArray bool) error {
	err := json.Unmarshal([]byte(text[start:]), new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := start + max(int(syntax.Offset)-1, 0)
		if inArray {
			start = at
		}
		if what, fix, line := userfile.Mistake(text, at); what != "" && (inArray || line == lineAt(text, start)) {
			return errorAt(line, fix, "the text is not valid JSON: it has %s", what)
		}
	}
	return errorAt(lineAt(text, start), jsonHint, "the text is not valid JSON: %v", err)
}

func (r *reader) addJSON(line int, raw []byte) error {
	if _, at, why := board.CheckJSON(raw); why != "" {
		return errorAt(line+bytes.Count(raw[:at], []byte("\n")), jsonHint, "a board cannot store this JSON: %s", why)
	}
	var value bytes.Buffer
	if err := json.Compact(&value, raw); err != nil {
		return err
	}
	if len(r.columns) == 0 {
		return r.add(line, value.Bytes(), nil)
	}
	fields := map[string]json.RawMessage{}
	if raw[0] != '{' {
		fields[lineColumn] = value.Bytes()
	} else if err := json.Unmarshal(value.Bytes(), &fields); err != nil {
		return err
	}
	if names := slices.Sorted(maps.Keys(fields)); r.names == nil || !slices.Equal(names, r.names) {
		if err := r.locate(line, names); err != nil {
			return err
		}
	}
	cells := make([]string, len(r.names))
	for _, c := range r.columns {
		if c.position >= 0 {
			cells[c.position] = render.Raw(fields[r.names[c.position]]).Text()
		}
	}
	return r.add(line, value.Bytes(), cells)
}
