package backlogfile

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/render"
	"raftboard/internal/system/lazyregexp"
)

// looksLikeData is a constant: it matches a URL or a mail address, neither of which is a likely name for a column.
var looksLikeData = lazyregexp.New(`^https?://|^[^@\s]+@[^@\s]+\.\pL+$`)

// readTable reads CSV, TSV or a sheet. A row becomes a JSON object of strings.
func (r *reader) readTable(l layout) error {
	header, s := l.header.cells, l.header.rest
	// l.err is a fault in the first lines, and l.named is how many of the required columns the header has.
	if header == nil || l.err != nil && l.named < len(r.required()) {
		return l.err
	}
	if err := r.checkTitle(l); err != nil {
		return err
	}
	if len(l.titles) > 0 {
		r.noteLoss("line %d is the header, and the text above it is skipped; --header-line names another line", l.header.line)
	}
	var spanning tally // the cells that span several lines
	spanning.addSpanning(l.header.line, header)
	for i, name := range header {
		header[i] = strings.Clone(strings.TrimSpace(name))
		s.trim = s.trim || header[i] != name // "id, name" shows that spaces are only layout
	}
	if err := r.locate(l.header.line, header); err != nil {
		return err
	}
	if err := r.checkColumns(l.header.line); err != nil {
		return err
	}
	// The user has named neither a column nor the header's line, so nothing confirms that this line is a header at all.
	if l.named == 0 && r.opts.HeaderLine == 0 {
		r.note("line %d names the columns: %s", l.header.line, quote(strings.Join(header, ", ")))
		if slices.ContainsFunc(header, looksLikeData.MatchString) {
			r.noteLoss("line %d looks like data, but is taken as the header; add a line of names above it, or give --format lines", l.header.line)
		}
	}
	if s.isSheet {
		r.sheet.begin(l.header.line, header)
	}
	lastLabel := "" // the first cell of the last row that became an item
	members := r.memberNames(header)
	headerWidth := width(header) // without the empty cells at the end
	var cells []string
	var value []byte
	var short, repeated tally
	for s.more() {
		line, rest := s.line, s.view()
		var err error
		if cells, err = s.next(cells[:0]); err != nil {
			return err
		}
		record := rest[:len(rest)-len(s.text)] // the text that s.next has just consumed
		if s.isSheet {
			r.sheet.enter(line, cells)
		} else if err := r.checkSwallowed(line, record, s.delimiter, len(header)); err != nil {
			return err
		}
		spanning.addSpanning(line, cells)
		switch filled := width(cells); {
		case filled == 0:
			continue
		case s.delimiter == '|' && line == l.header.line+1 && strings.Trim(strings.Join(cells, ""), "-: ") == "":
			continue // the rule below the header of a Markdown table
		case filled > len(header):
			return errorAt(line, fmt.Sprintf("put quotes around a cell that contains %q, or name the real header with --header-line", s.delimiter),
				"the row has %d cells, but the header in line %d has %d", filled, l.header.line, len(header))
		case headerWidth > 1 && slices.Equal(cells[:filled], header[:headerWidth]):
			repeated.add(line)
			continue
		case len(cells) < headerWidth:
			if !s.isSheet { // short rows are normal in a sheet, which stores no empty cells
				if short.rows == 0 && !strings.HasSuffix(record, "\n") {
					return errorAt(line, "copy or export the file again; if the row is complete, add a line break behind it",
						"the file ends after %d of the row's %d cells, so it may be cut off", len(cells), headerWidth)
				}
				short.add(line)
			}
			cells = append(cells, make([]string, headerWidth-len(cells))...)
		}
		// The key's template and the flags read seen, and the value is made from cells. The two differ only for a sheet's merged cells.
		seen := cells
		if s.isSheet {
			if r.sheet.skipsRow(line) {
				r.rowNumber++ // a hidden row counts too, so that {@row} does not depend on the sheet's filter
				continue
			}
			cells, seen = r.sheet.fillMerged(line, cells)
		}
		value = append(value[:0], '{')
		for i, cell := range cells[:min(len(cells), len(header))] {
			isPadding := header[i] == "" && strings.TrimSpace(cell) == ""
			if isPadding || s.isSheet && r.sheet.skipsCell(line, i, cell) {
				continue
			}
			value = append(render.AppendString(append(value, members[i]...), cell), ',')
			if s.isSheet {
				value = r.sheet.appendLink(value, line, i, cell)
			}
			if len(value) > r.limits.rowBytes { // a merged cell or a link can repeat a long text in every column
				return r.rowTooLong(line)
			}
		}
		value = append(value[:max(1, len(value)-1)], '}') // the brace replaces the last comma, if there is one
		items := r.file.Len()
		if err := r.add(line, value, seen); err != nil {
			return err
		}
		if r.file.Len() > items {
			lastLabel = cells[0]
		}
	}
	if slices.Contains([]string{"total", "totals", "grandtotal", "sum"}, strings.TrimSuffix(foldName(lastLabel), ":")) {
		r.note("line %d looks like a row of totals, but it becomes an item like any other row", r.file.Line(r.file.Len()-1))
	}
	if !s.isSheet {
		r.noteSpanning(spanning)
	}
	if short.rows > 0 {
		r.noteLoss("rows with fewer cells than the header get empty ones (%v)", short)
	}
	if repeated.rows > 0 {
		r.noteLoss("rows that repeat the header are skipped (%v)", repeated)
	}
	return nil
}

// memberNames returns `"name":` for each column. A JSON object needs distinct names, so a column
// with no name or a repeated one gets its number appended.
func (r *reader) memberNames(header []string) [][]byte {
	first := map[string]int{} // by name, the number of the first column that has it, counted from 1
	for i, name := range slices.Backward(header) {
		first[name] = i + 1
	}
	members := make([][]byte, len(header))
	for i, name := range header {
		if name == "" {
			name = fmt.Sprintf("column_%d", i+1)
		}
		// Append the column's number for as long as the name belongs to another column.
		for first[name] != 0 && first[name] != i+1 {
			name = fmt.Sprintf("%s_%d", name, i+1)
		}
		if header[i] != "" && name != header[i] {
			r.note("column %d repeats the name %s and is stored as %s", i+1, quote(header[i]), quote(name))
		}
		members[i] = append(render.AppendString(nil, name), ':')
	}
	return members
}

// readLines reads plain lines. A line becomes a JSON string.
func (r *reader) readLines(text window) error {
	if err := r.locate(1, []string{lineColumn}); err != nil {
		return err
	}
	number, padded := 0, false
	for line, whole := range text.lines() {
		number++
		if !whole {
			return r.rowTooLong(number)
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		// The white space is kept, because the line may be the name of a file that has it.
		if !padded && line != strings.TrimSpace(line) {
			padded = true
			r.note("line %d starts or ends with white space, which stays in the value", number)
		}
		if err := r.add(number, render.AppendString(nil, line), []string{line}); err != nil {
			return err
		}
	}
	return nil
}
