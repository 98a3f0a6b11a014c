package backlogfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"strings"

	"raftboard/cmd/raftboard/internal/spool"
)

// dialect is one way to split a text into cells.
type dialect struct {
	delimiter byte // '\n' for a single column
	spaced    bool // the spaces around cells are layout, as in "id, name"
	unquoted  bool // a quote is like any other character
	markdown  bool // a line of hyphens follows the header, and \| is a | inside a cell
}

// recordsOf returns the records of a text from some line on.
func (r *reader) recordsOf(text *spool.Spool, from place, d dialect) records {
	if d.unquoted {
		return &unquotedRecords{r.linesOf(text, from), d}
	}
	limiter := r.limitRows(text, from.offset)
	parser := csv.NewReader(buffered(limiter, text.Size()))
	parser.Comma, parser.TrimLeadingSpace, parser.FieldsPerRecord = rune(d.delimiter), d.spaced, -1
	if d.delimiter == '\n' {
		parser.Comma = '\uffff' // the library needs a delimiter, and this one is no character
	}
	// The strict mode refuses a quote inside a cell, as in 5" disk. This one accepts too much, so checkQuotes follows it.
	parser.LazyQuotes = true
	return &csvRecords{r: r, dialect: d, text: text, start: from.offset, place: from, limiter: limiter, parser: parser}
}

// csvRecords reads a text in which quotes enclose cells.
type csvRecords struct {
	r *reader
	dialect
	text    *spool.Spool
	start   int64 // where the parser began
	place         // behind the last record
	limiter *rowLimiter
	parser  *csv.Reader
}

func (c *csvRecords) next() (record, error) {
	cells, parseErr := c.parser.Read()
	if parseErr != nil && !errors.Is(parseErr, errLongRow) {
		return record{}, parseErr
	}
	end := c.start + c.parser.InputOffset()
	written, err := c.text.Record(c.offset, end)
	if err != nil {
		return record{}, diskError(err)
	}
	body := bytes.TrimLeft(written, "\n") // the library skips empty lines
	rec := record{line: c.line + len(written) - len(body), cells: cells, ended: bytes.HasSuffix(body, []byte("\n"))}
	c.place = place{end, c.line + bytes.Count(written, []byte("\n"))}
	c.limiter.rowBegins(end)
	if bytes.ContainsRune(body, '"') {
		rec.written = strings.TrimSuffix(string(body), "\n")
	}
	switch {
	case parseErr != nil && strings.Contains(rec.written, "\n"):
		return rec, errorAt(rec.line, quoteHint, "a cell starts with a quote but does not end with one within %d bytes, the most that a row may take", c.r.limits.rowBytes)
	case parseErr != nil:
		return rec, c.r.rowTooLong(rec.line)
	case rec.written != "":
		err = rec.checkQuotes(c.dialect)
	case c.spaced:
		trimAll(cells)
	}
	return rec, err
}

// unquotedRecords reads a text in which quotes are like any other character.
type unquotedRecords struct {
	lines *lineReader
	dialect
}

func (u *unquotedRecords) next() (record, error) {
	from := u.lines.offset
	text, line, err := u.lines.next()
	if err != nil {
		return record{}, err
	}
	ended := u.lines.offset-from > int64(len(text))
	if u.markdown {
		text = strings.ReplaceAll(text, `\|`, "\x00") // no text has a NUL
	}
	cells := strings.SplitN(text, string(u.delimiter), maxColumns+1)
	for i := 0; u.markdown && i < len(cells); i++ {
		cells[i] = strings.ReplaceAll(cells[i], "\x00", "|")
	}
	if u.spaced {
		trimAll(cells)
	}
	return record{line: line, cells: cells, ended: ended}, nil
}

func trimAll(cells []string) {
	for i, cell := range cells {
		cells[i] = strings.TrimSpace(cell)
	}
}
