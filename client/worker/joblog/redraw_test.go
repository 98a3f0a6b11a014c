package joblog

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/attemptinfo"
)

func inPieces(text string, size int) string {
	var f RedrawFilter
	var out []byte
	for piece := range slices.Chunk([]byte(text), size) {
		f.Write(piece, func(p []byte) { out = append(out, p...) })
	}
	return string(out) + string(f.Flush())
}

func TestOnlyTheLastStateOfABarStays(t *testing.T) {
	var cases map[string]struct{ Frame, Between string }
	if data, err := os.ReadFile("testdata/redraw.json"); err != nil || json.Unmarshal(data, &cases) != nil {
		t.Fatal("the cases cannot be read: ", err)
	}
	for name, c := range cases {
		text := "loading\n"
		for i := range 600 {
			if text += strings.ReplaceAll(c.Frame, "#", fmt.Sprint(i)); i == 300 {
				text += c.Between
			}
		}
		for _, size := range []int{1, 7, len(text)} {
			got := inPieces(text+"\n\n\nfailed", size)
			for _, want := range []string{"loading", "warning", "step 599", "failed"} {
				if !strings.Contains(attemptinfo.PlainText([]byte(got)), want) || len(got) > 120 {
					t.Errorf("%s in pieces of %d lacks %q or is long: %.200q", name, size, want, got)
				}
			}
		}
	}
}

func TestOrdinaryOutputKeepsItsBytes(t *testing.T) {
	const text = "a\r\n\r\n  \x1b[31mb\x1b[0m\n\x1b]0;title\a\xff\x00\x1b["
	for size := 1; size <= len(text); size++ {
		if got := inPieces(text, size); got != text {
			t.Errorf("pieces of %d give %q", size, got)
		}
	}
}

func TestWhatIsHeldIsBounded(t *testing.T) {
	for _, text := range []string{"\x1b[99999999999999999999Ax", "x", "\x1b[m", "\x1b[99999999999999999999B\b"} {
		var f RedrawFilter
		f.Write([]byte("\rx"+strings.Repeat(text, 5000)), func([]byte) {})
		if rows, held := len(f.rows), f.Flush(); rows > maxRows || len(held) > maxRowBytes {
			t.Errorf("%q leaves %d rows with %d bytes", text, rows, len(held))
		}
	}
}
