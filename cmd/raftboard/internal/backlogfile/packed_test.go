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
	flipped := []byte(packed)
	flipped[len(flipped)-5] ^= 1
	damaged := []string{string(flipped), packed + "more,rows\n"}
	for n := range len(packed) {
		damaged = append(damaged, packed[:n])
	}
	for _, text := range damaged {
		if got := summary(Read(strings.NewReader(text), opts)); !strings.HasPrefix(got, "the gzip file is cut off or damaged") {
			t.Errorf("%q: %s", text, got)
		}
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
