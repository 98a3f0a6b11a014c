package backlogfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func readWithin(rowBytes int, text string, opts Options) (*File, error) {
	lim := usualLimits()
	lim.rowBytes, lim.memoryBytes = rowBytes, rowBytes
	return read(strings.NewReader(text), opts, lim)
}

func TestTheLimitOfARowChangesNoItemAndHidesNoFault(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, form := range []struct{ name, head, row, tail, rowsFrom string }{
		{"a.csv", "\ufeffTitle\r\nid,t\r\n", "%d,\"é\r\n\"\"€\"\r\r\n", "\x1a", ""},
		{"a.tsv", "id\tt\r", "%d\tx \"é\"\r", "", ""},
		{"", "", "😀 %d\n\n", "last", ""},
		{"", "", "{\"id\":%d,\n\"t\":[1,\"]\\\"\"]}\n", " \n", ""},
		{"a.json", "[", "%d , ", "0]", ""},
		{"", "[\n", " {\"id\": %d},\n", "{}\n]\n", ""},
		{"", `{"n":[1],"A":{"b" : [`, "{\"id\":%d,\"x\":1.0},\n", "7],\"c\":1}}\n{\"a\":{\"b\":[8]}}", "a.b"},
	} {
		whole := form.head
		for i := range 60 {
			whole += fmt.Sprintf(form.row, i)
		}
		whole += form.tail
		opts := Options{Name: form.name, RowsFrom: form.rowsFrom, Key: template(t, "c/{@row}")}
		for try := range 70 {
			text := whole
			if at := 20 + random.IntN(len(text)-20); try > 10 {
				text = text[:at] + []string{"", ",", "]", "}", "\n", "x"}[try%6] + text[at+random.IntN(2):]
			}
			want, wantErr := Read(strings.NewReader(text), opts)
			got, err := readWithin(128+try, text, opts)
			if try == 0 && (err != nil || got.Len() < 60) {
				t.Fatalf("%q: %s", text, describe(got, err))
			}
			if err != nil && wantErr != nil && strings.Contains(err.Error(), " bytes") { // an unclosed quote or bracket makes a long row
				continue
			}
			if got, want := describe(got, err), describe(want, wantErr); got != want {
				t.Fatalf("%q:\n got %s\nwant %s", text, got, want)
			}
		}
	}
}

func TestARowThatIsTooLongIsRefused(t *testing.T) {
	long := strings.Repeat("1", 200)
	for _, e := range []example{
		{text: "a\n" + long, want: "line 2: the row takes more than 128 bytes"},
		{text: "a,b\n1," + long, opts: Options{Format: CSV}, want: "line 2: the row takes more than 128 bytes"},
		{text: "a,b\n1,\"\n" + long + `"`, opts: Options{Format: CSV}, want: "line 2: a cell starts with a quote but does not end with one within 128 bytes"},
		{text: "{}\n" + long, want: "line 2: the JSON value takes more than 128 bytes"},
		{text: "[{},\n\"" + long + `"]`, want: "line 2: the JSON value takes more than 128 bytes"},
	} {
		e.opts.Key = template(t, "c/{@row}")
		if got := describe(readWithin(128, e.text, e.opts)); !strings.HasPrefix(got, e.want) {
			t.Errorf("%.20q: %s", e.text, got)
		}
	}
}

func TestTooManyRowsAreRefusedBeforeAnyKeyIsMade(t *testing.T) {
	lim := usualLimits()
	lim.rows = 2
	for text, want := range map[string]string{"id\na\na\na\n": "line 4: the input has more than 2 rows", "id\na\n\n\nb\n": `2 {"id":"a"} | 5 {"id":"b"}`} {
		if got := summary(read(strings.NewReader(text), Options{Key: template(t, "c/{id}")}, lim)); got != want {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestAStoppedReadEndsSoonAndLeavesNoFile(t *testing.T) {
	dir, lim := t.TempDir(), usualLimits()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
	lim.memoryBytes = 1
	for headerLine, text := range []string{strings.Repeat("a\n", 100), edited(t, "x", withLink)} {
		for stopAt := 1; ; stopAt += 10 {
			calls := 0
			f, err := read(strings.NewReader(text), Options{Key: template(t, "c/{@row}"), HeaderLine: headerLine, Stopped: func() error {
				if calls++; calls >= stopAt {
					return context.Canceled
				}
				return nil
			}}, lim)
			if err == nil && calls > 20 && calls < stopAt {
				f.Close()
				break
			}
			if left, _ := os.ReadDir(dir); !errors.Is(err, context.Canceled) || calls > stopAt+5 || len(left) > 0 {
				t.Fatalf("stopped at call %d of %d: got %v, and %v is left", stopAt, calls, err, left)
			}
		}
	}
}

func memoryNow() (stats runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats
}

func TestTheValuesOfALargeFileStayOutOfMemory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
	long := strings.Repeat("long", 5000)
	for _, text := range []string{gzipped(t, "x\n"+strings.Repeat(long+"\n", 400)),
		workbook(t, "", headerX+strings.Repeat(`<row><c t="s"><v>2</v></c></row>`+strings.Repeat(" ", 200), 400))} {
		before := memoryNow().HeapAlloc
		f, err := readWithin(64<<10, text, Options{Format: CSV, Key: template(t, "c/{@row}")})
		if err != nil {
			t.Fatal(err)
		}
		if after := memoryNow().HeapAlloc; after > before+2<<20 {
			t.Errorf("8 MB of values take %d bytes", after-before)
		}
		if last, err := f.Item(399); err != nil || string(last.Value) != `{"x":"`+long+`"}` {
			t.Errorf("%.40s, %v", last.GetValue(), err)
		}
		f.Close()
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestARowOfSharedTextsIsRefusedBeforeItIsBuilt(t *testing.T) {
	for cells, want := range map[int]string{16_000: "the input unpacks to more than 500 times its size", 8000: "line 1: the row takes more than 16777216 bytes"} {
		e := example{text: workbook(t, "", "<row>"+strings.Repeat(`<c t="s"><v>2</v></c>`, cells)+"</row>")}
		before := memoryNow().TotalAlloc
		got := summary(e.read(t))
		if used := memoryNow().TotalAlloc - before; got != want || used > 64<<20 {
			t.Errorf("%d cells took %d bytes: %.100s", cells, used, got)
		}
	}
}

// rewrittenFile is replaced as soon as it has been read.
type rewrittenFile struct{ *os.File }

func (f rewrittenFile) Read(into []byte) (int, error) {
	n, err := f.File.Read(into)
	if err == io.EOF {
		if err := os.WriteFile(f.Name(), []byte("other\n"), 0o600); err != nil {
			return n, err
		}
	}
	return n, err
}

func TestAFileThatChangesIsRefused(t *testing.T) {
	name := filepath.Join(t.TempDir(), "rows")
	if err := os.WriteFile(name, []byte("a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if got := summary(Read(rewrittenFile{file}, Options{Key: template(t, "c/{line}")})); !strings.HasPrefix(got, `the file changed while it was read`) {
		t.Error(got)
	}
}
