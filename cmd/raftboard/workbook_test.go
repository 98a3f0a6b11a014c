package main

import (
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
			ts.Check(book.SetCellStr(name, fmt.Sprint("A", i+1), cell))
		}
	}
	ts.Check(book.SaveAs(ts.MkAbs(args[0])))
}
