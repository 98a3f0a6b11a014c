package render

import (
	"strings"
	"testing"
)

func TestOneLongCellDoesNotPadTheOtherRows(t *testing.T) {
	long := strings.Repeat("x", 50_000)
	table := &Table{Columns: Cols("INPUT", "RESULT")}
	table.Row(long, "1")
	table.Row("short", "2")
	var out strings.Builder
	if err := (&Printer{Out: &out}).StreamRows(table.Columns, table.Rows); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(out.String(), long+"  1\nshort  2\n") {
		t.Errorf("the table has %d bytes", out.Len())
	}
}
