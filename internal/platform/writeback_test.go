package platform

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
)

func TestAFileThatOutgrowsItsShareOfTheCacheReadsBackWhole(t *testing.T) {
	content := make([]byte, cachedBytes+unwrittenBytes+3*writebackBytes+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	file, err := os.Create(t.TempDir() + "/file")
	if err != nil {
		t.Fatal(err)
	}
	w := SteadyWriter{File: file}
	for piece := range slices.Chunk(content, 2*writebackBytes+1) {
		if n, err := w.Write(piece); n != len(piece) || err != nil {
			t.Fatalf("it wrote %d of %d bytes: %v", n, len(piece), err)
		}
	}
	got, err := os.ReadFile(file.Name())
	if err = errors.Join(err, file.Close()); err != nil || !bytes.Equal(got, content) {
		t.Fatalf("the file differs, with %d of %d bytes: %v", len(got), len(content), err)
	}
}
