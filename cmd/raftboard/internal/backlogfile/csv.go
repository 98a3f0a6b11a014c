package backlogfile

import (
	"fmt"
	"strings"
)

// maxColumns is the width of a spreadsheet.
const maxColumns = 16_384

// Quoting says what a quote at the start of a cell means.
type Quoting string

// The ways of quoting.
const (
	QuotingStandard Quoting = "standard" // it opens a quoted cell, as in RFC 4180
	QuotingNone     Quoting = "none"     // it is text
)

// scanner splits text into records. It replaces encoding/csv, which either rejects a quote inside
// a cell (5" disk) or, with LazyQuotes, lets an unclosed quote swallow the following rows.
type scanner struct {
	window
	text      string // while a record is read, the unread rest of the window, which is the part of the input in memory
	line      int    // the line at which the window starts
	delimiter byte
	trim      bool // drop the spaces around cells that are not quoted
	quoting   Quoting

	isSheet bool // the text was made from a sheet of a workbook, so each record counts as one line
	columns int  // of the sheet's widest row
}

// skipTo drops the lines above the given one.
func (s *scanner) skipTo(line int) {
	for s.line < line && s.more() {
		if s.isSheet {
			if _, err := s.next(nil); err != nil {
				return // the next read meets the same error, and reports it
			}
		} else if end := strings.IndexByte(s.view(), '\n'); end >= 0 {
			s.skip(end + 1)
			s.line++
		} else {
			s.skip(len(s.view()))
		}
	}
}

// next appends the cells of the next record to cells.
func (s *scanner) next(cells []string) ([]string, error) {
	line := s.line
	view := s.view()
	s.text = view
	cells, err := s.record(cells)
	if err != nil {
		return nil, err
	}
	if s.text == "" && !s.seesEnd() { // the record has used up the view, which is as long as a row may be
		return nil, s.r.rowTooLong(line)
	}
	s.skip(len(view) - len(s.text))
	if s.isSheet {
		s.line = line + 1
	}
	return cells, nil
}

func (s *scanner) record(cells []string) ([]string, error) {
	for len(cells) < maxColumns {
		cell, err := s.cell()
		if err != nil {
			return nil, err
		}
		cells = append(cells, cell)
		if s.text == "" {
			return cells, nil
		}
		end := s.text[0]
		s.text = s.text[1:]
		if end == '\n' {
			s.line++
			return cells, nil
		}
	}
	return nil, errorAt(s.line, "put each row on a line of its own", "the row has more than %d cells", maxColumns)
}

// cell reads up to the next delimiter or line end.
func (s *scanner) cell() (string, error) {
	if body, quoted := strings.CutPrefix(strings.TrimLeft(s.text, " "), `"`); quoted && s.quoting != QuotingNone {
		if end := closingQuote(body); end >= 0 {
			if rest := strings.TrimLeft(body[end+1:], " "); rest == "" || s.endsCell(rest[0]) {
				s.text = rest
				s.line += strings.Count(body[:end], "\n")
				return strings.ReplaceAll(body[:end], `""`, `"`), nil
			}
		}
		// The quote is not closed properly. In TSV it may be plain text, because many programs write TSV without any quoting.
		mayBeText := s.delimiter == '\t' && s.quoting != QuotingStandard
		if !mayBeText {
			within := ""
			if !s.seesEnd() && closingQuote(body) < 0 {
				within = fmt.Sprintf(" within %d bytes, the most that a row may take", s.r.limits.rowBytes)
			}
			return "", errorAt(s.line, `put the whole cell in quotes, and write a quote inside it as ""; if quotes are ordinary text in this file, add --quoting none`,
				"a cell starts with a quote but does not end with one%s", within)
		}
	}
	end := 0
	for end < len(s.text) && !s.endsCell(s.text[end]) {
		end++
	}
	cell := s.text[:end]
	s.text = s.text[end:]
	if s.trim {
		cell = strings.TrimSpace(cell)
	}
	return cell, nil
}

func (s *scanner) endsCell(c byte) bool { return c == s.delimiter || c == '\n' }

// closingQuote returns the offset of the first quote that is not doubled, or -1.
func closingQuote(text string) int {
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			if i+1 == len(text) || text[i+1] != '"' {
				return i
			}
			i++
		}
	}
	return -1
}

// width counts the cells up to the last one that is not blank.
func width(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}
