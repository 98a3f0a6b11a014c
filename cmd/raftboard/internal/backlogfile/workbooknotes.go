package backlogfile

import (
	"fmt"

	"github.com/xuri/excelize/v2"
)

// difference is a way in which the items can differ from what the author of a sheet saw.
type difference int

const (
	uncomputed difference = iota
	staleResult
	volatileResult
	errorValue
	linkFormula
	numberFormat
	partialDate
	conditionalFormat
	struckThrough
	raisedText
	escapedText
	misplaced
	commented
	drawn
	mergedCell
	mergedSteering
	mergedHeader
	linked
	hiddenColumn
	skippedColumn
	differenceCount
)

// note returns the text for the user, as a format whose %v takes a cellTally.
func (d difference) note() string {
	return [differenceCount]string{
		uncomputed:        "the workbook has formulas without a stored result, which are read as empty (%v); saving it in a spreadsheet program computes them",
		staleResult:       "the workbook has not been recalculated, so the stored results of formulas may be out of date or just 0 (%v); recalculate and save it in a spreadsheet program",
		volatileResult:    "formulas that use the time, random numbers or another workbook give the result of the last save (%v)",
		errorValue:        "errors such as #N/A are posted as that text (%v)",
		linkFormula:       "a HYPERLINK formula that computes its address gives only its label (%v); put the address in a column of its own",
		numberFormat:      "cells are posted as stored, without the rounding, unit or text of their format, so 25%% is 0.25 (%v); to post what the sheet shows, save it as CSV",
		partialDate:       "dates and times are posted in full where the sheet shows only a part or no valid date (%v); to post what the sheet shows, save it as CSV",
		conditionalFormat: "conditional formats that strike out cells or change their numbers are not applied (%v)",
		struckThrough:     "text that is struck through is posted like any other (%v); delete it, or leave out finished rows with --done-if",
		raisedText:        "superscripts and subscripts become ordinary text, so 10² is 102 (%v)",
		escapedText:       "characters that are stored as codes such as _x000D_ stay codes or are lost (%v); to post what the sheet shows, save it as CSV",
		misplaced:         "cells are stored out of order, so they may be read in another row or column (%v); save the workbook in a spreadsheet program",
		commented:         "comments are not posted (%v)",
		drawn:             "pictures, charts, text boxes and check boxes are not posted (%v)",
		mergedCell:        "only the first cell of a merged range has the range's value (%v); --fill-merged gives it to the others",
		mergedSteering:    "a merged prerequisite, assignee, priority or status applies to each row of its range (%v); --fill-merged also puts it into their values",
		mergedHeader:      "a merged header names only its first column, and a second row of names becomes an item (%v); --header-line names another line",
		linked:            "hyperlinks give only their text (%v); --links adds their addresses",
		hiddenColumn:      "the cells of hidden columns are posted too (%v); --skip-hidden leaves them out",
		skippedColumn:     "the cells of hidden columns are left out (%v)",
	}[d]
}

// differences is a set of difference values, with one bit for each.
type differences uint32

func (set *differences) setIf(d difference, holds bool) {
	if holds {
		*set |= 1 << d
	}
}

// cellTally counts the cells that a note is about.
type cellTally struct{ cells, line, column int }

// add counts one cell. Columns are numbered from 0.
func (t *cellTally) add(line, column int) {
	t.cells++
	if t.cells == 1 {
		t.line, t.column = line, column
	}
}

func (t cellTally) String() string {
	if name, err := excelize.CoordinatesToCellName(t.column+1, t.line); err == nil {
		return fmt.Sprintf("%d, the first in cell %s", t.cells, name)
	}
	return fmt.Sprint(t.cells)
}

// noteDifferences reports what the survey of the sheet and the reading of its rows have found.
func (s *sheetLayout) noteDifferences() {
	switch {
	case s.hidden.rows == 0:
	case s.r.opts.SkipHidden:
		s.r.noteLoss("rows that are hidden or filtered out are skipped (%v)", s.hidden)
	default:
		s.r.note("rows that are hidden or filtered out become items too (%v); --skip-hidden leaves them out", s.hidden)
	}
	for d, cells := range s.found {
		if cells.cells > 0 {
			s.r.noteLoss(difference(d).note(), cells)
		}
	}
}
