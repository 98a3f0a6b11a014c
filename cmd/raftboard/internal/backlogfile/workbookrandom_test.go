package backlogfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"pgregory.net/rapid"
)

// drawValue returns something to write into a cell, and the text that must be read back.
func drawValue(t *rapid.T) (value any, want string) {
	switch rapid.IntRange(0, 6).Draw(t, "type") {
	case 0:
		return nil, ""
	case 1:
		n := rapid.Int64Range(-1e14, 1e14).Draw(t, "integer")
		return n, strconv.FormatInt(n, 10)
	case 2:
		n := float64(rapid.IntRange(-1e9, 1e9).Draw(t, "thousandths")) / 1000
		return n, strconv.FormatFloat(n, 'f', -1, 64)
	case 3:
		is := rapid.Bool().Draw(t, "boolean")
		return is, strings.ToUpper(strconv.FormatBool(is))
	case 4:
		at := time.Unix(60*rapid.Int64Range(0, 1e8).Draw(t, "minutes")+1, 0).UTC()
		return at, at.Format(time.DateTime)
	}
	pieces := []string{"a", "Я", "😀", " ", "\t", "\n", `"`, ",", `\`, "<", "&", "=", "007", "3.10", "1e5", "TRUE", "date", "#N/A", "²"}
	text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 4).Draw(t, "text"), "")
	return text, text
}

// drawDoubt returns an edit that makes a filled cell differ from what its author sees, or mostly nil.
func drawDoubt(t *rapid.T, column string, line int) sheetEdit {
	at := fmt.Sprint(column, line)
	return elementAt([]sheetEdit{
		func(book *excelize.File) error { return book.SetColVisible(sheet, column, false) },
		func(book *excelize.File) error { return book.SetRowVisible(sheet, line, false) },
		edits(withCell(at, nil), withFormula(at)),
		withRuns(at, excelize.Font{VertAlign: "superscript"}),
		withRuns(at, excelize.Font{Strike: true}),
	}, rapid.IntRange(0, 60).Draw(t, "doubt")-30)
}

func TestAnySheetIsReadBackCellForCellOrRefused(t *testing.T) {
	key := template(t, "c/{id}")
	rapid.Check(t, func(t *rapid.T) {
		book := excelize.NewFile()
		columns := []string{"B", "C", "D", "E"}[:rapid.IntRange(1, 4).Draw(t, "columns")]
		line := rapid.IntRange(1, 3).Draw(t, "header")
		err := errors.Join(book.SetCellStr(sheet, fmt.Sprint("A", line), "id"), book.SetSheetRow(sheet, fmt.Sprint("B", line), &columns))
		var want []map[string]string
		doubtful := false
		for range rapid.IntRange(1, 6).Draw(t, "rows") {
			line += rapid.IntRange(1, 3).Draw(t, "step")
			row := map[string]string{"id": strconv.Itoa(line)}
			err = errors.Join(err, withCell(fmt.Sprint("A", line), line)(book))
			for _, column := range columns {
				var value any
				value, row[column] = drawValue(t)
				err = errors.Join(err, withCell(fmt.Sprint(column, line), value)(book))
				if edit := drawDoubt(t, column, line); edit != nil {
					doubtful, err = true, errors.Join(err, edit(book))
				}
			}
			want = append(want, row)
		}
		packed, notWritten := book.WriteToBuffer()
		if err := errors.Join(err, notWritten); err != nil {
			t.Fatal(err)
		}
		file, err := Read(packed, Options{Key: key})
		if fault, refused := errors.AsType[*Error](err); doubtful && refused && strings.Contains(fault.Hint, "--as-stored") {
			return
		}
		if doubtful || err != nil {
			t.Fatalf("a cell is doubtful: %v; the error is %v", doubtful, err)
		}
		defer file.Close()
		got := make([]map[string]string, file.Len())
		for i, item := range itemsOf(file) {
			if err := json.Unmarshal(item.Value, &got[i]); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %q\nwant %q", got, want)
		}
	})
}

// FuzzSheet varies the XML inside the archive, because a changed byte of the archive itself only fails its checksum.
func FuzzSheet(f *testing.F) {
	f.Add(`<row r="2" hidden="1"><c r="A2" s="1"><v>45323</v></c><c t="s"><v>1</v></c></row>`, uint8(1))
	f.Add(`<row><c t="str"><f ref="A2:A3">HYPERLINK("a")</f><v>b</v></c><c t="inlineStr"><is><r><rPr><strike/></rPr><t>_xD83D_</t></r></is></c></row>`, uint8(10))
	f.Add(`<row><c><v>1</v></c></row><row ht="0"><c r="B3" t="b"><v>1</v></c></row></sheetData><cols><col min="2" max="3" hidden="1"/></cols>`+
		`<mergeCell ref="A2:B3"/><hyperlink ref="A2" location="x"/><sheetCalcPr fullCalcOnLoad="1"/><sheetData>`, uint8(15))
	f.Fuzz(func(t *testing.T, rows string, flags uint8) {
		opts := Options{HeaderLine: 1, SkipHidden: flags&1 != 0, Links: flags&2 != 0, FillMerged: flags&4 != 0}
		opts.AsStored.setIf(^Doubts(0), flags&8 != 0)
		file, err := example{text: workbook(t, "", headerX+rows), key: "c/{@row}", opts: opts}.read(t)
		if err != nil {
			// A panic is reported as a damaged file, for the sake of the library. None may come from the survey.
			if _, explained := errors.AsType[*Error](err); !explained || strings.Contains(err.Error(), "runtime error") {
				t.Fatal(err)
			}
			return
		}
		defer file.Close()
		for _, item := range itemsOf(file) {
			if !json.Valid(item.Value) {
				t.Fatalf("%q is not JSON", item.Value)
			}
		}
	})
}

func FuzzNumberFormat(f *testing.F) {
	for _, code := range []string{`[h]:mm`, `0.00 USD`, `[=0]0;d-mmm`, `00000`, `"a"\b_c*d;;;@`} {
		f.Add(code)
	}
	f.Fuzz(func(t *testing.T, code string) {
		// Text in quotes is only shown, so it cannot make a date of a number, or a number of a date.
		if plain, labelled := kindOf(164, "General"+code), kindOf(164, `"days"General`+code); plain != labelled {
			t.Errorf("%q is a %q, but with a label a %q", code, plain, labelled)
		}
	})
}
