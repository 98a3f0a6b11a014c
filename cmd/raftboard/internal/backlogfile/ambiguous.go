package backlogfile

import (
	"fmt"
	"strings"
	"unicode"
)

// This file refuses CSV and TSV that can be read in two ways, where a wrong guess would lose rows.
// A title is a line above the header.

// checkTitle refuses a table that may really have a single column. The supposed title would then be its header, and the
// supposed delimiter would be text in its cells. A column name in a flag, or a flag for the layout, settles the question.
func (r *reader) checkTitle(l layout) error {
	delimiter := l.header.rest.delimiter
	settledByFlag := l.named > 0 || r.opts.Delimiter != ""
	hasSureDelimiter := l.header.rest.isSheet || delimiter == '\t'
	if len(l.titles) == 0 || settledByFlag || hasSureDelimiter {
		return nil
	}
	if strings.TrimSpace(l.header.cells[0]) == "" { // as in a Markdown table
		return nil
	}
	// A title with several cells or with a comma is not taken for the header of a single column.
	for _, title := range l.titles {
		if len(title.cells) > 1 || strings.Contains(title.cells[0], ",") {
			return nil
		}
	}
	// A comma as the delimiter, or a blank line above the header, shows a real table. But a space after the delimiter suggests prose.
	likeProse := len(l.header.cells) > 1 && strings.HasPrefix(l.header.cells[1], " ")
	if !likeProse && (delimiter == ',' || l.header.afterBlank) {
		return nil
	}
	first := l.titles[0]
	return errorAt(first.line, fmt.Sprintf("if the file has one column, add --delimiter none; if line %d is the header, add --header-line %[1]d", l.header.line),
		"the file is ambiguous: %s may be the header of a single column, or a title above a table with %q between its columns", quote(first.cells[0]), delimiter)
}

// checkSwallowed refuses a record of several lines if those lines look like rows by themselves. Such a record arises in a file
// without quoting, if one cell happens to start with a quote and a cell in a later line ends with one.
func (r *reader) checkSwallowed(line int, record string, delimiter byte, columns int) error {
	first, rest, _ := strings.Cut(strings.TrimSuffix(record, "\n"), "\n")
	separator := string(delimiter)
	if rest == "" || r.opts.Quoting != "" {
		return nil
	}
	isOneCSVColumn := columns == 1 && delimiter != '\t'
	if isOneCSVColumn || strings.Count(first, separator) != columns-1 {
		return nil
	}
	firstLabel, _, _ := strings.Cut(first, separator) // a label is the first cell of a line
	lines, rows := 0, 0
	for text := range strings.SplitSeq(rest, "\n") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		lines++
		label, _, _ := strings.Cut(text, separator)
		// A row has all columns, and has a label exactly if the first line has one.
		isRow := strings.Count(text, separator) == columns-1 && (label == "") == (firstLabel == "")
		if !isRow {
			continue
		}
		likeProse := strings.HasPrefix(text[len(label):], separator+" ")
		// Commas are common in prose, and CSV usually has quoting. So in CSV a line counts as a row only if its first cell also
		// resembles that of the first line, and no space follows the delimiter.
		if delimiter == '\t' || shapeOf(label) == shapeOf(firstLabel) && !likeProse {
			rows++
		}
	}
	if 2*rows <= lines { // at most half of the lines look like rows
		return nil
	}
	return errorAt(line, "if each line is a row and quotes are ordinary text, add --quoting none; if the cell has several lines, add --quoting standard",
		"the file is ambiguous: a quote opens a cell that ends in line %d, but the lines in it look like rows", line+1+strings.Count(rest, "\n"))
}

// addSpanning counts the cells of a record that span lines.
func (t *tally) addSpanning(line int, cells []string) {
	for _, cell := range cells {
		if strings.Contains(cell, "\n") {
			t.add(line)
		}
	}
}

// noteSpanning reports the cells that span several lines. Some may really be rows between stray quotes, which checkSwallowed has missed.
func (r *reader) noteSpanning(cells tally) {
	if cells.rows == 0 {
		return
	}
	note := r.noteLoss
	if r.opts.Quoting == QuotingStandard { // the user has said that they are cells
		note = r.note
	}
	note("quoted cells span several lines (%v); if each line is a row and quotes are ordinary text, add --quoting none", cells)
}

// shapeOf reduces each run of letters or digits to one sign, so that task-7 and task-12 are alike.
func shapeOf(cell string) string {
	var shape []rune
	for _, c := range cell {
		if unicode.IsDigit(c) {
			c = '0'
		} else if unicode.IsLetter(c) {
			c = 'a'
		}
		if len(shape) == 0 || shape[len(shape)-1] != c {
			shape = append(shape, c)
		}
	}
	return string(shape)
}
