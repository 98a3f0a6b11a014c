package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/tools/peerbench/features/faces"
	"raftboard/tools/peerbench/features/input"
)

func TestATurnFailsUnlessItHasExactlyTheRecordsOfItsSeed(t *testing.T) {
	records := func(seed uint64) []input.Record { return input.NewSource(seed, "test").Records(2, 1) }
	reversed, changed := records(1), records(1)
	slices.Reverse(reversed)
	changed[1].Parts[0].Readings[0].Values[2] *= 1.000001
	for name, answer := range map[string]any{
		"right":           reversed,
		"right, as texts": []string{string(faces.Encode(reversed[0])), string(faces.Encode(reversed[1]))},
		"another seed":    records(2),
		"changed":         changed,
		"missing":         reversed[:1],
		"repeated":        []input.Record{reversed[1], reversed[1]},
	} {
		if err := hasRecords(records(1))(faces.Encode(answer)); (err == nil) != strings.HasPrefix(name, "right") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestATransferFailsUnlessEachFileHasItsContent(t *testing.T) {
	const sha256OfNothing = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	dir, attached := t.TempDir(), []*boardpb.Attachment{{Name: "in/a", Sha256: sha256OfNothing}}
	if hasFiles(dir, attached) == nil {
		t.Error("a missing file has passed")
	}
	for _, content := range []string{"", "other"} {
		if err := os.WriteFile(filepath.Join(dir, "a"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := hasFiles(dir, attached); (err == nil) != (content == "") {
			t.Errorf("the content %q: %v", content, err)
		}
	}
}

func TestGapsAreRankedByTheTimeLostAndLeaveOutTheStartOfCommands(t *testing.T) {
	read, order := task{title: "read %d"}, []string{"cli", "go", "python", "mcp"}
	rows := []row{
		{read, 1, map[string]cell{"cli": {wall: 41, starts: 40}, "go": {wall: 1}, "python": {wall: 30, clientCPU: 20, nodeCPU: 5}}},
		{read, 10, map[string]cell{"cli": {wall: 150, starts: 40}, "go": {wall: 100}, "python": {wall: 300}}},
	}
	if got, want := tableRow(rows[0], order), "| read 1 | 41, 41.0× (0+0) | 1.0, 1.0× (0+0) | 30, 30.0× (20+5) | |\n"; got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	const want = `
 1. read 10, python: loses 200 ms, at 3.0 × the fastest face
 2. read 10, go: loses 90 ms, at 10.0 × what its size explains
 3. read 1, python: loses 29 ms, at 30.0 × the fastest face
`
	if got := worstGaps(rows, order); !strings.HasSuffix(got, ":"+want) {
		t.Errorf("got%swant%s", got, want)
	}
}
