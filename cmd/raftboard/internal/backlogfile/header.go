package backlogfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"raftboard/internal/lazyregexp"
)

// This file refuses a table whose header may be another line than layout.go has found. A wrong header would lose rows.

// Each is a constant. A number may also be an amount, a date or a time. An address is a URL, a mail address or the name of a file.
// An id is a UUID or a hash.
var (
	number  = lazyregexp.New(`^[^\pL\pN]*\pN[^\pL]*([eETZ][^\pL]*)*$`)
	address = lazyregexp.New(`^https?://|^[^@\s]+@[^@\s]+\.\pL+$|/.*\.\pL{2,4}$|(?i)\.(jpe?g|png|pdf|txt|md|wav|mp[34])$`)
	longID  = lazyregexp.New(`^[[:xdigit:]-]{24,}$`)
)

// checkHeader is for a table whose header the user has neither located nor replaced.
func (r *reader) checkHeader(l layout) error {
	if err := checkTitlesAreNoRows(l); err != nil || l.named > 0 { // a column that a flag names confirms the header
		return err
	}
	if err := cmp.Or(r.checkTitleIsNoHeader(l), checkTitlesAreSetApart(l)); err != nil {
		return err
	}
	line, names := l.header.line, l.header.cells
	for column, name := range names {
		if kind := cmp.Or(kindOfData(name), recursBelow(l, column)); kind != "" {
			example := "--columns " + exampleNames(width(names))
			ifHeader := fmt.Sprintf("if this line is the header, add --header-line %d", line)
			if len(l.titles) > 0 {
				example += fmt.Sprintf(", and if line %d is a title, also add --header-line %[1]d", l.titles[len(l.titles)-1].line)
				ifHeader = fmt.Sprintf("otherwise name its header, as in --header-line %d or --header-line %d", l.titles[0].line, line)
			}
			return errorAt(line, fmt.Sprintf("if the table has no header, name its columns, as in %s; %s", example, ifHeader),
				"the first row may be data and not a header, because it has %s: %s", kind, quote(name))
		}
	}
	// A row of group names has gaps, where the names below it have none. The first column often has no name, because it is an index.
	if below := l.rows.peek(1); len(below) == 1 && hasGapAbove(names, below[0].cells) {
		return errorAt(line, fmt.Sprintf("add --header-line %d or --header-line %d; if the table has no header, name its columns with --columns", line, below[0].line),
			"the file is ambiguous: this line leaves columns without a name, so line %d may be the header", below[0].line)
	}
	return nil
}

// kindOfData says why a cell is an unlikely name for a column, or returns "".
func kindOfData(cell string) string {
	cell = strings.TrimSpace(cell)
	switch {
	case number.MatchString(cell):
		return "a number"
	case address.MatchString(cell):
		return "an address"
	case longID.MatchString(cell):
		return "an id"
	case isSentence(cell):
		return "a sentence"
	}
	return ""
}

// recursBelow is like kindOfData for a name that is also a value of its column, as a label or a status is.
func recursBelow(l layout, column int) string {
	name := l.header.cells[column]
	for _, rec := range l.rows.ahead {
		hasName := column < len(rec.cells) && rec.cells[column] == name && !isBlank(name)
		if hasName && !repeatsNames(rec.cells, l.header.cells) {
			return fmt.Sprintf("the same cell as line %d", rec.line)
		}
	}
	return ""
}

func isSentence(cell string) bool {
	const mostWords, mostLetters = 4, 60 // of a name
	words := len(strings.Fields(cell))
	last, _ := utf8.DecodeLastRuneInString(cell)
	// One word with a mark is a name, such as "No." or "Done?". A period after two is an abbreviation, as in "Order no.".
	endsWithMark := words > 1 && strings.ContainsRune("?!؟", last)
	endsWithPeriod := words > 2 && last == '.'
	hasEndWithoutSpaces := strings.ContainsRune("。？！।", last)
	isLong := words > mostWords || utf8.RuneCountInString(cell) > mostLetters
	hasEnd := endsWithMark || endsWithPeriod || hasEndWithoutSpaces
	return hasEnd || isLong
}

