package backlogfile

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"encoding/json/jsontext"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/internal/lazyregexp"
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

// detectFormat goes by the file's extension, then by its start and the columns that were asked for.
func (r *reader) detectFormat(text *spool.Spool) (Format, error) {
	head := strings.TrimSpace(string(headOf(text)))
	switch strings.ToLower(filepath.Ext(r.opts.Name)) {
	case ".csv":
		return CSV, nil
	case ".tsv", ".tab":
		return TSV, nil
	case ".json":
		return JSON, nil
	case ".jsonl", ".ndjson": // people give an array these names too
		if line, isOnly := r.onlyLine(text); isOnly && strings.HasPrefix(head, "[") {
			return "", errorAt(line, "if its elements are the rows, add --format json; if it is one row, add --format jsonl",
				"the file is ambiguous: its only line is an array")
		}
		return JSON, nil
	}
	hasTableFlag := r.opts.HeaderLine > 0 || r.opts.Delimiter != "" || r.opts.Columns != nil
	switch {
	case r.opts.RowsFrom != "", jsonStart.MatchString(head), strings.HasPrefix(head, "[") && r.startsWithJSON(text):
		return JSON, nil
	case strings.HasPrefix(head, "sep="), hasTableFlag, slices.ContainsFunc(r.required(), isNamedColumn):
		return CSV, nil
	case strings.HasPrefix(head, `"`) && r.linesAreJSON(text):
		return "", errorAt(1, "if the quotes and backslashes are part of the text, add --format lines; if each line is a JSON string, add --format jsonl",
			"the input is ambiguous: it could be JSON Lines, or plain lines in quotes")
	}
	// A table must not become lines because it has a stray quote or a ragged row.
	for _, delimiter := range []byte(delimiters) {
		for _, quoting := range []Quoting{"", QuotingNone} {
			l := r.textLayout(text, place{line: 1}, delimiter, quoting)
			if nearlyAllFit := l.matching > 0 && 10*l.matching >= 9*l.sampled; nearlyAllFit && l.rows.fault() == nil {
				return "", errorAt(l.header.line, "say which it is with --format csv or --format lines",
					"the input could be a table with %q between its columns, or plain lines", delimiter)
			}
		}
	}
	return Lines, nil
}

// onlyLine returns the first line that is not blank, and tells whether no other follows.
func (r *reader) onlyLine(text *spool.Spool) (line int, isOnly bool) {
	lines := r.linesOf(text, place{line: 1})
	_, line, err := lines.nextFilled()
	if err != nil { // a line that is too long for a row
		return line, false
	}
	_, _, err = lines.nextFilled()
	return line, err == io.EOF
}

// startsWithJSON tells whether a text starts with a JSON value that ends its line, unlike "[1] A footnote".
func (r *reader) startsWithJSON(text *spool.Spool) bool {
	s := (&jsonText{r: r, text: text, line: 1}).open(0, text.Size())
	if s.skip() != nil {
		return false
	}
	rest, _, _ := r.linesOf(text, place{offset: s.end()}).next()
	return isBlank(rest)
}

// linesAreJSON tells whether each of the first lines is a JSON value, as jq prints them.
func (r *reader) linesAreJSON(text *spool.Spool) bool {
	lines := r.linesOf(text, place{line: 1})
	for range sampleRecords {
		line, _, err := lines.nextFilled()
		if err != nil {
			return err == io.EOF
		}
		if !jsontext.Value(line).IsValid() {
			return false
		}
	}
	return true
}

// refuseCodeFence refuses a text that was copied with its Markdown fence, as models write it. The fence would become rows.
func refuseCodeFence(text *spool.Spool) error {
	const fence = "```"
	tail := headOf(io.NewSectionReader(text, max(0, text.Size()-100), text.Size()))
	if bytes.HasPrefix(headOf(text), []byte(fence)) && bytes.HasSuffix(bytes.TrimSpace(tail), []byte("\n"+fence)) {
		return errorAt(1, "remove the first and the last line; if they are rows too, add --format lines", "the text is in a Markdown code fence")
	}
	return nil
}
