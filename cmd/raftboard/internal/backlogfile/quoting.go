package backlogfile

import (
	"cmp"
	"strings"
	"unicode"
)

// Quoting says what a quote at the start of a cell means. It is the same for the whole file.
type Quoting string

// The ways of quoting.
const (
	QuotingStandard Quoting = "standard" // it opens a quoted cell, as in RFC 4180
	QuotingNone     Quoting = "none"     // it is text
)

const quoteHint = `put the whole cell in quotes, with no space behind them, and write a quote inside it as ""; if quotes are ordinary text in this file, add --quoting none`

// quoteUse says where a record has quotes.
type quoteUse struct {
	around  bool // a cell is in quotes
	doubled bool // such a cell has a quote of its own
	bare    bool // a cell that is not in quotes has one
}

// checkQuotes refuses a record unless its cells, written again, give its text. So an unclosed quote cannot swallow the rows below it.
func (rec *record) checkQuotes(d dialect) error {
	rest := rec.written
	for i, cell := range rec.cells {
		if d.spaced {
			rest = strings.TrimLeftFunc(rest, unicode.IsSpace)
		}
		written, hasQuote := cell, strings.Contains(cell, `"`)
		if strings.HasPrefix(rest, `"`) {
			written = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
			rec.quotes.around = true
			rec.quotes.doubled = rec.quotes.doubled || hasQuote
		} else {
			rec.quotes.bare = rec.quotes.bare || hasQuote
			if d.spaced {
				rec.cells[i] = strings.TrimSpace(cell)
			}
		}
		if !strings.HasPrefix(rest, written) {
			line := rec.line - 1 + lineAt(rec.written, len(rec.written)-len(rest))
			return errorAt(line, quoteHint, "a cell starts with a quote but does not end with one")
		}
		rest = rest[min(len(written)+1, len(rest)):]
	}
	return nil
}

// quoteEvidence finds out whether the quotes of a file may be ordinary text. Many programs write TSV, and some CSV, without any quoting.
// A cell of theirs that begins and ends with a quote would lose both, or run on into the rows below.
type quoteEvidence struct {
	delimiter byte
	columns   int
	settled   bool // by a flag or the header

	encloses               bool // some record makes sense only if quotes enclose cells
	around, bare, spanning int  // the first line of each kind, or 0
}

func (e *quoteEvidence) add(rec record) {
	if rec.quotes.bare {
		e.bare = cmp.Or(e.bare, rec.line)
	}
	isDecided := e.settled || e.encloses && e.delimiter != '\t'
	if !rec.quotes.around || isDecided {
		return
	}
	e.around = cmp.Or(e.around, rec.line)
	areRows := e.linesAreRows(rec.written)
	if areRows && strings.Contains(rec.written, "\n") {
		e.spanning = cmp.Or(e.spanning, rec.line)
	}
	e.encloses = e.encloses || rec.quotes.doubled || !areRows
}

// linesAreRows tells whether each line of a record would be a row of the table, if quotes were text.
func (e *quoteEvidence) linesAreRows(written string) bool {
	delimiter := string(e.delimiter)
	// In CSV, a cell of several lines is far likelier than stray quotes if the file has one column, or the line is prose.
	isSpanningCSV := e.delimiter != '\t' && strings.Contains(written, "\n")
	if isSpanningCSV && (e.columns == 1 || strings.Contains(written, delimiter+" ")) {
		return false
	}
	lines := strings.Split(written, "\n")
	if e.delimiter == '\t' { // a cell seldom has tabs, so the two lines with its quotes are evidence enough
		lines = []string{lines[0], lines[len(lines)-1]}
	}
	for _, line := range lines {
		cells, filled := 1+strings.Count(line, delimiter), 1+strings.Count(strings.TrimRight(line, delimiter), delimiter)
		if !isBlank(line) && (cells < e.columns || filled > e.columns) {
			return false
		}
	}
	return true
}

// check refuses a file that is a table in both readings. Plain CSV is not, because its writers may put any cell in quotes.
// TSV so often has no quoting that one record which needs it does not outweigh another that speaks against it.
func (e *quoteEvidence) check() error {
	const hint = "if quotes are ordinary text in this file, add --quoting none; if they enclose cells, add --quoting standard"
	switch isTSV := e.delimiter == '\t'; {
	case e.around == 0, e.encloses && !isTSV:
		return nil
	case e.spanning > 0:
		return errorAt(e.spanning, hint, "the file is ambiguous: a quote opens a cell of several lines, but those lines look like rows")
	case e.bare > 0:
		return errorAt(e.around, hint, "the file is ambiguous: a cell is in quotes, but line %d has a quote as ordinary text", e.bare)
	case isTSV && !e.encloses:
		return errorAt(e.around, hint, "the file is ambiguous: a cell is in quotes that it does not need, so they may be part of its text")
	}
	return nil
}