func exampleNames(columns int) string {
	names := strings.Split("abcdefgh", "")
	if columns > len(names) {
		return "a,b,c,…"
	}
	return strings.Join(names[:columns], ",")
}

// hasGapAbove tells whether a header lacks a name, other than its first, above a row that has nothing but names.
func hasGapAbove(header, below []string) bool {
	below = below[:width(below)]
	hasData := slices.ContainsFunc(below, func(cell string) bool { return kindOfData(cell) != "" })
	if hasData || countFilled(below) <= countFilled(header)+1 {
		return false
	}
	for i := 1; i < len(below); i++ {
		if isUnnamed := i >= len(header) || isBlank(header[i]); isUnnamed && !isBlank(below[i]) {
			return true
		}
	}
	return false
}

// checkTitlesAreSetApart refuses to skip lines that may be rows with empty cells. A title is one line that asks nothing, or a
// blank line follows it, or its lines are comments.
func checkTitlesAreSetApart(l layout) error {
	areComments := !slices.ContainsFunc(l.titles, func(title record) bool { return !strings.HasPrefix(title.cells[0], "#") })
	if areComments || l.header.afterBlank {
		return nil
	}
	first := l.titles[0]
	if len(l.titles) == 1 && !strings.ContainsAny(first.cells[0], "?？") {
		return nil
	}
	return errorAt(first.line, fmt.Sprintf("name the header, as in --header-line %d or --header-line %d; if the table has none, name its columns with --columns", first.line, l.header.line),
		"the file is ambiguous: the lines above line %d may be a title, or a part of the table", l.header.line)
}

// checkTitlesAreNoRows refuses to skip a line that fills as many cells as the header does, unless a blank line sets it apart.
// The supposed header may be a row that happens to have a column's name in it.
func checkTitlesAreNoRows(l layout) error {
	if isLoneTitle := len(l.titles) == 1 && countFilled(l.titles[0].cells) == 1; isLoneTitle || l.header.afterBlank {
		return nil
	}
	for _, title := range slices.Backward(l.titles) {
		if countFilled(title.cells) >= countFilled(l.header.cells) {
			return errorAt(title.line, fmt.Sprintf("if line %d is the header, add --header-line %[1]d; otherwise name columns that line %d has", l.header.line, l.titles[0].line),
				"the file is ambiguous: this line looks like a row, but it is above line %d, which looks like the header", l.header.line)
		}
		if title.afterBlank {
			break
		}
	}
	return nil
}

// checkTitleIsNoHeader refuses a table that may really have a single column. The supposed title would then be its header, and the
// supposed delimiter would be text in its cells.
func (r *reader) checkTitleIsNoHeader(l layout) error {
	hasSureDelimiter := l.isSheet || r.file.Format == TSV || r.opts.Delimiter != ""
	if len(l.titles) == 0 || hasSureDelimiter || l.markdown {
		return nil
	}
	// A title with several cells or with a comma outside quotes is not taken for the header of a single column.
	for _, title := range l.titles {
		if len(title.cells) > 1 || strings.Contains(title.cells[0], ",") && !title.quotes.around {
			return nil
		}
	}
	// A comma as the delimiter, or a blank line above the header, shows a real table. But a space after the delimiter suggests prose.
	if !l.spaced && (l.delimiter == ',' || l.header.afterBlank) {
		return nil
	}
	first := l.titles[0]
	return errorAt(first.line, fmt.Sprintf("if the file has one column, add --delimiter none; if line %d is the header, add --header-line %[1]d", l.header.line),
		"the file is ambiguous: %s may be the header of a single column, or a title above a table with %q between its columns", quote(first.cells[0]), l.delimiter)
}
