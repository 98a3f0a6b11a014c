package render

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text returns the value as a cell shows it: a string without its quotes, null as nothing, and
// any other value as its JSON.
func (r Raw) Text() string {
	var text string
	value := bytes.TrimSpace(r)
	isStringOrNull := len(value) > 0 && (value[0] == '"' || value[0] == 'n')
	if isStringOrNull && json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// CSVValue returns the CSV cell of a JSON value. A negative number stays a number.
func CSVValue(value Raw) string {
	if number := bytes.TrimSpace(value); bytes.HasPrefix(number, []byte("-")) && json.Valid(number) {
		return string(number)
	}
	return CSVText(value.Text())
}

// CSVText returns the CSV cell of a text. If a spreadsheet would run the text as a formula, an
// apostrophe goes in front. Unlike encoding/csv it also quotes semicolons and tabs, because some
// spreadsheets split at them, which would start a new cell without that protection.
func CSVText(text string) string {
	first, _ := utf8.DecodeRuneInString(strings.TrimLeftFunc(text, func(c rune) bool { return unicode.IsSpace(c) || risky(c) }))
	if strings.ContainsRune("=+-@＝＋－＠", first) || strings.IndexAny(text, "\t\r") == 0 {
		text = "'" + text
	}
	if strings.ContainsAny(text, "\",;\t\r\n") {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

// CSVRow writes one row of cells that CSVText or CSVValue made.
func (p *Printer) CSVRow(cells []string) error {
	return p.write([]byte(strings.Join(cells, ",") + "\n"))
}
