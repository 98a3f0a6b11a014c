package backlogfile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"raftboard/cmd/raftboard/render"
)

// awkward is what readers have taken for syntax, for a header or for a row that is no data.
var awkward = []string{"", " ", ",", ";", "\t", "|", `"`, `""`, "\n", "\r", "\r\n", `\`, `\n`, "'", "-", ":", "#", "\ufeff", "\x1a", "```", "sep=",
	"a", "To be", `"To be"`, "007", "3.10", "1,5", "NaN", "null", "Total", "id", "name", "Привет", "é", "😀", "[1]", "{}", "=1+1", "What is it?"}

func awkwardText(random *rand.Rand) (text string) {
	for range 1 + random.IntN(3) {
		text += awkward[random.IntN(len(awkward))]
	}
	return text
}

// tableWriter writes as the usual libraries and spreadsheets do.
type tableWriter struct {
	delimiter rune
	style     int // 0 is encoding/csv, 1 quotes only what needs it, as Python and Excel do, and 2 quotes every cell
	crlf      bool
}

func (w tableWriter) write(t *testing.T, rows [][]string) string {
	var text strings.Builder
	if w.style == 0 {
		library := csv.NewWriter(&text)
		library.Comma = w.delimiter
		if err := library.WriteAll(rows); err != nil {
			t.Fatal(err)
		}
		return text.String()
	}
	for _, row := range rows {
		row = slices.Clone(row)
		for i, cell := range row {
			if w.style == 2 || strings.ContainsAny(cell, "\"\r\n"+string(w.delimiter)) {
				row[i] = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
			}
		}
		text.WriteString(strings.Join(row, string(w.delimiter)) + map[bool]string{false: "\n", true: "\r\n"}[w.crlf])
	}
	return text.String()
}

var crBeforeLF = regexp.MustCompile("\r+\n")

// checkTable fails unless a table is refused with a next step, or its rows arrive cell for cell. The manual names the two
// exceptions: a blank row is skipped, and a line break in a cell becomes LF.
func checkTable(t *testing.T, text string, opts Options, names []string, rows [][]string) (refusal error) {
	t.Helper()
	opts.Key = template(t, "c/{@row}")
	file, err := Read(strings.NewReader(text), opts)
	if fault, is := errors.AsType[*Error](err); is && fault.Hint != "" {
		return err
	} else if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	defer file.Close()
	rows = slices.DeleteFunc(slices.Clone(rows), func(row []string) bool { return width(row) == 0 })
	items := itemsOf(file)
	if len(items) != len(rows) {
		t.Fatalf("%q has %d rows, but gives %s", text, len(rows), summary(file, nil))
	}
	for i, item := range items {
		var got map[string]string
		if err := json.Unmarshal(item.Value, &got); err != nil || len(got) != len(names) {
			t.Fatalf("%q: row %d is %s", text, i+1, item.Value)
		}
		for column, name := range names {
			if cell, has := got[name]; !has || cell != crBeforeLF.ReplaceAllString(rows[i][column], "\n") {
				t.Fatalf("%q: row %d is %s", text, i+1, item.Value)
			}
		}
	}
	return nil
}

func TestAWrittenTableIsReadBackOrRefused(t *testing.T) {
	t.Parallel()
	const tables = 2000
	random, refused := rand.New(rand.NewPCG(3, 4)), 0
	for range tables {
		names := []string{"id", "name", "Price, EUR", "a;b", `say "x"`}[:2+random.IntN(4)]
		rows := make([][]string, random.IntN(5))
		for i := range rows {
			for range names {
				rows[i] = append(rows[i], awkwardText(random))
			}
		}
		w := tableWriter{rune(delimiters[random.IntN(len(delimiters))]), random.IntN(3), random.IntN(2) == 0}
		text := w.write(t, append([][]string{names}, rows...))
		if random.IntN(4) == 0 {
			text, _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		}
		if checkTable(t, text, Options{Name: "a.csv"}, names, rows) != nil {
			refused++
		}
		// The flags that the refusals name must settle every doubt.
		settled := Options{Delimiter: string(w.delimiter), Quoting: QuotingStandard, StrayRows: StrayKeep, HeaderLine: 1}
		if err := checkTable(t, text, settled, names, rows); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		// With --columns, the first line is a row like the others.
		settled.HeaderLine, settled.Columns = 0, names
		if err := checkTable(t, text, settled, names, append([][]string{names}, rows...)); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
	}
	if refused > tables/10 {
		t.Errorf("%d of %d tables need a flag", refused, tables)
	}
}

