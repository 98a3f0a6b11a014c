package backlogfile

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func gzipped(t *testing.T, text string) string {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := io.WriteString(w, text)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return packed.String()
}

// summary is the values and notes of a file, or its fault.
func summary(f *File, err error) string {
	if err != nil {
		return err.Error()
	}
	var parts []string
	for i, item := range itemsOf(f) {
		parts = append(parts, fmt.Sprintf("%d %s", f.Line(i), item.Value))
	}
	return strings.Join(append(parts, f.Notes...), " | ")
}

func TestAGzipFileIsReadByItsInnerNameAndRefusedWhereverItIsCutOff(t *testing.T) {
	opts := Options{Name: "A.CSV.GZ", Key: template(t, "c/{id}")}
	packed := gzipped(t, "id\na\n")
	if got := summary(Read(strings.NewReader(packed+gzipped(t, "b\n")), opts)); got != `2 {"id":"a"} | 3 {"id":"b"}` {
		t.Errorf("two members: %s", got)
	}
	for n := range len(packed) {
		if got := summary(Read(strings.NewReader(packed[:n]), opts)); got != "the gzip file is cut off" {
			t.Errorf("%d bytes: %s", n, got)
		}
	}
	for tail, want := range map[string]string{"\x00": `2 {"id":"a"}`, strings.Repeat("\x00", 10240): `2 {"id":"a"}`, "\r\n": `2 {"id":"a"}`,
		"\x00\x00" + gzipped(t, "b\n"): `2 {"id":"a"} | 3 {"id":"b"}`, "\x00b\n": "the gzip file is damaged: other data follows its compressed part"} {
		if got := summary(Read(strings.NewReader(packed+tail), opts)); got != want {
			t.Errorf("followed by %.9q: %s", tail, got)
		}
	}
	flipped := []byte(packed)
	flipped[len(flipped)-5] ^= 1
	if got := summary(Read(bytes.NewReader(flipped), opts)); !strings.HasPrefix(got, "the gzip file is damaged") {
		t.Errorf("wrong checksum: %s", got)
	}
}

