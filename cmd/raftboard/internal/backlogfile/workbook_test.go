package backlogfile

import (
	"errors"
	"regexp"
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

func edits(first, second sheetEdit) sheetEdit {
	return func(book *excelize.File) error { return errors.Join(first(book), second(book)) }
}

func withCell(at string, value any) sheetEdit {
	return func(book *excelize.File) error { return book.SetCellValue(sheet, at, value) }
}

func withFormula(at string) sheetEdit {
	return func(book *excelize.File) error { return book.SetCellFormula(sheet, at, "1+1") }
}

func withFormat(code string) sheetEdit { return styled(excelize.Style{CustomNumFmt: &code}) }

// withRuns writes 10, and then a 2 in the font.
func withRuns(at string, font excelize.Font) sheetEdit {
	return func(book *excelize.File) error {
		return book.SetCellRichText(sheet, at, []excelize.RichTextRun{{Text: "10"}, {Text: "2", Font: &font}})
	}
}

func withHiddenSheet(book *excelize.File) error {
	_, err := book.NewSheet("Secret")
	return errors.Join(err, book.SetSheetCol("Secret", "A1", &[]any{"x", "secret"}), book.SetSheetVisible("Secret", false))
}

// withLongSheet gives a second sheet a longer name than a spreadsheet allows, as scripts do.
func withLongSheet(book *excelize.File) error {
	err := errors.Join(withHiddenSheet(book), book.SetSheetVisible("Secret", true))
	book.WorkBook.Sheets.Sheet[1].Name = strings.Repeat("n", 32)
	return err
}

func emptied(book *excelize.File) error {
	return errors.Join(book.RemoveCol(sheet, "B"), book.RemoveCol(sheet, "A"))
}

func withTitle(book *excelize.File) error { return book.InsertRows(sheet, 1, 2) }

func TestADoubtfulCellIsRefusedUntilTheFlagInItsMessageSettlesIt(t *testing.T) {
	up, down, out := excelize.Font{VertAlign: "superscript"}, excelize.Font{VertAlign: "subscript"}, excelize.Font{Strike: true}
	row := func(cells string) string { return headerX + "<row>" + cells + "</row>" }
	const zero = `<c><f>B2*2</f><v>0</v></c>`
	flag := regexp.MustCompile(`--as-stored (\w+)`)
	for _, c := range []struct{ text, refusal, stored string }{
		{edited(t, "t", withHiddenColumn), "line 1: cell B1 is in a hidden column", "t"},
		{edited(t, "t", func(book *excelize.File) error { return book.SetColWidth(sheet, "B", "B", 0) }), "line 1: cell B1 is in a hidden column", "t"},
		{edited(t, "t", withHiddenRow), "line 2: cell A2 is in a row that is hidden", "t"},
		{edited(t, "t", withFormat(";;;")), "line 2: cell B2 has a number format that hides", "t"},
		{edited(t, nil, withFormula("B2")), "line 2: cell B2 has a formula that was never computed", ""},
		{edited(t, "t", withFormula("A9")), "line 9: cell A9 has a formula that was never computed", "t"},
		{workbook(t, "", row(`<c><f>1</f><v/></c><c><v>1</v></c>`)), "line 2: cell A2 has a formula that was never computed", ""},
		{workbook(t, `/><calcPr fullCalcOnLoad="1"`, row(zero)), "line 2: cell A2 has a formula whose result", "0"},
		{workbook(t, `/><calcPr calcCompleted="0"`, row(zero)), "line 2: cell A2 has a formula whose result", "0"},
		{workbook(t, "", row(zero)+`</sheetData><sheetCalcPr fullCalcOnLoad="1"/><sheetData>`), "line 2: cell A2 has a formula whose result", "0"},
		{edited(t, "", withRuns("B2", up)), "line 2: cell B2 has raised or lowered text", "102"},
		{edited(t, "", withRuns("B2", down)), "line 2: cell B2 has raised or lowered text", "102"},
		{edited(t, "t", withRuns("C1", up)), "line 1: cell C1 has raised or lowered text", "t"},
		{edited(t, 2, styled(excelize.Style{Font: &up})), "line 2: cell B2 has raised or lowered text", "2"},
		{workbook(t, "", row(`<c t="inlineStr"><is><r><t>m</t></r><r><rPr><vertAlign val="superscript"/></rPr><t>2</t></r></is></c>`)), "line 2: cell A2 has raised", "m2"},
		{edited(t, "", withRuns("B2", out)), "line 2: cell B2 has text that is struck", "102"},
		{edited(t, "t", styled(excelize.Style{Font: &out})), "line 2: cell B2 has text that is struck", "t"},
		{workbook(t, "", row(`<c t="str"><f>A1</f><v>a_x000D_</v></c>`)), "line 2: cell A2 has a character", "a_x000D_"},
		{workbook(t, "", row(`<c t="inlineStr"><is><t>a_xD83D__xDE00_</t></is></c>`)), "line 2: cell A2 has a character", "a"},
		{workbook(t, "", row(`<c><f>HYPERLINK(B1,2)</f><v>2</v></c>`)), "line 2: cell A2 has a HYPERLINK formula", "2"},
		{workbook(t, "", row(`<c><f t="shared" ref="A2:A3">HYPERLINK("#A1",2)</f><v>2</v></c>`)), "line 2: cell A2 has a HYPERLINK formula", "2"},
		{edited(t, "t", merged("B2", "B3")), "line 3: cell B3 is merged with another", "t"},
		{edited(t, "t", merged("B1", "C1")), "line 1: cell B1 of the header is merged", "t"},
	} {
		e := example{text: c.text, key: "c/{@row}", opts: Options{Links: true, DoneIf: []Condition{doneIf(t, "x=never")}}}
		_, err := e.read(t)
		fault, is := errors.AsType[*Error](err)
		if !is || !strings.HasPrefix(fault.Error(), c.refusal) {
			t.Errorf("got %v, want %s", err, c.refusal)
			continue
		}
		if err := e.opts.AsStored.Set(flag.FindStringSubmatch(fault.Hint)[1]); err != nil {
			t.Fatal(err)
		}
		if got := summary(e.read(t)); !strings.Contains(got, `"x":"`+c.stored+`"`) {
			t.Errorf("%s: as stored it is %s", c.refusal, got)
		}
	}
}

func doneIf(t *testing.T, text string) Condition {
	t.Helper()
	c, err := ParseCondition(text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestADoubtfulCellCountsOnlyIfItHasAPartInTheItems(t *testing.T) {
	up, out := excelize.Font{VertAlign: "superscript"}, excelize.Font{Strike: true}
	done, skip := Options{DoneIf: []Condition{doneIf(t, "id=a")}}, Options{SkipHidden: true}
	const onlyB, uncomputed = `3 {"id":"b","x":""}`, "has a formula that was never computed"
	for name, c := range map[string]struct {
		edit sheetEdit
		opts Options
		want string
	}{
		"a title":                     {edits(withTitle, edits(withRuns("A1", up), merged("A1", "B1"))), Options{}, `4 {"id":"a"`},
		"an empty hidden column":      {func(book *excelize.File) error { return book.SetColVisible(sheet, "C:Z", false) }, Options{}, onlyB},
		"a skipped row":               {edits(withHiddenRow, withFormula("B2")), skip, onlyB},
		"a skipped column":            {edits(withHiddenColumn, withFormula("B2")), skip, `3 {"id":"b"}`},
		"a skipped column of a flag":  {edits(withHiddenColumn, withFormula("B2")), Options{SkipHidden: true, PriorityFrom: "x"}, uncomputed},
		"a row that is done":          {edits(withHiddenRow, withRuns("B2", out)), done, onlyB},
		"a row that may be done":      {withFormula("B2"), done, uncomputed},
		"a row below one that's done": {withRuns("B3", out), done, "cell B3 has text that is struck"},
		"a key":                       {edits(withCell("B4", "t"), withFormula("A4")), Options{}, "cell A4 " + uncomputed},
		"what may be the header":      {edits(withTitle, withFormula("A1")), Options{}, "cell A1 " + uncomputed},
		"above the named header":      {edits(withTitle, withFormula("A1")), Options{HeaderLine: 3}, `4 {"id":"a"`},
		"nothing but a formula":       {edits(emptied, withFormula("A1")), Options{}, "cell A1 " + uncomputed},
		"another kind as stored":      {edits(withHiddenRow, withRuns("B2", up)), Options{AsStored: hiddenRow}, "cell B2 has raised"},
	} {
		if got := summary(example{text: edited(t, nil, c.edit), opts: c.opts}.read(t)); !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestOtherCellsGiveTheirStoredValueWithoutANote(t *testing.T) {
	for i, c := range []struct {
		x     any
		edit  sheetEdit
		value string
	}{
		{"t", withLink, "t"},
		{"t", withHiddenSheet, "t"},
		{"", withRuns("B2", excelize.Font{Bold: true}), "102"},
		{0.25, styled(excelize.Style{NumFmt: 9}), "0.25"},
		{1.005, styled(excelize.Style{NumFmt: 2}), "1.005"},
		{7, withFormat(`"TASK-"000`), "7"},
		{7000, withFormat(`0,`), "7000"},
		{45323, withFormat(`d-mmm`), "2024-02-01"},
		{45323, withFormat(`dd.mm.yyyy;@`), "2024-02-01"},
		{1.5, withFormat(`h:mm`), "1900-01-01 12:00:00"},
	} {
		if got := summary(example{text: edited(t, c.x, c.edit)}.read(t)); got != `2 {"id":"a","x":"`+c.value+`"} | 3 {"id":"b","x":""}` {
			t.Errorf("case %d: %s", i, got)
		}
	}
}

func TestCellsOfAWorkbookKeepTheirDigitsAndDatesAreISO(t *testing.T) {
	for xml, want := range map[string]string{
		`<c><f>TODAY()</f><v>2</v></c>`:            `"2"}`,
		`<c><f>HYPERLINK(B1,2)</f><v>2</v></c>`:    `"2"}`,
		`<c><f>HYPERLINK("#A1",2)</f><v>2</v></c>`: `"2"}`,
		`<c><v>0.30000000000000004</v></c>`:        `"0.30000000000000004"}`,
		`<c><v>7</v></c>`:                          `"7"}`,
		`<c><v>1.1000000000000001</v></c>`:         `"1.1"}`,
		`<c><v>1E-7</v></c>`:                       `"0.0000001"}`,
		`<c><v>123456789012345</v></c>`:            `"123456789012345"}`,
		`<c><v>12345678901234567891</v></c>`:       `"12345678901234567891"}`,
		`<c><v>1.2345678901234599E+19</v></c>`:     `"12345678901234600000"}`,
		`<c s="4"><v>1234.567</v></c>`:             `"1234.567"}`,
		`<c s="3"><v>7</v></c>`:                    `"00007"}`,
		`<c s="3"><v>7.5</v></c>`:                  `"7.5"}`,
		`<c s="1" t="s"><v>1</v></c>`:              `"1.10"}`,
		`<c s="3" t="s"><v>1</v></c>`:              `"1.10"}`,
		`<c t="b"><v>1</v></c>`:                    `"TRUE"}`,
		`<c t="e"><v>#N/A</v></c>`:                 `"#N/A"}`,
		`<c><f>1+1</f><v>2</v></c>`:                `"2"}`,
		`<c s="1"><v>45323</v></c>`:                `"2024-02-01"}`,
		`<c s="1"><v>45323.5</v></c>`:              `"2024-02-01 12:00:00"}`,
		`<c s="1"><v>1</v></c>`:                    `"1900-01-01"}`,
		`<c s="2"><v>45323</v></c>`:                `"2024-02-01 00:00:00"}`,
		`<c s="2"><v>45323.354166666664</v></c>`:   `"2024-02-01 08:30:00"}`,
		`<c s="5"><v>0</v></c>`:                    `"00:00:00"}`,
		`<c s="6"><v>1.5</v></c>`:                  `"36:00:00"}`,
		`<c s="1" t="d"><v>2024-02-01</v></c>`:     `"2024-02-01"}`,
	} {
		got := summary(Read(strings.NewReader(workbook(t, "", headerX+"<row>"+xml+"</row>")), Options{Key: template(t, "c/{x:hash}")}))
		if got != `2 {"x":`+want {
			t.Errorf("%s: got %s, want %s", xml, got, want)
		}
	}
}

func TestAWorkbookGivesTheRowsOfOneSheetOrNamesTheCause(t *testing.T) {
	one := headerX + `<row><c s="1"><v>1</v></c></row>`
	whole := workbook(t, "", one)
	for _, e := range []example{
		{text: workbook(t, `date1904="1"`, "", one), want: `2 {"x":"1904-01-02"}`},
		{text: workbook(t, "", one, one), want: `the workbook has data in several sheets: "S1, S2"`},
		{text: workbook(t, "", headerX, one), opts: Options{Sheet: "s2"}, want: `2 {"x":"1900-01-01"}`},
		{text: workbook(t, "", `<row><c><v>1</v></c></row>`, one), want: `2 {"x":"1900-01-01"} | only the sheet "S2" has the named columns`},
		{text: whole, opts: Options{Sheet: "S3"}, want: `there is no sheet "S3"; the sheets are "S1"`},
		{text: workbook(t, "", `<row r="1"><c><v>2024</v></c></row><row r="3"><c t="s"><v>0</v></c><c><v>9</v></c></row>`+
			`<row r="4"><c><v>1</v></c></row><row r="7" hidden="1"><c><v>2</v></c><c r="C7"><v>3</v></c></row>`),
			opts: Options{AsStored: hiddenRow}, want: `4 {"x":"1","9":""} | 7 {"x":"2","9":"","column_3":"3"}`},
		{text: workbook(t, "", one+"<row><c></row>"+one), want: "the workbook is cut off or damaged"},
		{text: workbook(t, "", headerX+`<row><c t="s"><v>3</v></c></row>`), want: "the workbook is cut off or damaged: a cell in row 2 refers to a text"},
		{text: workbook(t, "", headerX+`<row><c r="A2"><v>1</v></c><c r="A2"><v>2</v></c></row>`), want: "the workbook is cut off or damaged: a cell in row 2 is stored out of order"},
		{text: workbook(t, "", headerX+`<row r="3"/><row r="2"/>`), want: "the workbook is cut off or damaged: row 2 is stored out of order"},
		{text: workbook(t, "", headerX+`<row><c s="x"><v>1</v></c></row>`), want: "the workbook is cut off or damaged"},
		{text: edited(t, "t", withHiddenSheet), opts: Options{Sheet: "Secret"}, want: `2 {"x":"secret"}`},
		{text: edited(t, "t", edits(withHiddenSheet, withCell("B3", "u"))), want: `2 {"id":"a","x":"t"} | 3 {"id":"b","x":"u"}`},
		{text: edited(t, "t", withLongSheet), want: "the workbook has data in several sheets"},
		{text: edited(t, "t", withTitle), opts: Options{Columns: []string{"x", "y"}, HeaderLine: 2}, want: "line 2: --header-line names a blank line"},
		{text: edited(t, "t", edits(withHiddenSheet, emptied)), want: `no visible sheet has data; hidden are "Secret"`},
		{text: whole[:len(whole)-30], want: "the workbook is cut off or damaged"},
		{opts: Options{Name: "a.xlsx"}, want: "the workbook is cut off or damaged"},
	} {
		e.key = "c/{x}"
		if got := summary(e.read(t)); !strings.HasPrefix(got, e.want) {
			t.Errorf("got %s\nwant %s", got, e.want)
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
		{"p1", down, Options{PriorityFrom: "x"}, a + " p1" + b + " p1$"},
		{"p1", down, Options{AssigneeFrom: "x"}, a + " for p1" + b + " for p1$"},
		{"c/z", down, Options{NeedsFrom: []string{"x"}}, b + " [c/z]$"},
		{"c/z", down, Options{AfterFrom: []string{"x"}}, b + " after [c/z]$"},
		{"p1", merged("A3", "B3"), Options{PriorityFrom: "x"}, b + "$"},
		{"", merged("B1", "B2"), Options{PriorityFrom: "x"}, `"x":""}` + b + "$"},
		{"p1", down, Options{FillMerged: true}, a + ` | 3 c/2 {"id":"b","x":"p1"}$`},
		{"p1", withLink, Options{Links: true}, `"x":"p1","x_link":"https://example.com/7"}` + b + "$"},
		{"p1", withHiddenColumn, Options{SkipHidden: true, PriorityFrom: "x"}, `^2 c/1 {"id":"a"} p1 | 3 c/2 {"id":"b"}$`},
		{"p1", withHiddenRow, Options{SkipHidden: true}, `^3 c/2 {"id":"b","x":""}$`},
	} {
		c.opts.HeaderLine, c.opts.AsStored = 1, mergedCell
		if got := describe(example{text: edited(t, c.x, c.edit), key: "c/{@row}", opts: c.opts}.read(t)); !strings.Contains("^"+got+"$", c.want) {
			t.Errorf("case %d:\n got %s\nwant %s", i, got, c.want)
		}
	}
	_, err := example{text: edited(t, "t", down), key: "c/{x}-{id}"}.read(t)
	if fault, is := errors.AsType[*Error](err); !is || !strings.Contains(fault.Hint, "--fill-merged") {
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
