package rank

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/node/valuefile/memfile"
)

// The documents fill several segments, one family of words fills many pages, and a search cannot keep all its postings.
func TestALargeIndexScoresAsReadingDoesBeforeAndAfterRemovals(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var x Index
	w := x.Writer(Storage{Create: func(int) (File, error) { return new(memfile.File), nil }, BatchBytes: 1 << 20}, func(int) bool { return true })
	texts := []string{"", strings.Repeat("pool ", 70_000), strings.Repeat("x", 2*chunkBytes)}
	for len(texts) < 2*segmentDocuments {
		texts = append(texts, fmt.Sprintf("job%d task%d %s", random.IntN(9999), random.IntN(9999), strings.Repeat("pools job ", random.IntN(3))))
	}
	for _, text := range texts {
		w.Read([]byte(text))
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
	}
	compare := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
		var all Selection
		for id := range texts {
			all.Set(&x, uint32(id), Searched)
		}
		for _, query := range []string{"job task pool job17", "task4242 nowhere"} {
			read, _ := ranked(query, 1, texts...)
			searched := New(query)
			got, err := searched.Search(&x, &all, 1000, cmp.Compare[int])
			if err != nil || !slices.Equal(got, read.Best(1000)) || searched.Matches != read.Matches {
				t.Errorf("%q has other hits in %d documents: %v", query, len(texts), err)
			}
		}
	}
	compare(w.Flush())
	ids, kept := slices.Repeat([]uint32{Removed}, len(texts)), uint32(0)
	for id := segmentDocuments; id < len(ids); id += 1 + random.IntN(2) {
		ids[id] = kept
		kept++
	}
	texts = Remaining(texts, ids)
	compare(w.Renumber(ids))
}
