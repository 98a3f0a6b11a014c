package backlogfile

import (
	"io"
	"strings"
)

// maxColumns is the width of a spreadsheet.
const maxColumns = 16_384

// record is a row of a table, as the parser of its format gives it.
type record struct {
	line       int
	cells      []string
	afterBlank bool // a blank row is above it

	// These describe a record of a text.
	ended   bool   // a line end follows it
	written string // its text, if that has a quote
	quotes  quoteUse
}

// records is a text or a sheet. After the last record, next returns io.EOF.
type records interface {
	next() (record, error)
}

// filledRecords leaves out the blank records of a source, and can read ahead.
type filledRecords struct {
	source   records
	ahead    []record
	err      error // what follows ahead
	nextLine int   // behind the last record that was not blank
}

// peek returns the next n records, or fewer if they are very long or the source ends or fails first.
func (f *filledRecords) peek(n int) []record {
	const mostBytes = 16 << 20
	for size := 0; len(f.ahead) < n && f.err == nil && size < mostBytes; {
		var rec record
		if rec, f.err = f.source.next(); f.err != nil {
			break
		}
		if len(rec.cells) > maxColumns {
			f.err = errorAt(rec.line, "put each row on a line of its own", "the row has more than %d cells", maxColumns)
		} else if width(rec.cells) > 0 {
			rec.afterBlank = rec.line > f.nextLine
			f.nextLine = rec.line + 1 + strings.Count(rec.written, "\n")
			f.ahead = append(f.ahead, rec)
			for _, cell := range rec.cells {
				size += len(cell)
			}
		}
	}
	return f.ahead[:min(n, len(f.ahead))]
}

func (f *filledRecords) next() (record, error) {
	if len(f.peek(1)) == 0 {
		return record{}, f.err
	}
	rec := f.ahead[0]
	f.ahead = append(f.ahead[:0], f.ahead[1:]...)
	return rec, nil
}

// fault returns the error that ended the reading ahead, if there was one.
func (f *filledRecords) fault() error {
	if f.err == io.EOF {
		return nil
	}
	return f.err
}

// width counts the cells up to the last one that is not blank.
func width(cells []string) int {
	n := len(cells)
	for n > 0 && isBlank(cells[n-1]) {
		n--
	}
	return n
}

// countFilled counts the cells that are not blank.
func countFilled(cells []string) (n int) {
	for _, cell := range cells {
		if !isBlank(cell) {
			n++
		}
	}
	return n
}

func isBlank(cell string) bool { return strings.TrimSpace(cell) == "" }
