package backlogfile

import (
	"fmt"
	"slices"
	"strings"
)

// table turns the records below a header into items. A row becomes a JSON object of strings.
type table struct {
	r *reader
	layout
	width   int      // of names, without the blank ones at the end
	members [][]byte // `"name":` for each column
	value   []byte
	strays  tally
}

// readTable reads CSV, TSV or a sheet.
func (r *reader) readTable(l layout) error {
	// A fault in the first lines explains more than a column that is missing because of it.
	switch fault := l.rows.fault(); {
	case fault != nil && (l.names == nil || l.named < len(r.required())):
		return fault
	case l.names == nil && r.opts.HeaderLine > 0:
		return errorAt(0, "correct --header-line", "the input ends above line %d", r.opts.HeaderLine)
	case l.names == nil:
		return nil
	case r.opts.Columns != nil && l.header.line > l.from: // the names would replace the next line, which may be a row
		return errorAt(l.from, "name the line that --columns replaces, which is the header or the end of a title; if there is neither, leave out --header-line",
			"--header-line names a blank line")
	}
	t := &table{r: r, layout: l, width: width(l.names)}
	t.names = slices.Clone(l.names)
	trimAll(t.names)
	if err := t.readHeader(); err != nil {
		return err
	}
	t.members = r.memberNames(t.names)
	var rule record
	if t.markdown {
		rule, _ = l.rows.next() // the line of hyphens, which the layout has seen
	}
	// A program that puts the header in quotes also does so with the cells that need it.
	quotes := quoteEvidence{delimiter: l.delimiter, columns: len(t.names), settled: r.opts.Quoting != "" || l.header.quotes.around}
	for isFirst := true; ; isFirst = false {
		rec, err := l.rows.next()
		if err = unlessEOF(err); err != nil {
			return err
		} else if rec.cells == nil {
			break
		}
		quotes.add(rec)
		if t.markdown && (isMarkdownRule(rec.cells) || slices.Equal(rec.cells, rule.cells)) {
			return errorAt(rec.line, "put each table into a file of its own", "a second Markdown table begins above this line")
		}
		if err := t.readRow(rec, isFirst); err != nil {
			return err
		}
	}
	if t.strays.rows > 0 {
		r.noteLoss("--stray-rows skips rows (%v)", t.strays)
	}
	return quotes.check()
}

func (t *table) readHeader() error {
	r, line := t.r, t.header.line
	if err := r.locate(line, t.names); err != nil {
		return err
	}
	if err := r.checkColumns(line); err != nil {
		return err
	}
	if r.opts.HeaderLine == 0 && r.opts.Columns == nil {
		if err := r.checkHeader(t.layout); err != nil {
			return err
		}
		if len(t.titles) > 0 {
			r.noteLoss("line %d is the header, and the text above it is skipped; --header-line names another line", line)
		}
		if t.named == 0 {
			r.note("line %d names the columns: %s", line, quote(strings.Join(t.names[:t.width], ", ")))
		}
	}
	if t.isSheet {
		r.sheet.begin(line, t.names)
	}
	return nil
}

func (t *table) readRow(rec record, isFirst bool) error {
	r := t.r
	if t.isSheet {
		r.sheet.enter(rec.line, rec.cells)
		if r.sheet.skipsRow(rec.line) {
			r.rowNumber++ // a hidden row counts too, so that {@row} does not depend on the sheet's filter
			return nil
		}
	}
	if skip, err := t.skipsStray(rec, isFirst); skip || err != nil {
		return err
	}
	if err := t.checkWidth(rec); err != nil {
		return err
	}
	cells := append(rec.cells, make([]string, max(0, t.width-len(rec.cells)))...)
	// The key's template and the flags read seen, and the value is made from cells. The two differ only for a sheet's merged cells.
	seen := cells
	if t.isSheet {
		cells, seen = r.sheet.fillMerged(rec.line, cells)
	}
	value := append(t.value[:0], '{')
	for i, cell := range cells[:min(len(cells), len(t.names))] {
		isPadding := t.names[i] == "" && isBlank(cell)
		if isPadding || t.isSheet && r.sheet.skipsColumn(i) {
			continue
		}
		value = append(appendString(append(value, t.members[i]...), cell), ',')
		if t.isSheet {
			value = r.sheet.appendLink(value, rec.line, i)
		}
		if len(value) > r.limits.rowBytes { // a merged cell or a link can repeat a long text in every column
			return r.rowTooLong(rec.line)
		}
	}
	t.value = append(value[:max(1, len(value)-1)], '}') // the brace replaces the last comma, if there is one
	return r.add(rec.line, t.value, seen)
}

// checkWidth refuses a row whose cells cannot be matched with the columns. Blank cells at the end of a long row do no harm.
func (t *table) checkWidth(rec record) error {
	isLong := len(rec.cells) > len(t.names) && width(rec.cells) > t.width
	isShort := len(rec.cells) < t.width && !t.isSheet // a sheet stores no empty cells
	if !isLong && (!isShort || t.r.opts.PadRows) {
		return nil
	}
	has := fmt.Sprintf("the header in line %d has", t.header.line)
	if t.r.opts.Columns != nil {
		has = "--columns names"
	}
	switch {
	case isLong:
		return errorAt(rec.line, t.longRowHint(), "the row has %d cells, but %s %d", len(rec.cells), has, len(t.names))
	case !rec.ended:
		return errorAt(rec.line, "copy or export the file again; if the row is complete, add --pad-rows",
			"the file ends after %d of the row's %d cells, so it may be cut off", len(rec.cells), t.width)
	case strings.Contains(rec.written, "\n"):
		return errorAt(rec.line, "if quotes are ordinary text in this file, add --quoting none; if the row lacks only its last cells, add --pad-rows",
			"a quote opens a cell of several lines, and then the row has %d of %d cells", len(rec.cells), t.width)
	}
	return errorAt(rec.line, "complete or remove the row; if it lacks only its last cells, --pad-rows makes those empty",
		"the row has %d of the %d cells that %s", len(rec.cells), t.width, has)
}

func (t *table) longRowHint() string {
	quoteIt := fmt.Sprintf("put quotes around a cell that contains %q", t.delimiter)
	switch {
	case t.isSheet:
		return "give --columns a name for each column"
	case t.markdown:
		return `write \| for a | inside a cell`
	case len(t.names) == 1:
		return "if the file has one column, add --delimiter none; otherwise " + quoteIt + ", or name the header with --header-line"
	}
	return quoteIt + "; or correct --delimiter or --header-line; or name all columns with --columns and --header-line"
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
		members[i] = append(appendString(nil, name), ':')
	}
	return members
}
