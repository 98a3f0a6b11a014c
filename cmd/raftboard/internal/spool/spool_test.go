package spool

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func TestASpoolReturnsItsBytesWhereverItKeptThem(t *testing.T) {
	dir, data := t.TempDir(), make([]byte, 10*pageBytes+7)
	source := rand.NewChaCha8([32]byte{})
	_, _ = source.Read(data)
	random := rand.New(source)
	for folder, wantWarnings := range map[string]int{dir: 0, filepath.Join(dir, "missing"): 1} {
		t.Setenv("TMPDIR", folder)
		t.Setenv("TMP", folder)
		warnings := 0
		s := &Spool{Memory: 3 * pageBytes, NoDisk: func(error) { warnings++ }}
		for size := 0; size < len(data); {
			n := min(1+random.IntN(1<<random.IntN(18)), len(data)-size)
			s.Append(data[size : size+n])
			size += n
			from := random.IntN(size)
			if got, err := s.Record(int64(from), int64(size)); err != nil || !bytes.Equal(got, data[from:size]) {
				t.Fatalf("%s: bytes %d to %d differ: %v", folder, from, size, err)
			}
		}
		got, err := io.ReadAll(s.Reader())
		if err != nil || !bytes.Equal(got, data) || warnings != wantWarnings || warnings == 0 && len(s.pages) > 1 {
			t.Errorf("%s: %d bytes, %d warnings, %d pages in memory, %v", folder, len(got), warnings, len(s.pages), err)
		}
		s.Close()
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
