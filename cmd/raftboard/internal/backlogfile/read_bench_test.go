package backlogfile

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// BenchmarkRead shows whether the time for a row depends on the number of rows.
func BenchmarkRead(b *testing.B) {
	text := strings.Repeat("the quick brown fox, Zoë said ", 8)
	for _, form := range []struct{ format, head, row, key string }{
		{"csv", "id,text\r\n", "%d,\"%s\"\r\n", "c/{id}"},
		{"jsonl", "", "{\"id\": %d, \"text\": \"%s\"}\n", "c/{id}"},
		{"lines", "", "%d %s\n", "c/{@row}"},
	} {
		for _, rows := range []int{100_000, 1_000_000} {
			b.Run(fmt.Sprint(form.format, "/", rows), func(b *testing.B) {
				file := []byte(form.head)
				for i := range rows {
					file = fmt.Appendf(file, form.row, i, text)
				}
				opts := Options{Format: Format(form.format), Key: template(b, form.key)}
				for b.Loop() {
					read, err := Read(bytes.NewReader(file), opts)
					if err != nil || read.Len() != rows {
						b.Fatal(err)
					}
					read.Close()
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
			})
		}
	}
}
