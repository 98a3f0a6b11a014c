package spool

import (
	"cmp"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestSortedRowsComeInOrderWhereverTheyWereKept(t *testing.T) {
	dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	for _, folder := range []string{dir, filepath.Join(dir, "missing")} {
		t.Setenv("TMPDIR", folder)
		t.Setenv("TMP", folder)
		for _, count := range []int{0, 1, 7, 8, 5000} {
			sorted := NewSorted[*wirepb.ListItem](nil)
			sorted.runLength, sorted.records.Memory, sorted.runs.Memory = 7, 0, 0
			var want []*wirepb.ListItem
			for i := range count { // the first row is empty, and many ranks are equal
				row := &wirepb.ListItem{Rev: random.Uint64N(300) * min(1, uint64(i)), Version: uint64(i), Key: strings.Repeat("k", i%100)}
				if err := sorted.Add(Rank(row.Rev), row); err != nil {
					t.Fatal(err)
				}
				want = append(want, row)
			}
			slices.SortStableFunc(want, func(a, b *wirepb.ListItem) int { return cmp.Compare(a.Rev, b.Rev) })
			for pass := range 2 {
				var got []*wirepb.ListItem
				for row, err := range sorted.All() {
					if err != nil {
						t.Fatal(err)
					}
					got = append(got, row)
				}
				if !slices.EqualFunc(got, want, func(a, b *wirepb.ListItem) bool { return a.Version == b.Version && a.Key == b.Key }) {
					t.Errorf("pass %d over %d rows in %s gave %d rows, or another order", pass, count, folder, len(got))
				}
			}
			sorted.Close()
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
