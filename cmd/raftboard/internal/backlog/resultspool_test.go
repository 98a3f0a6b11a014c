package backlog

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	wirepb "raftboard/transport/pb"
)

func TestASpoolReturnsItsResultsInTheOrderOfPostingWhereverItKeptThem(t *testing.T) {
	dir := t.TempDir()
	for _, folder := range []string{dir, filepath.Join(dir, "missing")} {
		t.Setenv("TMPDIR", folder)
		t.Setenv("TMP", folder)
		spool := &resultSpool{memory: 100}
		var want, got []string
		for i := range 50 {
			item := &wirepb.ItemResult{Key: fmt.Sprint("claims/", i), Result: fmt.Appendf(nil, "%-4000d", i*i), PostedPos: uint64(50 - i)}
			if err := spool.add(item); err != nil {
				t.Fatal(err)
			}
			want = slices.Insert(want, 0, item.Key+"="+string(item.Result))
		}
		spool.sortByPosting()
		err := spool.each(func(item *wirepb.ItemResult) error {
			got = append(got, item.Key+"="+string(item.Result))
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %.20q, %v", folder, got, err)
		}
		spool.close()
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
