package backlogfile

import (
	"errors"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
)

const sheet = "Sheet1"

type sheetEdit func(*excelize.File) error

// edited makes a workbook with the columns id and x and the rows a and b, of which only a has an x.
func edited(t *testing.T, x any, edit sheetEdit) string {
	t.Helper()
	book := excelize.NewFile()
	var out strings.Builder
	if err := errors.Join(book.SetSheetCol(sheet, "A1", &[]any{"id", "a", "b"}), book.SetSheetCol(sheet, "B1", &[]any{"x", x}),
		edit(book), book.Write(&out)); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func styled(style excelize.Style) sheetEdit {
	return func(book *excelize.File) error {
		id, err := book.NewStyle(&style)
		return errors.Join(err, book.SetCellStyle(sheet, "B2", "B3", id))
	}
}

func merged(from, to string) sheetEdit {
	return func(book *excelize.File) error { return book.MergeCell(sheet, from, to) }
}

func withLink(book *excelize.File) error {
	return book.SetCellHyperLink(sheet, "B2", "https://example.com/7", "External")
}

func withHiddenColumn(book *excelize.File) error { return book.SetColVisible(sheet, "B", false) }
func withHiddenRow(book *excelize.File) error    { return book.SetRowVisible(sheet, 2, false) }

func TestACellThatDiffersFromWhatItsAuthorSawKeepsItsValueAndGetsANote(t *testing.T) {
	format := func(code string) sheetEdit { return styled(excelize.Style{CustomNumFmt: &code}) }
	rich := func(f excelize.Font) sheetEdit {
		return func(book *excelize.File) error {
			return book.SetCellRichText(sheet, "B2", []excelize.RichTextRun{{Text: "10"}, {Text: "2", Font: &f}})
		}
	}
	const asStored = "cells are posted as stored"
	for i, c := range []struct {
		x           any
		edit        sheetEdit
		value, note string
	}{
		{"t", merged("B2", "B3"), "t", "only the first cell of a merged range has the range's value (1, the first in cell B3)"},
		{"t", merged("B1", "C1"), "t", "a merged header"},
		{"t", withLink, "t", "hyperlinks give only their text (1, the first in cell B2)"},
		{"https://example.com/7", withLink, "https://example.com/7", ""},
		{"t", withHiddenColumn, "t", "the cells of hidden columns are posted too (1, the first in cell B2)"},
		{"t", withHiddenRow, "t", "rows that are hidden or filtered out become items too (1, the first in line 2)"},
		{"t", styled(excelize.Style{Font: &excelize.Font{Strike: true}}), "t", "text that is struck through is posted like any other (1, the first in cell B2)"},
		{"", rich(excelize.Font{Strike: true}), "102", "text that is struck"},
		{"", rich(excelize.Font{VertAlign: "superscript"}), "102", "superscripts"},
		{"", rich(excelize.Font{Bold: true}), "102", ""},
		{0.25, styled(excelize.Style{NumFmt: 9}), "0.25", asStored},
		{1.005, styled(excelize.Style{NumFmt: 2}), "1.005", asStored},
		{1234.5, styled(excelize.Style{NumFmt: 4}), "1234.5", ""},
		{7, format(`"TASK-"000`), "7", asStored},
		{7000, format(`0,`), "7000", asStored},
		{"t", format(`;;;`), "t", asStored},
		{"t", format(`0%`), "t", ""},
		{45323, format(`d-mmm`), "2024-02-01", "dates and times"},
		{45323, format(`dd.mm.yyyy;@`), "2024-02-01", ""},
		{1.5, format(`h:mm`), "1900-01-01 12:00:00", "dates and times"},
		{"t", func(book *excelize.File) error {
			return book.AddComment(sheet, excelize.Comment{Cell: "B2", Text: "no"})
		}, "t", "comments are not posted (1, the first in cell B2)"},
		{"t", func(book *excelize.File) error {
			return book.AddShape(sheet, &excelize.Shape{Cell: "B2", Type: "rect"})
		}, "t", "pictures"},
		{"t", func(book *excelize.File) error {
			id, err := book.NewConditionalStyle(&excelize.Style{Font: &excelize.Font{Strike: true}})
			return errors.Join(err, book.SetConditionalFormat(sheet, "B2:B3", []excelize.ConditionalFormatOptions{{Type: "formula", Criteria: "TRUE", Format: &id}}))
		}, "t", "conditional formats"},
	} {
		got := summary(example{text: edited(t, c.x, c.edit)}.read(t))
		notes, same := strings.CutPrefix(got, `2 {"id":"a","x":"`+c.value+`"} | 3 {"id":"b","x":""}`)
		if !same || strings.Count(notes, " | ") != min(1, len(c.note)) || !strings.Contains(notes, c.note) {
			t.Errorf("case %d: %s", i, got)
		}
	}
}

func TestMergesSteerEveryRowAndOnlyFlagsChangeValues(t *testing.T) {
	down := merged("B2", "B3")
	const a, b = `2 c/1 {"id":"a","x":"p1"}`, ` | 3 c/2 {"id":"b","x":""}`
	for i, c := range []struct {
		x    string
		edit sheetEdit
		opts Options
		want string
	}{
		{"p1", down, Options{PriorityFrom: "x"}, a + " p1" + b + " p1 | a merged"},
		{"p1", down, Options{AssigneeFrom: "x"}, a + " for p1" + b + " for p1 | a merged"},
		{"c/z", down, Options{NeedsFrom: []string{"x"}}, b + " [c/z] | a merged"},
		{"c/z", down, Options{AfterFrom: []string{"x"}}, b + " after [c/z] | a merged"},
		{"p1", merged("A3", "B3"), Options{PriorityFrom: "x"}, b + " | only the first cell"},
		{"", merged("B1", "B2"), Options{PriorityFrom: "x"}, `"x":""}` + b + " | a merged header"},
		{"p1", down, Options{FillMerged: true}, a + ` | 3 c/2 {"id":"b","x":"p1"}$`},
		{"p1", withLink, Options{Links: true}, `"x":"p1","x_link":"https://example.com/7"}` + b + "$"},
		{"p1", withHiddenColumn, Options{SkipHidden: true, PriorityFrom: "x"}, `^2 c/1 {"id":"a"} p1 | 3 c/2 {"id":"b"} | the cells of hidden columns are left out`},
		{"p1", withHiddenRow, Options{SkipHidden: true}, `^3 c/2 {"id":"b","x":""} | rows that are hidden or filtered out are skipped`},
	} {
		c.opts.HeaderLine = 1
		if got := describe(example{text: edited(t, c.x, c.edit), key: "c/{@row}", opts: c.opts}.read(t)); !strings.Contains("^"+got+"$", c.want) {
			t.Errorf("case %d:\n got %s\nwant %s", i, got, c.want)
		}
	}
	_, err := example{text: edited(t, "t", down), key: "c/{x}-{id}"}.read(t)
	if fault, is := errors.AsType[*Error](err); !is || !strings.Contains(strings.Join(fault.Notes, ""), "--fill-merged") {
		t.Errorf("a merged key: %#v", err)
	}
}

func TestAUnitInANumberFormatMakesNoDate(t *testing.T) {
	for want, codes := range map[string][]string{
		"1234.5": {`#,##0.00 USD`, `CHF #,##0.00`, `Rs.0.00`, `0 days`, `0.0 mm`, `0.0 km/h`, `0 ms`, `0.0 "[m]"`, `0.0 [h]`, `General USD`, `Standard`,
			`0 USD;-0 USD;- USD`, `0;-0;0;@ days`, `ID: 0`, `# ?/? yd`},
		"1903-05-18 12:00:00": {`yyyy-mm-dd`, `yyyy-mm-ddThh:mm:ss.000Z`, `mm:ss.0`, `mm\:ss\.0`, `h:00`, `hh:mm UTC`, `d/m/yy;;0`, `[=0]0;d-mmm`, `[<1]"";d-mmm`},
		"29628:00:00":         {`[h]:mm`, `[s].00`, `[mm]:ss.0`, `[h]`},
	} {
		for _, code := range codes {
			if got := summary(example{text: edited(t, 1234.5, styled(excelize.Style{CustomNumFmt: &code}))}.read(t)); !strings.Contains(got, `"x":"`+want+`"`) {
				t.Errorf("%s: %s", code, got)
			}
		}
	}
}
