package backlogfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
)

const jsonHint = "correct the JSON, or name another format with --format"

// jsonRows reads JSON. Numbers and strings keep their spelling; only the white space between
// tokens is dropped.
type jsonRows struct {
	*reader
	text          string
	inArray       bool
	line, counted int    // the line of the offset counted
	finite        []byte // the document that was checked last
	nonFinite     tally
}

// readJSON reads the elements of one array, or a sequence of documents.
func (r *reader) readJSON(text string, format Format) (err error) {
	j := &jsonRows{reader: r, text: strings.TrimRightFunc(text, unicode.IsSpace), line: 1}
	start := skipSpace(j.text, 0)
	if j.inArray = format == JSON && strings.HasPrefix(j.text[start:], "[") && !isValuePerLine(j.text[start:]); j.inArray {
		err = j.readArray(start)
	} else {
		r.file.Format = JSONLines
		err = j.readSequence(start)
	}
	if j.nonFinite.rows > 0 {
		r.noteLoss(`JSON has only finite numbers, so NaN is stored as null and Infinity as "Infinity" (%v)`, j.nonFinite)
	}
	return err
}

// isValuePerLine tells whether the first value fills the first of several lines.
func isValuePerLine(text string) bool {
	first, _, severalLines := strings.Cut(text, "\n")
	first = strings.TrimRight(first, jsonSpace)
	return severalLines && valueEnd(text[:len(first)+1], 0) == len(first)
}

func (j *jsonRows) readArray(start int) error {
	at := skipSpace(j.text, start+1)
	for more := j.text[at:] != "]"; more; {
		end := valueEnd(j.text, at)
		if err := j.readDocument(at, end); err != nil {
			return err
		}
		at = skipSpace(j.text, end)
		if more = strings.HasPrefix(j.text[at:], ","); more {
			at = skipSpace(j.text, at+1)
		} else if j.text[at:] != "]" {
			return j.syntaxError(0)
		}
	}
	return nil
}

func (j *jsonRows) readSequence(start int) error {
	for at, end := start, 0; at < len(j.text); at = skipSpace(j.text, end) {
		previous := end
		end = valueEnd(j.text, at)
		if previous > 0 && j.text[at] != '{' && !strings.Contains(j.text[previous:at], "\n") {
			return errorAt(j.lineOf(at), jsonHint, "the line is not one JSON value")
		}
		if err := j.readDocument(at, end); err != nil {
			return err
		}
	}
	return nil
}

// lineOf takes offsets in ascending order.
func (j *jsonRows) lineOf(offset int) int {
	j.line, j.counted = j.line+strings.Count(j.text[j.counted:offset], "\n"), offset
	return j.line
}

// readDocument checks a document, and adds it or the rows in it.
func (j *jsonRows) readDocument(start, end int) error {
	line, document := j.lineOf(start), j.text[start:end]
	var replaced bool
	j.finite, replaced = appendFinite(j.finite[:0], document)
	if _, at, why := board.CheckJSON(j.finite); why != "" {
		if !json.Valid(j.finite) {
			return j.syntaxError(start)
		}
		return errorAt(line+bytes.Count(j.finite[:at], []byte("\n")), jsonHint, "a board cannot store this JSON: %s", why)
	}
	if j.opts.RowsFrom != "" {
		return j.readRowsOf(part{document, start})
	}
	if replaced {
		j.nonFinite.add(line)
		document = string(j.finite)
	}
	advice := ""
	if len(j.file.Items) == 0 && end == len(j.text) {
		advice = arrayAdvice(part{text: document})
	}
	err := j.addJSON(line, document)
	if fault, is := errors.AsType[*Error](err); is && advice != "" {
		fault.Hint = advice + "; if the whole file is one row, " + fault.Hint
	} else if advice != "" {
		j.note("the whole file is one row; %s", advice)
	}
	return err
}

// readRowsOf adds the elements of the array that Options.RowsFrom names.
func (j *jsonRows) readRowsOf(document part) error {
	array, found := document.find(j.opts.RowsFrom)
	if !found || array.text[0] != '[' {
		hint := arrayAdvice(document)
		if hint == "" {
			hint = "leave out --rows-from"
		}
		return errorAt(j.line, hint, "the JSON has no array %q", j.opts.RowsFrom)
	}
	for _, element := range array.parts() {
		line, row := j.lineOf(element.offset), element.text
		var replaced bool
		if j.finite, replaced = appendFinite(j.finite[:0], row); replaced {
			j.nonFinite.add(line)
			row = string(j.finite)
		}
		if err := j.addJSON(line, row); err != nil {
			return err
		}
	}
	return nil
}

// arrayAdvice says how to post the longest array inside an object. It is empty if there is none.
func arrayAdvice(document part) string {
	path, length := longestArray(document, 3)
	if length == 0 {
		return ""
	}
	return fmt.Sprintf("--rows-from %s posts the elements of that array instead (%d)", shellWord(path), length)
}

func longestArray(object part, depth int) (path string, length int) {
	if object.text[0] != '{' || depth == 0 {
		return "", 0
	}
	for name, member := range object.parts() {
		inner, n := longestArray(member, depth-1)
		if n > 0 {
			name += "." + inner
		} else if member.text[0] == '[' {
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

// syntaxError explains why the document at start is not JSON. In a sequence it names the line
// where the row starts, because a missing brace is only noticed in the next row.
func (j *jsonRows) syntaxError(start int) error {
	if j.inArray {
		start = 0
	}
	finite, _ := appendFinite([]byte(j.text[:start]), j.text[start:])
	text := string(finite)
	err := json.Unmarshal(finite[start:], new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := start + max(int(syntax.Offset)-1, 0)
		if j.inArray {
			start = at
		}
		if strings.HasPrefix(syntax.Error(), "unexpected end") {
			return errorAt(lineAt(text, start), damagedHint, "the text is not valid JSON: it ends inside a value, so the file may be cut off")
		}
		if what, fix, line := userfile.Mistake(text, at); what != "" && (j.inArray || line == lineAt(text, start)) {
			return errorAt(line, fix, "the text is not valid JSON: it has %s", what)
		}
	}
	return errorAt(lineAt(text, start), jsonHint, "the text is not valid JSON: %v", err)
}

// addJSON adds a row that is valid JSON.
func (r *reader) addJSON(line int, text string) error {
	if len(r.columns) == 0 {
		return r.add(line, compact(text), nil)
	}
	names, values := fieldsOf(part{text: text}, r.columns)
	if r.names == nil || !slices.Equal(names, r.names) {
		if err := r.locate(line, names); err != nil {
			return err
		}
	}
	cells := make([]string, len(names))
	for _, c := range r.columns {
		if c.position >= 0 {
			cells[c.position] = render.Raw(compact(values[c.position])).Text()
		}
	}
	return r.add(line, compact(text), cells)
}

// fieldsOf returns the top-level fields of a row, and the nested ones that the columns name.
func fieldsOf(row part, columns []*column) (names, values []string) {
	if row.text[0] != '{' {
		return []string{lineColumn}, []string{row.text}
	}
	names = []string{}
	for name, value := range row.parts() {
		names, values = append(names, name), append(values, value.text)
	}
	for _, c := range columns {
		if strings.Contains(c.name, ".") && len(findColumn(names, c.name)) == 0 {
			if value, found := row.find(c.name); found {
				names, values = append(names, c.name), append(values, value.text)
			}
		}
	}
	return names, values
}
