package backlogfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"encoding/json/jsontext"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/fsm/board"
	"raftboard/internal/jsonscan"
)

// jsonText reads the rows of JSON. Numbers and strings keep their spelling; only the white space between tokens is dropped.
type jsonText struct {
	r       *reader
	text    *spool.Spool
	counted int64 // the offset that lineOf was last asked for
	line    int   // at that offset
	diskErr error
	compact jsonValue
}

// readJSON reads the elements of one array, or a sequence of documents.
func (r *reader) readJSON(text *spool.Spool, format Format) error {
	j := &jsonText{r: r, text: text, line: 1}
	s := j.open(0, text.Size())
	var err error
	// In a file that is called JSON, an array in each line is more likely a page of rows than a row, so readArray refuses it.
	isCalledJSON := r.opts.Format == JSON || strings.HasSuffix(r.opts.Name, ".json")
	kind, _ := s.peek()
	beginsWithArray := format == JSON && kind == '['
	// Under another name, an array that fills the first of several lines is the first row of JSON Lines.
	isArrayOfRows := beginsWithArray && (isCalledJSON || !r.isValuePerLine(text))
	if isArrayOfRows {
		err = j.readArray(s)
	} else {
		r.file.Format = JSONLines
		err = j.readSequence(s)
	}
	return cmp.Or(j.diskErr, err)
}

// isValuePerLine tells whether a value fills the first of several lines.
func (r *reader) isValuePerLine(text *spool.Spool) bool {
	lines := r.linesOf(text, place{line: 1})
	first, _, err := lines.nextFilled()
	if err != nil {
		return false
	}
	_, _, err = lines.nextFilled()
	return err != io.EOF && jsontext.Value(first).IsValid(jsontext.AllowDuplicateNames(true))
}

// lineOf returns the line at an offset. It is fast if the offsets rise.
func (j *jsonText) lineOf(offset int64) int {
	for j.counted != offset {
		from, to, sign := j.counted, min(offset, j.counted+pieceBytes), 1
		if offset < j.counted {
			from, to, sign = max(offset, j.counted-pieceBytes), j.counted, -1
		}
		between, err := j.text.Record(from, to)
		if err != nil {
			j.diskErr = diskError(err)
		}
		j.line += sign * bytes.Count(between, []byte("\n"))
		j.counted += int64(sign) * (to - from)
	}
	return j.line
}

func (j *jsonText) readArray(s *jsonStream) error {
	if err := s.eachPart(func(string) error { return j.readDocument(s) }); err != nil {
		return err
	}
	_, start := s.peek()
	if _, err := s.token(); err != nil {
		return unlessEOF(err)
	}
	return errorAt(j.lineOf(start), "put all rows into one array, as with jq -s add; if each array is a row, add --format jsonl", "more JSON follows the array")
}

func (j *jsonText) readSequence(s *jsonStream) error {
	for {
		if err := j.readDocument(s); err != nil {
			return unlessEOF(err)
		}
		// Objects and arrays may follow each other in a line, as some logs have them. Other values may not, because 007 would be three rows.
		lastLine := j.lineOf(s.end())
		kind, start := s.peek()
		scalarFollows := kind != 0 && kind != '{' && kind != '['
		if scalarFollows && j.lineOf(start) == lastLine {
			return errorAt(lastLine, jsonHint, "the line is not one JSON value")
		}
	}
}

// readDocument adds the next value as a row, or the rows in it.
func (j *jsonText) readDocument(s *jsonStream) error {
	if j.r.opts.RowsFrom != "" {
		return j.readRowsFrom(s)
	}
	row, start, err := s.value()
	if err != nil {
		return err
	}
	advice := ""
	if j.r.rowNumber == 0 && j.onlySpaceFollows(s.end()) {
		if path, length := row.longestArray(3); length > 0 {
			advice = fmt.Sprintf("--rows-from %s posts the elements of that array instead (%d)", shellWord(path), length)
		}
	}
	err = j.addRow(row, start)
	if fault, is := errors.AsType[*Error](err); is && advice != "" {
		fault.Hint = advice + "; if the whole file is one row, " + fault.Hint
	} else if advice != "" {
		j.r.note("the whole file is one row; %s", advice)
	}
	return err
}

func (j *jsonText) onlySpaceFollows(offset int64) bool {
	_, _, err := j.r.linesOf(j.text, place{offset: offset}).nextFilled()
	return err == io.EOF
}

// readRowsFrom adds the elements of the array that Options.RowsFrom names in the next document. The document may be too large
// for memory, so it is parsed again for each level of the path.
func (j *jsonText) readRowsFrom(s *jsonStream) error {
	_, root := s.peek()
	fields, values, err := s.members()
	if err != nil {
		return err
	}
	array, found := findPath(root, j.r.opts.RowsFrom, func(start int64) ([]string, []int64) {
		if start == root {
			return fields, values
		}
		names, starts, failed := j.open(start, s.end()-start).members()
		err = cmp.Or(err, failed)
		return names, starts
	})
	if err != nil {
		return err
	}
	rows := j.open(array, s.end()-array)
	if kind, _ := rows.peek(); !found || kind != '[' {
		return errorAt(j.lineOf(root), "give --rows-from the path of the array, or leave it out; the outermost fields are "+quote(strings.Join(fields, ", ")),
			"the JSON has no array %q", j.r.opts.RowsFrom)
	}
	return rows.eachPart(func(string) error {
		row, start, err := rows.value()
		if err != nil {
			return err
		}
		return j.addRow(row, start)
	})
}

// addRow adds the row that begins at an offset.
func (j *jsonText) addRow(row jsonValue, start int64) error {
	r, line := j.r, j.lineOf(start)
	if r.onlyCounts {
		return r.add(line, nil, nil)
	}
	if _, at, why := board.CheckJSON(row); why != "" {
		return errorAt(j.lineOf(start+int64(at)), jsonHint, "a board cannot store this JSON: %s", why)
	}
	j.compact = jsonscan.AppendCompact(j.compact[:0], row)
	row = j.compact
	if len(r.columns) == 0 {
		return r.add(line, row, nil)
	}
	names, values := fieldsOf(row, r.columns)
	if r.names == nil || !slices.Equal(names, r.names) {
		if err := r.locate(line, names); err != nil {
			return err
		}
	}
	cells := make([]string, len(names))
	for _, c := range r.columns {
		for _, i := range c.positions {
			cells[i] = values[i].text()
		}
	}
	return r.add(line, row, cells)
}

// fieldsOf returns the top-level fields of a row, and the nested ones that the columns name.
func fieldsOf(row jsonValue, columns []*column) (names []string, values []jsonValue) {
	if !row.isObject() {
		return []string{lineColumn}, []jsonValue{row}
	}
	names, values = row.members()
	for _, c := range columns {
		if strings.Contains(c.name, ".") && len(findColumn(names, c.name)) == 0 {
			if value, found := row.find(c.name); found {
				names, values = append(names, c.name), append(values, value)
			}
		}
	}
	return names, values
}
