package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/xuri/excelize/v2"
)

// cmdWorkbook is `workbook FILE SHEET=CELL,CELL… …`. It writes sheets of one column.
func cmdWorkbook(ts *testscript.TestScript, _ bool, args []string) {
	book := excelize.NewFile()
	for _, sheet := range args[1:] {
		name, cells, _ := strings.Cut(sheet, "=")
		_, err := book.NewSheet(name)
		ts.Check(err)
		for i, cell := range strings.Split(cells, ",") {
			switch at := fmt.Sprint("A", i+1); cell {
			case "merged": // with the cell above, in a row that is not empty
				ts.Check(errors.Join(book.MergeCell(name, fmt.Sprint("A", i), at), book.SetCellStr(name, "B1", "more"), book.SetCellStr(name, fmt.Sprint("B", i+1), cell)))
			case "linked":
				ts.Check(errors.Join(book.SetCellStr(name, at, cell), book.SetCellHyperLink(name, at, "https://example.org/", "External")))
			case "hidden":
				ts.Check(errors.Join(book.SetCellStr(name, at, cell), book.SetRowVisible(name, i+1, false)))
			case "formula":
				ts.Check(book.SetCellFormula(name, at, "1+1"))
			case "raised":
				ts.Check(book.SetCellRichText(name, at, []excelize.RichTextRun{{Text: "10"}, {Text: "2", Font: &excelize.Font{VertAlign: "superscript"}}}))
			case "salary": // in a hidden column beside the cell
				ts.Check(errors.Join(book.SetCellStr(name, at, "ann"), book.SetCellStr(name, "B1", cell), book.SetCellInt(name, fmt.Sprint("B", i+1), 90), book.SetColVisible(name, "B", false)))
			default:
				ts.Check(book.SetCellStr(name, at, cell))
			}
		}
	}
	ts.Check(book.SaveAs(ts.MkAbs(args[0])))
}
