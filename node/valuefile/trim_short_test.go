package valuefile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"raftboard/fsm/values"
	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
)

func TestShortGapsGoBackToTheFileSystemAndTheirNeighboursStay(t *testing.T) {
	needs.Linux(t, "only Linux makes holes")
	path, value := filepath.Join(t.TempDir(), "values"), bytes.Repeat([]byte("x"), 12_000)
	s, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	s.Everything = true
	var kept []*values.Ref
	var purged []extent
	for range 100 {
		place, err := s.write(value)
		if err != nil {
			t.Fatal(err)
		}
		purged, kept = append(purged, place), append(kept, s.Put(value))
	}
	for _, place := range purged {
		s.free(place)
	}
	if err := s.TrimShortGaps(); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || platform.AllocatedBytes(info) > uint64(info.Size())*3/4 {
		t.Errorf("the file keeps the blocks of the gaps: %v", err)
	}
	for _, ref := range kept {
		if !bytes.Equal(ref.Bytes(), value) {
			t.Fatal("a value has changed")
		}
	}
}
