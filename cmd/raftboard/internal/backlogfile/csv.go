package backlogfile

import "strings"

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
	text      string // what is left to read
	line      int    // the line at which text starts
	delimiter byte
	trim      bool // drop the spaces around cells that are not quoted
	quoting   Quoting

	// A sheet of a workbook has rows in place of text.
	isSheet bool
	rows    [][]string
	columns int // of its widest row
}

func (s *scanner) more() bool { return s.text != "" || len(s.rows) > 0 }

// skipTo drops the lines above the given one.
func (s *scanner) skipTo(line int) {
	for ; s.line < line && s.more(); s.line++ {
		if s.isSheet {
			s.rows = s.rows[1:]
		}
		_, s.text, _ = strings.Cut(s.text, "\n")
	}
}

// next appends the cells of the next record to cells.
func (s *scanner) next(cells []string) ([]string, error) {
	if s.isSheet {
		cells, s.rows, s.line = append(cells, s.rows[0]...), s.rows[1:], s.line+1
		return cells, nil
	}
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
		if s.delimiter != '\t' || s.quoting == QuotingStandard { // many programs write TSV without any quoting
			return "", errorAt(s.line, `put the whole cell in quotes, and write a quote inside it as ""; if quotes are ordinary text in this file, add --quoting none`,
				"a cell starts with a quote but does not end with one")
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
