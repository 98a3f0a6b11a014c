package query

import (
	"encoding/json"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/rank"
)

func TestARecordIsFoundByItsWordsWithTheIndexAndWithout(t *testing.T) {
	const document = `{"text": "first\nsecond Z\u00fcrich C:\\temp"}`
	entry := func(value any, source string) record {
		text, _ := json.Marshal(value)
		return record{entry: &boardpb.Entry{Key: "findings/a", Value: text, Source: source}}
	}
	words := []string{"second", "Zürich", "temp"}
	for name, c := range map[string]struct {
		record        record
		finds, misses []string
	}{
		"JSON as text":         {record: entry(document, ""), finds: words},
		"JSON Lines":           {record: entry(document+"\n"+document, ""), finds: words},
		"a part of a file":     {record: entry(document[9:], "notes/big.JSON:700"), finds: words},
		"JSON in a member":     {record: entry(map[string]string{"arguments": document, "dir": `C:\new`}, ""), finds: []string{"second", "new"}},
		"a message":            {record: record{message: &boardpb.Message{Content: document}}, finds: words},
		"a shared file":        {record: record{file: &boardpb.File{Text: document}}, finds: words},
		"backslashes in prose": {record: entry(`[1] "C:\new\table"`, "notes/a.md:1"), finds: []string{"new", "table"}},
		"a remark on a file":   {record: entry(`It names C:\new`, "web/package.json:3"), finds: []string{"new"}},
		"names with a digit":   {record: entry("Log4j2Appender NEO4J5 k8s1", ""), finds: []string{"log4j", "log4j2", "neo4j", "k8s"}},
		"ids":                  {record: entry("a3f9 log4j20261", ""), misses: []string{"a3f", "log4j"}},
	} {
		for want, queries := range [][]string{c.misses, c.finds} {
			for _, query := range queries {
				scanning, indexing, index := newScan(t.Context(), query), newScan(t.Context(), query), new(rank.Index)
				scanning.read(c.record)
				scanning.End(false)
				writer := index.Writer(rank.Storage{}, nil) // which makes a segment of each document
				indexing.into = writer.Read
				indexing.read(c.record)
				if err := writer.End(); err != nil {
					t.Fatal(err)
				}
				var all rank.Selection
				all.Set(index, 0, rank.Searched)
				if _, err := indexing.Search(index, &all, 1, func(a, b int) int { return a - b }); err != nil {
					t.Fatal(err)
				}
				if scanning.Matches != want || indexing.Matches != want {
					t.Errorf("%s: %q has %d hits by a scan and %d by the index, want %d", name, query, scanning.Matches, indexing.Matches, want)
				}
			}
		}
	}
}
