package fsm

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// level1SnapshotRestores checks that a state which is not refused gives a sound snapshot of level 1.
// Every script and model test ends here, so it sees the records of all operations.
func level1SnapshotRestores(t fataler, v *state.View) {
	t.Helper()
	write, err := Level1Snapshot(v)
	if err != nil {
		return // the tests of transport check which states are refused
	}
	var file bytes.Buffer
	if err := write(&file); err != nil {
		t.Fatalf("writing at level 1: %v", err)
	}
	if _, err := readState(bytes.NewReader(file.Bytes())); err != nil {
		t.Fatalf("loading at level 1: %v", err)
	}
	records := map[string][]*boardpb.SnapshotRecord{}
	header, err := ReadSnapshot(&file, func(r *boardpb.SnapshotRecord) error {
		if state.RecordLevel(r) != 1 {
			t.Fatalf("a snapshot of level 1 holds %v", r)
		}
		records[r.Board] = append(records[r.Board], r)
		return nil
	})
	if err != nil || header.Cluster.Level != 1 {
		t.Fatalf("the header is %v, the error %v", header, err)
	}
	for _, name := range v.BoardNames() {
		if err := soundness(name, records[name]); err != nil {
			t.Fatalf("board %s cannot be restored from level 1: %v", name, err)
		}
	}
}
