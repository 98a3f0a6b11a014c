package backlogfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/xuri/excelize/v2"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/internal/system/platform"
)

const saveAsCSVHint = "if you trust the workbook, save the sheet as CSV"

// openBook is an .xlsx workbook that is read in two ways. The library excelize gives the cells. The survey,
// this package's own pass over the XML, gives their sizes, styles and layout.
type openBook struct {
	*excelize.File
	survey      *bookSurvey
	sheets      map[string]*sheetSurvey
	packedBytes int64
}

// sheet surveys a sheet once. Call it before the library reads a row of that sheet, because the survey finds
// rows that are too large to load.
func (b *openBook) sheet(name string) (_ *sheetSurvey, err error) {
	if b.sheets[name] == nil {
		b.sheets[name], err = b.survey.surveySheet(name)
	}
	return b.sheets[name], err
}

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
	// The notes on how the items differ from the sheet are also given after an error, because they may explain it.
	defer r.sheet.noteDifferences()
	s.skipTo(r.opts.HeaderLine)
	return r.readTable(r.layoutWith(*s))
}

func damagedWorkbook(cause any) error {
	return errorAt(0, damagedHint, "the workbook is cut off or damaged: %v", cause)
}

// unpackSheet returns the rows of the chosen sheet, or nil if no sheet has data.
func (r *reader) unpackSheet(raw *spool.Spool) (_ *scanner, err error) {
	defer func() {
		if cause := recover(); cause != nil { // the library trusts the indexes in a file
			err = damagedWorkbook(cause)
		}
	}()
	parts, err := r.openArchive(raw)
	if err != nil {
		return nil, err
	}
	book := &openBook{sheets: map[string]*sheetSurvey{}, packedBytes: raw.Size()}
	if book.survey, err = surveyBook(parts); err != nil {
		return nil, err
	}
	// With both limits equal, the library writes no temporary files.
	options := excelize.Options{UnzipSizeLimit: r.limits.fileBytes, UnzipXMLSizeLimit: r.limits.fileBytes}
	if parts.unpacked > int64(r.limits.memoryBytes) {
		if options.TmpDir, err = copyToFolder(raw, parts.unpacked); err != nil && r.opts.NoDisk != nil {
			r.opts.NoDisk(err)
		}
	}
	if options.TmpDir == "" {
		book.File, err = excelize.OpenReader(raw.Reader(), options)
	} else {
		defer func() { _ = os.RemoveAll(options.TmpDir) }()
		options.UnzipXMLSizeLimit = int64(r.limits.memoryBytes)
		book.File, err = excelize.OpenFile(filepath.Join(options.TmpDir, copyName), options)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = book.Close() }()
	sheet, err := r.chooseSheet(book)
	if err != nil || sheet == "" {
		return nil, err
	}
	rows, err := r.sheetRows(book, sheet)
	if options.TmpDir != "" && checkRoom(options.TmpDir, 1<<20) != nil {
		return nil, errorAt(0, "set "+spool.DirVariable()+" to a folder with more room", "%s filled up while the workbook was read", spool.Dir())
	}
	return rows, err
}

const copyName = "copy.xlsx"

