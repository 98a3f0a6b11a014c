package backlogfile

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"
)

const saveAsCSVHint = "if you trust the workbook, save the sheet as CSV"

// readWorkbook reads one sheet of an .xlsx file as a table. Its rows count as lines.
func (r *reader) readWorkbook(raw string) (err error) {
	if err := r.checkArchive(raw); err != nil {
		return err
	}
	rows, err := r.sheetRows(raw)
	if _, explained := errors.AsType[*Error](err); err != nil && !explained {
		return damagedWorkbook(err)
	}
	if err != nil {
		return err
	}
	s := scanner{isSheet: true, rows: rows, line: 1}
	for _, row := range rows {
		s.columns = max(s.columns, width(row))
	}
	s.skipTo(r.opts.HeaderLine)
	return r.readTable(r.layoutWith(s))
}

func damagedWorkbook(cause any) error {
	return errorAt(0, damagedHint, "the workbook is cut off or damaged: %v", cause)
}

// checkArchive reads every part once, because the library takes a damaged sheet for a shorter one.
func (r *reader) checkArchive(raw string) error {
	archive, err := zip.NewReader(strings.NewReader(raw), int64(len(raw)))
	if err != nil {
		return damagedWorkbook(err)
	}
	if !slices.ContainsFunc(archive.File, func(f *zip.File) bool { return strings.HasSuffix(f.Name, "workbook.xml") }) {
		return errorAt(0, "save an .ods, .xlsb or Numbers file as .xlsx or CSV; unpack an archive, and post the file in it",
			"the input is a zip archive, but not an .xlsx workbook")
	}
	size := int64(0)
	for _, f := range archive.File { // archive/zip refuses a part that is longer than it says
		size += int64(min(f.UncompressedSize64, uint64(r.limits.fileBytes)+1))
		if err := r.checkUnpacked(size, len(raw), saveAsCSVHint); err != nil {
			return err
		}
	}
	uncomputed := ""
	for _, f := range archive.File {
		cell, err := checkPart(f)
		if err != nil {
			return damagedWorkbook(err)
		}
		if uncomputed == "" {
			uncomputed = cell
		}
	}
	if uncomputed != "" {
		r.noteLoss("the workbook has formulas without a stored result, which are read as empty (the first in cell %s); saving it in a spreadsheet program computes them", quote(uncomputed))
	}
	return nil
}

// checkPart verifies a part's checksum and XML. It returns the first cell with a formula but no result.
func checkPart(f *zip.File) (uncomputed string, err error) {
	in, err := f.Open()
	if err != nil {
		return "", err
	}
	defer func() { _ = in.Close() }()
	if path.Ext(f.Name) != ".xml" || !strings.Contains(f.Name, "worksheets") {
		_, err := io.Copy(io.Discard, in)
		return "", err
	}
	var cell, element string
	var awaitsResult, isText bool
	for decoder := xml.NewDecoder(in); ; {
		token, err := decoder.Token()
		if err == io.EOF {
			return uncomputed, nil
		}
		switch token := token.(type) {
		case nil:
			return "", err
		case xml.StartElement:
			if element = token.Name.Local; element == "c" {
				cell, isText, awaitsResult = attribute(token, "r"), attribute(token, "t") == "str", false
			}
			// An empty text is a result, but an empty number is not.
			awaitsResult = element == "f" || awaitsResult && (element != "v" || !isText)
		case xml.CharData:
			awaitsResult = awaitsResult && element != "v" && element != "t"
		case xml.EndElement:
			if element = ""; token.Name.Local == "c" && awaitsResult && uncomputed == "" {
				uncomputed = cell
			}
		}
	}
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// sheetRows returns the cells of the chosen sheet as text.
func (r *reader) sheetRows(raw string) (rows [][]string, err error) {
	defer func() {
		if cause := recover(); cause != nil { // the library trusts the indexes in a file
			err = damagedWorkbook(cause)
		}
	}()
	// With both limits equal, the library writes no temporary files.
	book, err := excelize.OpenReader(strings.NewReader(raw), excelize.Options{UnzipSizeLimit: r.limits.fileBytes, UnzipXMLSizeLimit: r.limits.fileBytes})
	if err != nil {
		return nil, err
	}
	defer func() { _ = book.Close() }()
	sheet, err := r.chooseSheet(book)
	if err != nil || sheet == "" {
		return nil, err
	}
	cells, err := newCellReader(book)
	if err != nil {
		return nil, err
	}
	stored, err := book.Rows(sheet)
	if err != nil {
		return nil, err
	}
	shown, err := book.Rows(sheet)
	if err != nil {
		return nil, err
	}
	const bytesPerCell = 16
	var hidden tally
	for size := int64(0); stored.Next() && shown.Next(); {
		line, isHidden := len(rows)+1, stored.GetRowOpts().Hidden
		row, err := stored.Columns(excelize.Options{RawCellValue: true})
		formatted, formatErr := shown.Columns()
		if err := errors.Join(err, formatErr); err != nil {
			return nil, err
		}
		for i := range row {
			if i < len(formatted) {
				row[i] = cells.text(line, row[i], formatted[i])
			}
			size += bytesPerCell + int64(len(row[i]))
		}
		// Many cells can share one long text, and one far cell makes a wide row.
		if err := r.checkUnpacked(size, len(raw), saveAsCSVHint); err != nil {
			return nil, err
		}
		if isHidden && width(row) > 0 {
			hidden.add(line)
		}
		rows = append(rows, row)
	}
	if hidden.rows > 0 {
		r.note("rows that are hidden or filtered out become items too (%v)", hidden)
	}
	if cells.long.rows > 0 {
		r.noteLoss("a spreadsheet keeps 15 digits of a number, so longer ones may have been rounded; store ids as text (%v)", cells.long)
	}
	return rows, stored.Error()
}

// chooseSheet returns the sheet that the options name, or else the only visible one with data, or with
// the columns that they name.
func (r *reader) chooseSheet(book *excelize.File) (string, error) {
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
			if filled = append(filled, sheet); fits {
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
	return strings.Join(filled, ""), nil
}

// sampleSheet tells whether a sheet has data, and whether one of its first rows has all the named columns.
func (r *reader) sampleSheet(book *excelize.File, sheet string) (hasData, fits bool, err error) {
	rows, err := book.Rows(sheet)
	if err != nil {
		return false, false, err
	}
	for sampled := 0; sampled < sampleRecords && !fits && rows.Next(); {
		row, err := rows.Columns(excelize.Options{RawCellValue: true})
		if err != nil {
			return false, false, err
		}
		if width(row) > 0 {
			sampled, hasData, fits = sampled+1, true, r.countNamed(row) == len(r.required())
		}
	}
	return hasData, fits, rows.Error()
}
