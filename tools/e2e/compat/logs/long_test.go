//go:build compat

package logs

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"os"
	"path/filepath"
	"testing"
)

func TestLongStoredLogsReplayAsTheyRan(t *testing.T) {
	replayStored(t, cmp.Or(os.Getenv("RELEASE"), "*"), "logs-long*.gob.zst")
}

func TestReleasedLogsReplayAsTheyRan(t *testing.T) {
	dir := os.Getenv("COMPAT_RECORDINGS")
	if dir == "" {
		t.Fatal("this test needs the recordings of a release: run tools/compat.sh logs")
	}
	files, err := os.ReadDir(dir)
	must(t, err)
	if len(files) < 300 {
		t.Fatalf("only %d logs were recorded", len(files))
	}
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			t.Parallel()
			data, err := os.ReadFile(filepath.Join(dir, file.Name()))
			must(t, err)
			var rec recording
			must(t, gob.NewDecoder(bytes.NewReader(data)).Decode(&rec))
			rec.check(t)
		})
	}
}
