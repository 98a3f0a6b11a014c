package backlogfile

import (
	"io"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/internal/lazyregexp"
)

// This file finds the delimiter and the header of a table in a sample of its first records. Records above the header are called titles.

const (
	delimiters = ",;\t|"
	// sampleRecords is how many records are searched for the header. Options.HeaderLine reaches further.
	sampleRecords = 100
	// maxTitleRecords is how many records may be taken for a title when no column name marks the header.
	maxTitleRecords = 10
)

// sepLine is a constant: it matches the line with which Excel is told the delimiter.
var sepLine = lazyregexp.New(`^"?(?i:sep)=([\t!#-~])"?[,;\t ]*\n`)

// layout is one way to read a table.
type layout struct {
	dialect
	isSheet  bool
	from     int // the line at which the reading began
	titles   []record
	header   record   // empty if the table has none
	names    []string // Options.Columns, or else the header's cells; nil if the table is empty
	rows     *filledRecords
	named    int // required columns that the header has
	sampled  int // records of the sample below the header
	matching int // the sampled records that are as wide as the header; 0 if the header has only one column
}

// isRegular tells whether the whole sample fits a header of several columns.
func (l layout) isRegular() bool {
	return l.matching > 0 && l.matching == l.sampled && l.rows.fault() == nil
}

// score ranks layouts: first by the required columns found, then by having several columns, then by matching records, then by width.
func (l layout) score() []int {
	return []int{l.named, min(width(l.names), 2), l.matching, width(l.names)}
}

// findLayout tries each delimiter and keeps the one that explains the start of the text best.
func (r *reader) findLayout(text *spool.Spool, format Format) (best layout, _ error) {
	candidates := delimiters
	if format == TSV {
		candidates = "\t,;|" // a file may be called TSV and have another delimiter
	}
	firstLine := r.opts.HeaderLine
	if m := sepLine.FindStringSubmatch(string(headOf(text))); m != nil {
		firstLine, candidates = max(firstLine, 2), m[1]
	}
	if r.opts.Delimiter != "" {
		candidates = r.opts.Delimiter
	}
	above := r.linesOf(text, place{line: 1})
	for above.line < firstLine {
		if _, _, err := above.next(); err == io.EOF {
			break // readTable reports that
		} else if err != nil {
			return best, err
		}
	}
	if first, line, _ := r.linesOf(text, above.place).nextFilled(); strings.Contains(first, "\r") && r.opts.Columns == nil {
		return best, errorAt(line, "save the file again with one kind of line end", "the line has a carriage return, but others end with a line feed")
	}
	for i := range len(candidates) {
		l := r.textLayout(text, above.place, candidates[i], r.opts.Quoting)
		switch {
		case i == 0, l.named > best.named:
			best = l
		case l.named < best.named, width(l.names) < 2: // a lone column is no evidence for a delimiter
		case format == TSV && l.named == best.named && !r.outweighsTabs(l, best):
		case len(l.titles) > len(best.titles) && 2*best.matching > best.sampled:
			// Most records fit the best header so far, so it must not become a title. The new delimiter occurs only inside the cells.
		case l.isRegular() && best.isRegular() && len(l.titles) == len(best.titles):
			return best, errorAt(l.header.line, "name the right one, as in --delimiter "+delimiterWord(l.delimiter),
				"the file is ambiguous: both %q and %q could be between its columns", best.delimiter, l.delimiter)
		case slices.Compare(l.score(), best.score()) > 0:
			best = l
		}
	}
	return best, nil
}

// outweighsTabs tells whether a file that is only called TSV is plainly a table with another delimiter.
func (r *reader) outweighsTabs(other, best layout) bool {
	hasTabs := best.delimiter == '\t' && width(best.names) > 1
	hasClearHeader := len(other.titles) == 0 || other.header.afterBlank
	isPlain := other.isRegular() && hasClearHeader
	return isPlain && !hasTabs && r.opts.Format == ""
}

func delimiterWord(delimiter byte) string {
	if delimiter == '\t' {
		return "tab"
	}
	return shellWord(string(delimiter))
}

