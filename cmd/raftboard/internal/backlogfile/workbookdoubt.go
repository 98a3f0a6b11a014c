package backlogfile

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"
)

// Doubts is a set of reasons why a cell of a workbook may not be what the author saw. Such a cell is refused, unless a flag settles it.
// The type is also the value of the flag --as-stored.
type Doubts uint16

// If a cell has several doubts, the first one is reported.
const (
	hiddenColumn Doubts = 1 << iota
	hiddenRow
	blanked
	noResult
	staleResult
	raised
	struck
	escaped
	computedLink
	mergedCell
	mergedHeader
)

// doubtText says why a cell is refused, what mends it, and what --as-stored with the word would read.
type doubtText struct{ word, cause, remedy, asStored string }

// doubtTexts has the texts in the order of the bits.
func doubtTexts() []doubtText {
	const recalculate = "recalculate and save the workbook in a spreadsheet program"
	return []doubtText{
		{"hidden", "is in a hidden column", "add --skip-hidden to leave out hidden rows and columns", "read them too"},
		{"hidden", "is in a row that is hidden or filtered out", "add --skip-hidden to leave out hidden rows and columns", "read them too"},
		{"blanked", "has a number format that hides its value", "clear the cell or its format", "read the value"},
		{"formulas", "has a formula that was never computed", recalculate, "read such cells as empty"},
		{"formulas", "has a formula whose result the workbook marks as not yet computed", recalculate, "read the stored results, which may be just 0"},
		{"raised", "has raised or lowered text, so 10² would become 102", "type it with characters such as ² or ^", "read it as ordinary text"},
		{"struck", "has text that is struck through", "delete it, or leave out finished rows with --done-if", "read it as ordinary text"},
		{"escapes", "has a character that is stored as a code such as _x000D_, and would be garbled", "save the sheet as CSV", "read it all the same"},
		{"links", "has a HYPERLINK formula that computes its address, which --links cannot read", "put the address in a column of its own", "read only its text"},
		{"merged", "is merged with another, and does not store the value that they show", "add --fill-merged to give it that value", "read what it stores"},
		{"merged", "of the header is merged, so the names may take several lines", "name the line of names with --header-line", "take this one"},
	}
}

func doubtWords() string {
	var words []string
	for _, text := range doubtTexts() {
		words = append(words, text.word)
	}
	return strings.Join(slices.Compact(words), ", ")
}

// AsStoredUsage is the help of the flag --as-stored.
func AsStoredUsage() string {
	return "read these `kinds` of workbook cell as they are stored, instead of refusing them: " + doubtWords()
}

// Set adds the doubts that a list of words names.
func (d *Doubts) Set(list string) error {
	for word := range strings.SplitSeq(list, ",") {
		var named Doubts
		for bit, text := range doubtTexts() {
			named.setIf(1<<bit, text.word == strings.TrimSpace(word))
		}
		if named == 0 {
			return fmt.Errorf("%q is none of %s", word, doubtWords())
		}
		*d |= named
	}
	return nil
}

// String is empty, because the flag has no default to show.
func (*Doubts) String() string { return "" }

// Type names the flag's value.
func (*Doubts) Type() string { return "kinds" }

func (d *Doubts) setIf(doubt Doubts, holds bool) {
	if holds {
		*d |= doubt
	}
}

// doubtfulCell is small, because every cell of a sheet may be one. Columns count from 0.
type doubtfulCell struct {
	line   uint32
	column uint16
	doubts Doubts
}

// doubt records those doubts about a cell that no flag has settled. Which cells matter is known only once the table has been read.
func (s *sheetSurvey) doubt(doubts Doubts, line, column int) {
	if doubts &^= s.settled; doubts != 0 {
		s.doubtful = append(s.doubtful, doubtfulCell{uint32(line), uint16(column), doubts})
	}
}

// refusal returns an error for the first doubtful cell that has a part in the items, or nil.
func (s *sheetLayout) refusal() error {
	for _, cell := range s.doubtful {
		line, column := int(cell.line), int(cell.column)
		if doubts := cell.doubts & s.doubtsThatMatter(line, column); doubts != 0 {
			text := doubtTexts()[bits.TrailingZeros16(uint16(doubts))]
			name, _ := excelize.CoordinatesToCellName(column+1, line)
			return errorAt(line, fmt.Sprintf("%s; or add --as-stored %s to %s", text.remedy, text.word, text.asStored), "cell %s %s", name, text.cause)
		}
	}
	return nil
}

// doubtsThatMatter tells which doubts about the cell at a place are a reason to refuse the sheet.
func (s *sheetLayout) doubtsThatMatter(line, position int) Doubts {
	const all = ^Doubts(0)
	isRead := func(c *column) bool { return slices.Contains(c.positions, position) }
	switch {
	case line < s.r.opts.HeaderLine, line > s.headerLine && s.skipsRow(line):
		return 0
	case s.skipsColumn(position) && !slices.ContainsFunc(s.r.columns, isRead):
		return 0
	// A title is not posted, but one that lacks a result may be the real header. A row may count as done because of a wrong result.
	case line < s.headerLine, s.r.file.isDoneLine(line):
		return noResult | staleResult
	case line > s.lastLine: // a fault has ended the table above this line, or it has no header
		return noResult
	}
	return all
}

// isDoneLine tells whether the row in a line was left out by Options.DoneIf.
func (f *File) isDoneLine(line int) bool {
	row, isRow := slices.BinarySearch(f.lines, uint32(line))
	_, isItem := slices.BinarySearch(f.rows, uint32(row))
	return isRow && !isItem
}
