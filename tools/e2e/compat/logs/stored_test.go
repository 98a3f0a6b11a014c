package logs

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"raftboard/internal/testing/testgc"
)

func TestMain(m *testing.M) {
	testgc.Relax()
	m.Run()
}

func TestShortStoredLogsReplayAsTheyRan(t *testing.T) { replayStored(t, "*", "logs-short.gob.zst") }

// replayStored replays the files that match names, of each release whose number matches a pattern.
func replayStored(t *testing.T, numbers, names string) {
	t.Parallel()
	paths, err := filepath.Glob("../testdata/releases/" + numbers + "/" + names)
	must(t, err)
	if len(paths) == 0 {
		t.Fatal("there are no fixtures: run tools/compat.sh store")
	}
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) {
			t.Parallel()
			replayFile(t, path)
		})
	}
}

func replayFile(t *testing.T, path string) {
	packed, err := os.ReadFile(path)
	must(t, err)
	stream, err := zstd.NewReader(bytes.NewReader(packed))
	must(t, err)
	defer stream.Close()
	for decoder, logs := gob.NewDecoder(stream), 0; ; logs++ {
		var rec recording
		if err := decoder.Decode(&rec); errors.Is(err, io.EOF) && logs > 0 {
			return
		} else if err != nil {
			t.Fatalf("%s is damaged after %d logs (%v): run tools/compat.sh store logs", path, logs, err)
		}
		t.Run(rec.Name, rec.check)
	}
}