// textLayout reads the start of a text with one delimiter.
func (r *reader) textLayout(text *spool.Spool, from place, delimiter byte, quoting Quoting) layout {
	with := func(d dialect) layout {
		l := r.layoutOf(r.recordsOf(text, from, d), false)
		l.dialect, l.from = d, from.line
		return l
	}
	if delimiter == '|' && quoting != QuotingStandard {
		if l := with(dialect{delimiter: '|', spaced: true, unquoted: true, markdown: true}); l.hasMarkdownRule() {
			return l
		}
	}
	l := with(dialect{delimiter: delimiter, unquoted: quoting == QuotingNone})
	if l.spaced = hasSpacedNames(l.header, delimiter); l.spaced {
		l = with(l.dialect)
	}
	return l
}

func (l layout) hasMarkdownRule() bool {
	if l.header.cells == nil || len(l.rows.ahead) == 0 {
		return false
	}
	// One hyphen is enough if the line begins with a bar. Otherwise it may stand for an empty cell.
	cells := l.rows.ahead[0].cells
	hasText := slices.ContainsFunc(cells, func(cell string) bool { return cell != "-" && !ruleCell.MatchString(cell) })
	return isMarkdownRule(cells) || cells[0] == "" && !hasText
}

// ruleCell is a constant: it matches a cell in the line below the header of a Markdown table.
var ruleCell = lazyregexp.New(`^(:-+:?|-+:|--+)?$`)

func isMarkdownRule(cells []string) bool {
	return len(cells) > 1 && !slices.ContainsFunc(cells, func(cell string) bool { return !ruleCell.MatchString(cell) })
}

// hasSpacedNames tells whether a space follows each delimiter of a header.
func hasSpacedNames(header record, delimiter byte) bool {
	names := header.cells[:width(header.cells)]
	spacesAreQuoted := strings.Contains(header.written, string(delimiter)+`"`)
	if len(names) < 2 || delimiter <= ' ' || spacesAreQuoted {
		return false
	}
	return !slices.ContainsFunc(names[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
}

// layoutOf finds the header among the first records of a text or a sheet. With Options.HeaderLine, the source must begin at that line.
func (r *reader) layoutOf(source records, isSheet bool) layout {
	l := layout{isSheet: isSheet, rows: &filledRecords{source: source}}
	sample := l.rows.peek(sampleRecords)
	if len(sample) == 0 {
		return l
	}
	if hasHeader := r.opts.Columns == nil || r.opts.HeaderLine > 0; hasHeader {
		at := 0
		if r.opts.HeaderLine == 0 {
			at = r.findHeader(sample, isSheet)
		}
		l.titles, l.header, l.rows.ahead = sample[:at], sample[at], sample[at+1:]
	}
	if l.names = l.header.cells; r.opts.Columns != nil {
		l.names = r.opts.Columns
	}
	l.named = r.countNamed(l.names)
	columns := width(l.names)
	for _, rec := range l.rows.ahead {
		l.sampled++
		if columns > 1 && len(rec.cells) >= columns && width(rec.cells) <= len(l.names) {
			l.matching++
		}
	}
	return l
}

// findHeader goes by the shape of the records, unless another record has more of the required columns.
func (r *reader) findHeader(sample []record, isSheet bool) int {
	at := countTitles(sample, isSheet)
	most := r.countNamed(sample[at].cells)
	for i, rec := range sample {
		if n := r.countNamed(rec.cells); n > most {
			at, most = i, n
		}
	}
	return at
}

// countNamed counts the required columns that are among the cells.
func (r *reader) countNamed(cells []string) (n int) {
	for _, name := range r.required() {
		if len(findColumn(cells, name)) > 0 {
			n++
		}
	}
	return n
}

// countTitles returns the number of records above the header, which it finds by its shape. Titles are narrower than the table,
// and either have only one cell each or are followed by a blank line.
func countTitles(sample []record, isSheet bool) (titles int) {
	widest := 0
	for i, rec := range sample[:min(len(sample)-1, maxTitleRecords+1)] {
		columns := width(rec.cells)
		// rec is the header if the records above it look like titles, and most of those below it are as wide as rec.
		if columns > widest && (widest == 1 || rec.afterBlank) {
			below, asWide := sample[i+1:], 0
			for _, row := range below {
				hasAllCells := isSheet || len(row.cells) >= columns // a sheet stores no empty cells
				isLikeTitle := widest == 1 && width(row.cells) == 1
				if hasAllCells && !isLikeTitle {
					asWide++
				}
			}
			if 2*asWide > len(below) {
				titles = i
			}
		}
		widest = max(widest, columns)
	}
	return titles
}
