package backlogfile

import (
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"raftboard/internal/system/lazyregexp"
)

// Format is the syntax of a file.
type Format string

// The formats.
const (
	CSV       Format = "csv"
	TSV       Format = "tsv"
	JSON      Format = "json" // one array of rows; several documents are read as JSONLines
	JSONLines Format = "jsonl"
	Lines     Format = "lines"
	XLSX      Format = "xlsx"
)

// Valid reports whether f is one of the formats.
func (f Format) Valid() bool {
	return slices.Contains([]Format{CSV, TSV, JSON, JSONLines, Lines, XLSX}, f)
}

// jsonStart is a constant: it matches the start of JSON rows, but not a line such as "[draft] notes".
var jsonStart = lazyregexp.New(`^\s*(\{\s*["'}]|\[\s*["{\[]|\[[ \t]*\n)`)

// detectFormat goes by the file's extension, then by its content and the columns that were asked for.
func (r *reader) detectFormat(text window) (Format, error) {
	switch strings.ToLower(filepath.Ext(r.opts.Name)) {
	case ".csv":
		return CSV, nil
	case ".tsv", ".tab":
		return TSV, nil
	case ".json", ".jsonl", ".ndjson": // people use each of these for both an array and JSON Lines, which readJSON tells apart
		return JSON, nil
	}
	trimmed := strings.TrimSpace(text.view())
	switch {
	case r.opts.RowsFrom != "", jsonStart.MatchString(text.view()), strings.HasPrefix(trimmed, "[") && startsJSON(trimmed, text.seesEnd()):
		return JSON, nil
	case strings.HasPrefix(trimmed, "sep="), r.opts.HeaderLine > 0, r.opts.Delimiter != "", slices.ContainsFunc(r.required(), isNamedColumn):
		return CSV, nil
	case trimmed != "" && isJSONPerLine(text):
		return JSONLines, nil
	}
	// If a delimiter splits every sampled line into as many columns as the header, the input is ambiguous.
	for _, delimiter := range []byte(delimiters) {
		l := r.layoutWith(scanner{window: text, line: 1, delimiter: delimiter, quoting: r.opts.Quoting})
		if l.matching > 0 && l.matching == l.sampled {
			return "", errorAt(0, "say which it is with --format csv or --format lines",
				"the input could be a table with %q between its columns, or plain lines", delimiter)
		}
	}
	return Lines, nil
}

// isJSONPerLine recognises strings or arrays as jq prints them. Bare numbers stay plain lines.
func isJSONPerLine(text window) bool {
	for line := range text.lines() {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if isStringOrArray := line[0] == '"' || line[0] == '['; !isStringOrArray || !json.Valid([]byte(line)) {
			return false
		}
	}
	return true
}

// startsJSON tells whether text is one JSON value. If whole is false, more text follows, and it tells whether text is an unfinished value.
func startsJSON(text string, whole bool) bool {
	if whole {
		return json.Valid([]byte(text))
	}
	return errors.Is(json.NewDecoder(strings.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}
