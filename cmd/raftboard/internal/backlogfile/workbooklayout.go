package backlogfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"raftboard/cmd/raftboard/render"
)

// area is a range of cells, with its ends. Lines count from 1 and columns from 0.
type area struct {
	top, bottom, left, right int
	text                     string // the value of a merged range, or the address of a link
}

// areaOf reads B2 or B2:C4. Anything else covers no line.
func areaOf(reference string) area {
	first, last, _ := strings.Cut(reference, ":")
	left, top, err := excelize.CellNameToCoordinates(first)
	right, bottom, lastErr := excelize.CellNameToCoordinates(cmp.Or(last, first))
	if err != nil || lastErr != nil {
		return area{}
	}
	return area{top: min(top, bottom), bottom: max(top, bottom), left: min(left, right) - 1, right: max(left, right) - 1}
}

// areas finds the area that covers a cell while the rows are read from the top.
type areas struct {
	waiting []area  // those that start below the current row
	latest  []*area // for each column, the last area that has started in it
}

func (a *areas) add(one area) { a.waiting = append(a.waiting, one) }

func (a *areas) begin(columns int) {
	slices.SortStableFunc(a.waiting, func(x, y area) int { return x.top - y.top })
	a.latest = make([]*area, columns)
}

func (a *areas) enter(line int) {
	for ; len(a.waiting) > 0 && a.waiting[0].top <= line; a.waiting = a.waiting[1:] {
		next := a.waiting[0]
		for i := next.left; i <= next.right && i < len(a.latest); i++ {
			a.latest[i] = &next
		}
	}
}

// at returns the area that covers a cell of the line that was entered last, or nil.
func (a *areas) at(line, column int) *area {
	if found := a.latest[column]; found != nil && line <= found.bottom {
		return found
	}
	return nil
}

// sheetLayout applies merges, links and hiding to the rows of a sheet while they are read as a table. Unless an option says otherwise
// it changes no value and no key, because posting a file again must find the items that it made before.
type sheetLayout struct {
	*sheetSurvey
	r          *reader
	header     []string
	headerLine int
	lastLine   int // the last one that the table has read
	// steers is true for each column that a flag such as --priority-from reads, unless the column gives the key or the id.
	steers    []bool
	linkNames map[int]string
}

func (s *sheetLayout) begin(line int, header []string) {
	s.header, s.headerLine, s.lastLine = header, line, line
	s.steers = make([]bool, len(header))
	s.linkNames = map[int]string{}
	for _, c := range slices.Concat(s.r.columns, s.r.keyColumns) {
		if c == nil {
			continue
		}
		for _, i := range c.positions {
			s.steers[i] = c != s.r.id && !slices.Contains(s.r.keyColumns, c)
		}
	}
	s.links.begin(len(header))
	s.merges.begin(len(header))
	s.merges.enter(line)
	for i := range header {
		// Such a header often has two lines of names, of which the second would become an item.
		if merge := s.merges.at(line, i); merge != nil && s.r.opts.HeaderLine == 0 {
			s.doubt(mergedHeader, line, i)
		}
	}
}

// enter moves on to a row, and records the text of each merged range that starts there. It must be called for every row below the
// header, because a merged range may start in a row that is skipped.
func (s *sheetLayout) enter(line int, cells []string) {
	s.lastLine = line
	s.links.enter(line)
	s.merges.enter(line)
	for i, cell := range cells[:min(len(cells), len(s.header))] {
		if merge := s.merges.at(line, i); merge != nil && merge.top == line && merge.left == i {
			merge.text = strings.Clone(cell)
		}
	}
}

func (s *sheetLayout) skipsRow(line int) bool { return s.hiddenRows[line] && s.r.opts.SkipHidden }

// fillMerged applies the merged ranges to a row. It returns the cells twice: stored goes into the item's value, and seen is what flags
// such as --priority-from read.
func (s *sheetLayout) fillMerged(line int, cells []string) (stored, seen []string) {
	stored = append(cells, make([]string, max(0, len(s.header)-len(cells)))...)
	seen = slices.Clone(stored)
	for i := range s.header {
		switch merge := s.merges.at(line, i); {
		// There is nothing to fill if the cell is not merged, if its range starts in or above the header, or if it has the text already.
		case merge == nil, merge.top <= s.headerLine, merge.text == stored[i]:
		case s.r.opts.FillMerged:
			stored[i], seen[i] = merge.text, merge.text
		// A flag such as --priority-from reads this column, and gets the merged text. The range must also start in such a column.
		// Otherwise a heading that spans the table would be read as a priority.
		case s.steers[i] && s.steers[merge.left]:
			seen[i] = merge.text
			s.doubt(mergedCell, line, i)
		default:
			s.doubt(mergedCell, line, i)
		}
	}
	return stored, seen
}

func (s *sheetLayout) skipsColumn(column int) bool {
	return s.hiddenColumns[column] && s.r.opts.SkipHidden
}

// appendLink appends the address of a cell's hyperlink to a row's JSON value, as a member of its own, if --links is given.
func (s *sheetLayout) appendLink(value []byte, line, column int) []byte {
	link := s.links.at(line, column)
	if !s.r.opts.Links || link == nil || link.text == "" {
		return value
	}
	value = append(render.AppendString(value, s.linkName(column)), ':')
	return append(render.AppendString(value, link.text), ',')
}

// linkName returns the name of the JSON member that holds a column's hyperlink. The name ends with _link, so it cannot clash with the
// numbered names that memberNames makes for the columns themselves.
func (s *sheetLayout) linkName(column int) string {
	if s.linkNames[column] == "" {
		name := cmp.Or(s.header[column], fmt.Sprint("column_", column+1))
		namesOtherColumn := func(name string) bool {
			first := slices.Index(s.header, name)
			return first >= 0 && first != column
		}
		for slices.Contains(s.header, name+"_link") || namesOtherColumn(name) {
			name = fmt.Sprint(name, "_", column+1)
		}
		s.linkNames[column] = name + "_link"
	}
	return s.linkNames[column]
}
