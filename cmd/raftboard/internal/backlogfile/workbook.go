package backlogfile

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"raftboard/cmd/raftboard/internal/spool"
)

const saveAsCSVHint = "if you trust the workbook, save the sheet as CSV"

// readWorkbook reads one sheet of an .xlsx file as a table. Its rows count as lines.
func (r *reader) readWorkbook(raw *spool.Spool) error {
	s, err := r.unpackSheet(raw)
	switch _, explained := errors.AsType[*Error](err); {
	case errors.Is(err, errLongElement):
		return errorAt(0, saveAsCSVHint, "a cell or another element of the workbook takes more than %d bytes", r.limits.rowBytes)
	case err != nil && !explained:
		return damagedWorkbook(err)
	case s == nil || err != nil:
		return err
	}
	err = r.readSheet(s)
	// A doubtful cell comes first, because it may be why the table is at fault: a formula without a result leaves a key empty.
	return cmp.Or(r.sheet.refusal(), err)
}

func damagedWorkbook(cause any) error {
	return errorAt(0, damagedHint, "the workbook is cut off or damaged: %v", cause)
}

// unpackSheet returns the rows of the chosen sheet, or nil if no sheet has data.
func (r *reader) unpackSheet(raw *spool.Spool) (_ *sheetRecords, err error) {
	defer func() {
		if cause := recover(); cause != nil { // the library trusts the indexes in a file
			err = damagedWorkbook(cause)
		}
	}()
	parts, err := r.openArchive(raw)
	if err != nil {
		return nil, err
	}
	var book *excelize.File
	// With both limits equal, the library writes no temporary files.
	options := excelize.Options{UnzipSizeLimit: r.limits.fileBytes, UnzipXMLSizeLimit: r.limits.fileBytes}
	if parts.unpacked > int64(r.limits.memoryBytes) {
		if options.TmpDir, err = copyToFolder(raw, parts.unpacked); err != nil && r.opts.NoDisk != nil {
			r.opts.NoDisk(err)
		}
	}
	if options.TmpDir == "" {
		book, err = excelize.OpenReader(raw.Reader(), options)
	} else {
		defer func() { _ = os.RemoveAll(options.TmpDir) }()
		options.UnzipXMLSizeLimit = int64(r.limits.memoryBytes)
		book, err = excelize.OpenFile(filepath.Join(options.TmpDir, copyName), options)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = book.Close() }()
	survey, err := surveyBook(book, parts)
	if err != nil {
		return nil, err
	}
	sheet, err := r.chooseSheet(book, survey)
	if err != nil || sheet == nil {
		return nil, err
	}
	rows, err := r.sheetRows(book, sheet, raw.Size())
	if options.TmpDir != "" && checkRoom(options.TmpDir, 1<<20) != nil {
		return nil, errorAt(0, "set "+spool.DirVariable()+" to a folder with more room", "%s filled up while the workbook was read", spool.Dir())
	}
	return rows, err
}

// sheetRows writes the cells of a sheet to a spool.
func (r *reader) sheetRows(book *excelize.File, survey *sheetSurvey, packedBytes int64) (*sheetRecords, error) {
	if err := r.checkUnpacked(survey.bytes, packedBytes, saveAsCSVHint); err != nil {
		return nil, err
	}
	if survey.longLine > 0 {
		return nil, r.rowTooLong(survey.longLine)
	}
	r.sheet = &sheetLayout{sheetSurvey: survey, r: r}
	cells, err := newCellReader(book)
	if err != nil {
		return nil, err
	}
	// Two readers go through the sheet in step. One gives the stored values, and the other the text that a spreadsheet shows.
	stored, err := book.Rows(survey.name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stored.Close() }()
	shown, err := book.Rows(survey.name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = shown.Close() }()
	const bytesPerCell = 16
	rows := &sheetRecords{rows: r.newSpool()}
	for line, size := 1, int64(0); stored.Next() && shown.Next(); line++ {
		row, err := stored.Columns(excelize.Options{RawCellValue: true})
		formatted, formatErr := shown.Columns()
		if err := errors.Join(err, formatErr, r.opts.Stopped()); err != nil {
			return nil, err
		}
		for i := range row {
			if i < len(formatted) {
				row[i] = cells.text(row[i], formatted[i])
			}
			size += bytesPerCell + int64(len(row[i]))
		}
		// A single cell far to the right makes a row of many empty cells, so even a small file can unpack to too much.
		if err := r.checkUnpacked(size, packedBytes, saveAsCSVHint); err != nil {
			return nil, err
		}
		if line >= r.opts.HeaderLine {
			rows.add(line, row)
		}
	}
	return rows, stored.Error()
}

// chooseSheet surveys the sheet that --sheet names, or else the only visible one that has data and the named columns.
// It returns nil if no sheet has data.
func (r *reader) chooseSheet(book *excelize.File, survey *bookSurvey) (chosen *sheetSurvey, err error) {
	names := book.GetSheetList()
	if r.opts.Sheet != "" {
		if found := findColumn(names, r.opts.Sheet); len(found) == 1 {
			return survey.sheet(names[found[0]], r.opts)
		}
		return nil, errorAt(0, "name one of those with --sheet", "there is no sheet %q; the sheets are %s", r.opts.Sheet, quote(strings.Join(names, ", ")))
	}
	var filled, hidden []string
	var surveys []*sheetSurvey // of filled
	for _, name := range names {
		// The library fails for a name that is too long. Such a sheet must not be left out as hidden.
		if visible, err := book.GetSheetVisible(name); err == nil && !visible {
			hidden = append(hidden, name)
			continue
		}
		sheet, err := survey.sheet(name, r.opts)
		if err != nil {
			return nil, err
		}
		if sheet.hasData {
			filled, surveys, chosen = append(filled, name), append(surveys, sheet), sheet
		}
	}
	if len(filled) > 1 && len(r.required()) > 0 {
		fitting := slices.DeleteFunc(surveys, func(sheet *sheetSurvey) bool { return r.lacksColumns(book, sheet) })
		if len(fitting) == 1 {
			r.noteLoss("only the sheet %s has the named columns, so the others are skipped; --sheet names another", quote(fitting[0].name))
			return fitting[0], nil
		}
	}
	switch {
	case len(filled) > 1:
		return nil, errorAt(0, "name one of them, as in --sheet "+shellWord(filled[0]), "the workbook has data in several sheets: %s", quote(strings.Join(filled, ", ")))
	case len(filled) == 0 && len(hidden) > 0:
		return nil, errorAt(0, "to read a hidden sheet, name it, as in --sheet "+shellWord(hidden[0]), "no visible sheet has data; hidden are %s", quote(strings.Join(hidden, ", ")))
	}
	return chosen, nil
}

// lacksColumns tells whether none of the first rows of a sheet has all the columns that the options name. It is false if they cannot be read.
func (r *reader) lacksColumns(book *excelize.File, sheet *sheetSurvey) bool {
	if sheet.longLine > 0 {
		return false
	}
	rows, err := book.Rows(sheet.name)
	if err != nil {
		return false
	}
	defer func() { _ = rows.Close() }()
	for line := 1; line < r.opts.HeaderLine+sampleRecords && rows.Next(); line++ {
		row, err := rows.Columns(excelize.Options{RawCellValue: true})
		if err != nil || r.countNamed(row) == len(r.required()) {
			return false
		}
	}
	return true
}