// workbook builds an .xlsx file from the rows of its sheets, which are named S1, S2 and so on.
func workbook(t *testing.T, properties string, sheets ...string) string {
	t.Helper()
	const main, relations = `xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`, "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	const relationList = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">`
	parts := map[string]string{
		"_rels/.rels": relationList + `<Relationship Id="r" Type="` + relations + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
		"xl/styles.xml": `<styleSheet ` + main + `><numFmts><numFmt numFmtId="164" formatCode="dd\.mm\.yy\ hh:mm"/><numFmt numFmtId="165" formatCode="00000"/>` +
			`<numFmt numFmtId="166" formatCode="[Red]#,##0.0&quot; days&quot;"/></numFmts><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="164"/>` +
			`<xf numFmtId="165"/><xf numFmtId="166"/><xf numFmtId="20"/><xf numFmtId="46"/></cellXfs></styleSheet>`,
		"xl/sharedStrings.xml": `<sst ` + main + `><si><t>x</t></si><si><r><t>1.</t></r><r><t>10</t></r></si><si><t>` + strings.Repeat("long", 5000) + `</t></si></sst>`,
	}
	var list, links string
	for i, rows := range sheets {
		list += fmt.Sprintf(`<sheet name="S%d" sheetId="%[1]d" r:id="r%[1]d"/>`, i+1)
		links += fmt.Sprintf(`<Relationship Id="r%d" Type="%s/worksheet" Target="worksheets/sheet%[1]d.xml"/>`, i+1, relations)
		parts[fmt.Sprintf("xl/worksheets/sheet%d.xml", i+1)] = `<worksheet ` + main + `><sheetData>` + rows + `</sheetData></worksheet>`
	}
	parts["xl/workbook.xml"] = `<workbook ` + main + ` xmlns:r="` + relations + `"><workbookPr ` + properties + `/><sheets>` + list + `</sheets></workbook>`
	parts["xl/_rels/workbook.xml.rels"] = relationList + links + `</Relationships>`
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for name, content := range parts {
		w, err := archive.Create(name)
		if err == nil {
			_, err = io.WriteString(w, content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return packed.String()
}

const headerX = `<row><c t="s"><v>0</v></c></row>`

func TestCellsOfAWorkbookKeepTheirDigitsAndDatesAreISO(t *testing.T) {
	const rounded = " | a spreadsheet keeps 15 digits"
	for cell, want := range map[string]string{
		`<c t="str"><f>A1</f><v>a_x000D_</v></c>`:      `"a_x000D_"} | characters that are stored as codes`,
		`<c><f>TODAY()</f><v>2</v></c>`:                `"2"} | formulas that use the time`,
		`<c><f>HYPERLINK(B1,2)</f><v>2</v></c>`:        `"2"} | a HYPERLINK formula`,
		`<c><f>HYPERLINK("#A1",2)</f><v>2</v></c>`:     `"2"} | hyperlinks give only their text`,
		`<c><v>0.30000000000000004</v></c>`:            `"0.30000000000000004"} | cells are posted as stored`,
		`<c r="A2"><v>1</v></c><c r="A2"><v>2</v></c>`: `"1","column_2":"2"} | cells are stored out of order`,
		`<c><v>7</v></c>`:                              `"7"}`,
		`<c><v>1.1000000000000001</v></c>`:             `"1.1"}`,
		`<c><v>1E-7</v></c>`:                           `"0.0000001"}`,
		`<c><v>123456789012345</v></c>`:                `"123456789012345"}`,
		`<c><v>12345678901234567891</v></c>`:           `"12345678901234567891"}` + rounded,
		`<c><v>1.2345678901234599E+19</v></c>`:         `"12345678901234600000"}` + rounded,
		`<c s="4"><v>1234.567</v></c>`:                 `"1234.567"} | cells are posted as stored`,
		`<c s="3"><v>7</v></c>`:                        `"00007"}`,
		`<c s="3"><v>7.5</v></c>`:                      `"7.5"} | cells are posted as stored`,
		`<c s="1" t="s"><v>1</v></c>`:                  `"1.10"}`,
		`<c s="3" t="s"><v>1</v></c>`:                  `"1.10"}`,
		`<c t="b"><v>1</v></c>`:                        `"TRUE"}`,
		`<c t="e"><v>#N/A</v></c>`:                     `"#N/A"} | errors such as`,
		`<c><f>1+1</f><v>2</v></c>`:                    `"2"}`,
		`<c s="1"><v>45323</v></c>`:                    `"2024-02-01"}`,
		`<c s="1"><v>45323.5</v></c>`:                  `"2024-02-01 12:00:00"} | dates and times are posted in full`,
		`<c s="1"><v>1</v></c>`:                        `"1900-01-01"}`,
		`<c s="2"><v>45323</v></c>`:                    `"2024-02-01 00:00:00"}`,
		`<c s="2"><v>45323.354166666664</v></c>`:       `"2024-02-01 08:30:00"}`,
		`<c s="5"><v>0</v></c>`:                        `"00:00:00"}`,
		`<c s="6"><v>1.5</v></c>`:                      `"36:00:00"}`,
		`<c s="1" t="d"><v>2024-02-01</v></c>`:         `"2024-02-01"}`,
		`<c><v>1</v></c><c r="B2"><f>1</f><v/></c>`:    `"1"} | the workbook has formulas without a stored result`,
	} {
		got := summary(Read(strings.NewReader(workbook(t, "", headerX+"<row>"+cell+"</row>")), Options{Key: template(t, "c/{x:hash}")}))
		if !strings.HasPrefix(got, `2 {"x":`+want) || strings.Contains(got, "|") != strings.Contains(want, "|") {
			t.Errorf("%s: got %s, want %s", cell, got, want)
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
			want: `4 {"x":"1","9":""} | 7 {"x":"2","9":"","column_3":"3"} | line 3 is the header`},
		{text: workbook(t, "", one+"<row><c></row>"+one), want: "the workbook is cut off or damaged"},
		{text: workbook(t, `/><calcPr fullCalcOnLoad="1"`, headerX+`<row><c><f>B2*2</f><v>0</v></c></row>`), want: `2 {"x":"0"} | the workbook has not been recalculated`},
		{text: workbook(t, "", headerX+`<row><c t="s"><v>3</v></c></row>`), want: "the workbook is cut off or damaged: a cell in row 2 refers to a text"},
		{text: whole[:len(whole)-30], want: "the workbook is cut off or damaged"},
		{opts: Options{Name: "a.xlsx"}, want: "the workbook is cut off or damaged"},
	} {
		e.key = "c/{x}"
		if got := summary(e.read(t)); !strings.HasPrefix(got, e.want) {
			t.Errorf("got %s\nwant %s", got, e.want)
		}
	}
}

func TestAPackedFileThatExpandsWithoutEndIsRefused(t *testing.T) {
	const tooMuch = "the input unpacks to more than 500 times its size"
	lim := limits{fileBytes: 8 << 20, itemBytes: 8 << 20, anyExpansionBytes: 1 << 20, rows: 1000, rowBytes: 8 << 20, memoryBytes: 8 << 20}
	for name, c := range map[string]struct{ text, want string }{
		"small gzip":   {gzipped(t, strings.Repeat("\n", 1<<20)), ""},
		"gzip":         {gzipped(t, strings.Repeat("\n", 1<<20+1)), tooMuch},
		"large gzip":   {strings.Repeat(gzipped(t, strings.Repeat("\n", 4096)), 2049), "the input unpacks to more than 8388608 bytes"},
		"sheet":        {workbook(t, "", strings.Repeat(" ", 4<<20)), tooMuch},
		"shared texts": {workbook(t, "", strings.Repeat(`<row><c t="s"><v>2</v></c></row>`, 200)), tooMuch},
		"far cells":    {workbook(t, "", strings.Repeat(`<row><c r="XFD1"><v>2</v></c></row>`, 200)), tooMuch},
	} {
		if got := summary(read(strings.NewReader(c.text), Options{Key: template(t, "c/{@row}")}, lim)); got != c.want {
			t.Errorf("%s: got %.100q, want %q", name, got, c.want)
		}
	}
}
