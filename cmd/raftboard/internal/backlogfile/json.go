package backlogfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"raftboard/cmd/raftboard/render"
)

const jsonHint = "correct the JSON, or name another format with --format"

// jsonRows reads JSON. Numbers and strings keep their spelling; only the white space between
// tokens is dropped. Many methods take a leadIn, which says where the previous value began. It serves only to explain a
// syntax error.
type jsonRows struct {
	*reader
	text      window // the part of the input that is in memory
	line      int    // at which the window starts
	finite    []byte // the value that was checked last, with NaN and Infinity replaced
	nonFinite tally  // the rows that had NaN or Infinity
}

// readJSON reads the elements of one array, or a sequence of documents.
func (r *reader) readJSON(text window, format Format) (err error) {
	text.trimEnd(unicode.IsSpace)
	j := &jsonRows{reader: r, text: text, line: 1}
	j.advance(0) // skips only white space
	if format == JSON && j.startsWith("[") && !isValuePerLine(j.text.view()) {
		err = j.readArray()
	} else {
		r.file.Format = JSONLines
		err = j.readSequence()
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

func (j *jsonRows) readArray() error {
	last, err := j.eachPart(func(_ string, lead leadIn) error { return j.readDocument(lead) })
	j.advance(0)
	if err == nil && j.text.more() {
		return j.syntaxError(last)
	}
	return err
}

func (j *jsonRows) readSequence() error {
	for previous := j.place(); j.text.more(); {
		start := j.place()
		if err := j.readDocument(leadIn{place: previous}); err != nil {
			return err
		}
		lastLine := j.line
		j.advance(0)
		if j.text.more() && j.line == lastLine && !j.startsWith("{") {
			return errorAt(j.line, jsonHint, "the line is not one JSON value")
		}
		previous = start
	}
	return nil
}

// readDocument checks the next document, and adds it or the rows in it.
func (j *jsonRows) readDocument(lead leadIn) error {
	if j.opts.RowsFrom == "" {
		return j.readRow(lead)
	}
	if _, fits := j.peekValue(); !fits {
		return j.readRowsOfLarge(lead)
	}
	line := j.line
	document, _, err := j.takeValue(lead)
	if err != nil {
		return err
	}
	return j.readRowsOf(line, part{text: document})
}

func (j *jsonRows) readRow(lead leadIn) error {
	line := j.line
	document, replaced, err := j.takeValue(lead)
	if err != nil {
		return err
	}
	if replaced {
		j.nonFinite.add(line)
		document = string(j.finite)
	}
	advice := "" // only for a file whose first row is also its last
	if j.rowNumber == 0 && !j.text.more() {
		advice = arrayAdvice(part{text: document})
	}
	err = j.addJSON(line, document)
	if fault, is := errors.AsType[*Error](err); is && advice != "" {
		fault.Hint = advice + "; if the whole file is one row, " + fault.Hint
	} else if advice != "" {
		j.note("the whole file is one row; %s", advice)
	}
	return err
}

// readRowsOf adds the elements of the array that Options.RowsFrom names.
func (j *jsonRows) readRowsOf(line int, document part) error {
	array, found := document.find(j.opts.RowsFrom)
	if !found || array.text[0] != '[' {
		hint := arrayAdvice(document)
		if hint == "" {
			hint = "leave out --rows-from"
		}
		return errorAt(line, hint, "the JSON has no array %q", j.opts.RowsFrom)
	}
	counted := 0 // the offset in the document up to which line includes the line breaks
	for _, element := range array.parts() {
		line += strings.Count(document.text[counted:element.offset], "\n")
		counted = element.offset
		row := element.text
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

// readRowsOfLarge is readRowsOf for a document that is larger than the window, the part of the input in memory.
// It scans the text once for each segment of the path in Options.RowsFrom.
func (j *jsonRows) readRowsOfLarge(lead leadIn) (err error) {
	if !j.startsWith("{") && !j.startsWith("[") {
		return j.syntaxError(lead)
	}
	start := j.place()
	// The scan of the whole document finds where it ends, and the names of its outermost fields.
	var end place
	var fields []string
	// membersOf scans the object or array at a place, and returns the names and the places of its members. It leaves an error in err.
	membersOf := func(of place) (names []string, values []place) {
		j.moveTo(of)
		if err != nil || !j.startsWith("{") && !j.startsWith("[") {
			return nil, nil
		}
		_, err = j.eachPart(func(name string, lead leadIn) error {
			names, values = append(names, name), append(values, j.place())
			return j.skipValue(lead, 0)
		})
		if of == start {
			end, fields = j.place(), names
		}
		return names, values
	}
	array, found := findPath(start, j.opts.RowsFrom, membersOf)
	if err != nil {
		return err
	}
	j.moveTo(array)
	if !found || !j.startsWith("[") {
		return errorAt(start.line, "give --rows-from the path of the array; the outermost fields are "+quote(strings.Join(fields, ", ")),
			"the JSON has no array %q", j.opts.RowsFrom)
	}
	_, err = j.eachPart(func(_ string, lead leadIn) error { return j.readRow(lead) })
	j.moveTo(end)
	return err
}

// arrayAdvice says how to post the longest array inside an object. It is empty if there is none.
func arrayAdvice(document part) string {
	path, length := longestArray(document, 3)
	if length == 0 {
		return ""
	}
	return fmt.Sprintf("--rows-from %s posts the elements of that array instead (%d)", shellWord(path), length)
}

// longestArray returns the dotted path and the length of the longest array within depth levels of an object.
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

// addJSON adds a row that is valid JSON.
func (r *reader) addJSON(line int, text string) error {
	if len(r.columns) == 0 || r.onlyCounts {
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
		for _, i := range c.positions {
			cells[i] = render.Raw(compact(values[i])).Text()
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