// copyToFolder makes a folder with a copy of the workbook, and with room for the library to unpack it.
func copyToFolder(raw *spool.Spool, unpacked int64) (dir string, err error) {
	if err := checkRoom(spool.Dir(), raw.Size()+3*unpacked); err != nil {
		return "", err
	}
	if dir, err = os.MkdirTemp(spool.Dir(), "raftboard-"); err != nil {
		return "", err
	}
	file, err := os.Create(filepath.Join(dir, copyName))
	if err == nil {
		_, err = io.Copy(file, raw.Reader())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}

// checkRoom fails unless dir has that many bytes free. The check is needed because excelize ignores a failed write to its temporary
// files, and then gives wrong cells.
func checkRoom(dir string, bytes int64) error {
	free, err := platform.DiskFree(dir)
	if err != nil {
		return fmt.Errorf("the free space in %s is unknown", dir)
	}
	if free < uint64(bytes) {
		return fmt.Errorf("%s has less than %d bytes free", dir, bytes)
	}
	return nil
}

// sheetRows writes the cells of a sheet to a spool as CSV.
func (r *reader) sheetRows(book *openBook, sheet string) (*scanner, error) {
	survey, err := book.sheet(sheet)
	if err != nil {
		return nil, err
	}
	if err := r.checkUnpacked(survey.bytes, book.packedBytes, saveAsCSVHint); err != nil {
		return nil, err
	}
	if survey.longLine > 0 {
		return nil, r.rowTooLong(survey.longLine)
	}
	r.sheet = &sheetLayout{sheetSurvey: survey, r: r}
	cells, err := newCellReader(book.File)
	if err != nil {
		return nil, err
	}
	// Two readers go through the sheet in step. One gives the stored values, and the other the text that a spreadsheet shows.
	stored, err := book.Rows(sheet)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stored.Close() }()
	shown, err := book.Rows(sheet)
	if err != nil {
		return nil, err
	}
	defer func() { _ = shown.Close() }()
	const bytesPerCell = 16
	text, columns := r.newSpool(), 0
	for line, size := 1, int64(0); stored.Next() && shown.Next(); line++ {
		row, err := stored.Columns(excelize.Options{RawCellValue: true})
		formatted, formatErr := shown.Columns()
		if err := errors.Join(err, formatErr, r.opts.Stopped()); err != nil {
			return nil, err
		}
		for i := range row {
			if i < len(formatted) {
				row[i] = cells.text(line, row[i], formatted[i])
			}
			size += bytesPerCell + int64(len(row[i]))
		}
		// A single cell far to the right makes a row of many empty cells, so even a small file can unpack to too much.
		if err := r.checkUnpacked(size, book.packedBytes, saveAsCSVHint); err != nil {
			return nil, err
		}
		r.record = appendRecord(r.record[:0], row)
		columns = max(columns, min(width(row), maxColumns))
		text.Append(r.record)
	}
	if cells.long.rows > 0 {
		r.noteLoss("a spreadsheet keeps 15 digits of a number, so longer ones may have been rounded; store ids as text (%v)", cells.long)
	}
	return &scanner{window: r.windowOn(text), line: 1, delimiter: ',', isSheet: true, columns: columns}, stored.Error()
}

func appendRecord(record []byte, cells []string) []byte {
	for i, cell := range cells {
		if i > 0 {
			record = append(record, ',')
		}
		if cell != "" {
			record = append(append(append(record, '"'), strings.ReplaceAll(cell, `"`, `""`)...), '"')
		}
	}
	return append(record, '\n')
}

// chooseSheet returns the sheet that --sheet names, or else the only visible sheet with data. If several have data, it returns the only
// one that has all the columns that the options name. It returns "" if no visible sheet has data.
func (r *reader) chooseSheet(book *openBook) (string, error) {
	sheets := book.GetSheetList()
	if r.opts.Sheet != "" {
		if found := findColumn(sheets, r.opts.Sheet); len(found) == 1 {
			return sheets[found[0]], nil
		}
		return "", errorAt(0, "name one of those with --sheet", "there is no sheet %q; the sheets are %s", r.opts.Sheet, quote(strings.Join(sheets, ", ")))
	}
	var filled, fitting []string
	for _, sheet := range sheets {
		has, fits, err := r.sampleSheet(book, sheet)
		if err != nil {
			return "", err
		}
		if visible, _ := book.GetSheetVisible(sheet); has && visible {
			filled = append(filled, sheet)
			if fits {
				fitting = append(fitting, sheet)
			}
		} else if has {
			r.noteLoss("the hidden sheet %s is skipped; --sheet reads it", quote(sheet))
		}
	}
	if len(filled) > 1 && len(fitting) == 1 {
		r.noteLoss("only the sheet %s has the named columns, so the others are skipped; --sheet names another", quote(fitting[0]))
		return fitting[0], nil
	}
	if len(filled) > 1 {
		return "", errorAt(0, "name one of them, as in --sheet "+shellWord(filled[0]), "the workbook has data in several sheets: %s", quote(strings.Join(filled, ", ")))
	}
	if len(filled) == 0 {
		return "", nil
	}
	return filled[0], nil
}

// sampleSheet tells whether a sheet has data, and whether one of its first rows has all the named columns.
func (r *reader) sampleSheet(book *openBook, sheet string) (hasData, fits bool, err error) {
	survey, err := book.sheet(sheet)
	if err != nil {
		return false, false, err
	}
	rows, err := book.Rows(sheet)
	if err != nil {
		return false, false, err
	}
	defer func() { _ = rows.Close() }()
	for line, sampled := 1, 0; sampled < sampleRecords && !fits && rows.Next(); line++ {
		if line == survey.longLine {
			return true, false, nil
		}
		row, err := rows.Columns(excelize.Options{RawCellValue: true})
		if err != nil {
			return false, false, err
		}
		if width(row) > 0 {
			sampled++
			hasData = true
			fits = r.countNamed(row) == len(r.required())
		}
	}
	return hasData, fits, rows.Error()
}
