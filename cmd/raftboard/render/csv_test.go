package render

import "testing"

func TestCSVCellsNeverStartAFormula(t *testing.T) {
	for value, want := range map[string]string{
		`"=1+1"`: `'=1+1`, `"+1"`: `'+1`, `"-1"`: `'-1`, `"@A1"`: `'@A1`, `" =1"`: `' =1`, `"＝1"`: `'＝1`, `"\tx"`: "\"'\tx\"",
		`"a;=1"`: `"a;=1"`, `"a\n=1"`: "\"a\n=1\"", `-1.50`: `-1.50`, `12345678901234567890`: `12345678901234567890`,
		`null`: ``, ``: ``, `"007"`: `007`, `["a"]`: `"[""a""]"`,
	} {
		if got := CSVValue(Raw(value)); got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}