func TestAWrittenColumnIsReadBackOrRefused(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(5, 6))
	for range 2000 {
		rows := make([][]string, 1+random.IntN(4))
		for i := range rows {
			rows[i] = []string{awkwardText(random)}
		}
		for name, delimiter := range map[string]rune{"a.csv": ',', "a.tsv": '\t'} {
			text := tableWriter{delimiter, random.IntN(3), false}.write(t, append([][]string{{"text"}}, rows...))
			_ = checkTable(t, text, Options{Name: name}, []string{"text"}, rows)
		}
	}
}

// Many programs join cells with tabs, and quote nothing.
func TestATableWithoutQuotingIsReadBackOrRefused(t *testing.T) {
	t.Parallel()
	random, names := rand.New(rand.NewPCG(7, 8)), []string{"id", "text"}
	words := []string{"To be", `"To be"`, `"Or not" he said`, `5" disk`, `"so long`, `a pipe of 2"`, " x", `C:\new`}
	for range 2000 {
		text, rows := "id\ttext\n", make([][]string, 1+random.IntN(4))
		for i := range rows {
			rows[i] = []string{words[random.IntN(len(words))], words[random.IntN(len(words))]}
			text += strings.Join(rows[i], "\t") + "\n"
		}
		_ = checkTable(t, text, Options{Name: "a.tsv"}, names, rows)
		if err := checkTable(t, text, Options{Name: "a.tsv", Quoting: QuotingNone}, names, rows); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
	}
}

func TestWrittenLinesAreReadBackOrRefused(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(9, 10))
	for range 2000 {
		var lines, documents []string
		for len(lines) < 3 {
			// A first line that is JSON makes the input JSON, and line ends and byte order marks belong to no line.
			if line := awkwardText(random); !isBlank(line) && !strings.ContainsAny(line, "\r\n\ufeff[{") && !strings.HasPrefix(strings.TrimSpace(line), "sep=") {
				document, _ := json.Marshal(map[string]any{"t": awkwardText(random), "n": json.Number("3.10")})
				lines, documents = append(lines, line), append(documents, string(document))
			}
		}
		opts := Options{Name: "a.txt", Key: template(t, "c/{@row}")}
		if file, err := Read(strings.NewReader(strings.Join(lines, "\n")+"\n"), opts); err == nil {
			var got []string
			for _, item := range itemsOf(file) {
				got = append(got, jsonValue(item.Value).text())
			}
			if !slices.Equal(got, lines) {
				t.Fatalf("%q became %q", lines, got)
			}
		}
		want := fmt.Sprintf("1 %s | 2 %s | 3 %s", documents[0], documents[1], documents[2])
		if got := summary(Read(strings.NewReader(strings.Join(documents, "\r\n")), opts)); got != want {
			t.Fatalf("%s became %s", want, got)
		}
	}
}

func FuzzCells(f *testing.F) {
	f.Add("a;b|c", " \"x\"\n,y", "", "\t", uint8(0))
	f.Add("To be", "\"", "1\r2", "-", uint8(6))
	f.Fuzz(func(t *testing.T, a, b, c, d string, form uint8) {
		if !utf8.ValidString(a + "," + b + "," + c + "," + d) {
			return
		}
		w := tableWriter{rune(delimiters[form%4]), int(form / 4 % 3), form >= 128}
		names, rows := []string{"x", "y"}, [][]string{{a, b}, {c, d}}
		_ = checkTable(t, w.write(t, append([][]string{names}, rows...)), Options{Name: "a.csv"}, names, rows)
	})
}

func TestAStringIsSpelledAsInEarlierReleases(t *testing.T) {
	t.Parallel()
	for c := range rune(0x3000) {
		text := "é" + string(c)
		if got, want := appendString(nil, text), render.AppendString(nil, text); !bytes.Equal(got, want) {
			t.Errorf("%U: got %s, want %s", c, got, want)
		}
	}
}

// A text is decoded in pieces, which must not show.
func TestLineEndsAndLettersSurviveTheEndOfAPiece(t *testing.T) {
	t.Parallel()
	for shift := range 8 {
		start := strings.Repeat("x", pieceBytes-shift)
		var got bytes.Buffer
		raw := strings.NewReader(start + "😀\r\r\né\rz\r\n")
		if _, err := decode(&got, io.NewSectionReader(raw, 0, raw.Size()), ""); err != nil || got.String() != start+"😀\né\rz\n" {
			t.Errorf("shifted by %d: %q, %v", shift, strings.TrimLeft(got.String(), "x"), err)
		}
	}
}
