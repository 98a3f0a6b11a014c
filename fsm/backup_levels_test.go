package fsm

import (
	"bytes"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// olderSnapshotsRestore checks that a state which is not refused gives a sound snapshot of each lower level.
// Every script and model test ends here, so it sees the records of all operations.
func olderSnapshotsRestore(t fataler, v *state.View) {
	t.Helper()
	for level := uint32(1); level < max(v.Cluster().Level, 2); level++ {
		olderSnapshotRestores(t, v, level)
	}
}

func hasVersionWithFiles(v *state.View) (found bool) {
	for _, name := range v.BoardNames() {
		for text := range v.Board(name).Attachments() {
			ref, _ := state.ParseRef(text)
			found = found || v.Board(name).EntryAt(ref.Key, ref.Number) != nil
		}
	}
	return found
}

func hasWaitOrSchedule(v *state.View) (found bool) {
	if v.Cluster().Level < state.Level6 {
		return false
	}
	_ = v.Export(func(r *boardpb.SnapshotRecord) error { // it fails only if this function does
		found = found || r.GetJobWait() != nil || r.GetTrigger().GetSchedule() != nil
		return nil
	})
	return found
}

func olderSnapshotRestores(t fataler, v *state.View, level uint32) {
	t.Helper()
	write, err := SnapshotAt(v, level)
	if hasWaitOrSchedule(v) {
		if err == nil {
			t.Fatalf("a snapshot of level %d drops a wait or a schedule", level)
		}
		return
	}
	if level < state.Level4 && hasVersionWithFiles(v) {
		if err == nil {
			t.Fatalf("a snapshot of level %d drops attached files", level)
		}
		return
	}
	if err != nil && (level == 1 || v.Unsettled()) {
		return // the tests of transport check which states are refused
	} else if err != nil {
		t.Fatalf("no snapshot of level %d: %v", level, err)
	}
	var file bytes.Buffer
	if err := write(&file); err != nil {
		t.Fatalf("writing at level %d: %v", level, err)
	}
	if _, err := readState(bytes.NewReader(file.Bytes())); err != nil {
		t.Fatalf("loading at level %d: %v", level, err)
	}
	records := map[string][]*boardpb.SnapshotRecord{}
	header, err := ReadSnapshot(&file, func(r *boardpb.SnapshotRecord) error {
		if state.RecordLevel(r) > level {
			t.Fatalf("a snapshot of level %d holds %v", level, r)
		}
		records[r.Board] = append(records[r.Board], r)
		return nil
	})
	if err != nil || header.Cluster.Level != level {
		t.Fatalf("the header is %v, the error %v", header, err)
	}
	for _, name := range v.BoardNames() {
		if err := soundness(name, records[name]); err != nil {
			t.Fatalf("board %s cannot be restored from level %d: %v", name, level, err)
		}
		converted := replayed(t, name, records[name])
		v.Board(name).PeekLeases("", func(key string, l *boardpb.Lease) bool {
			if input := v.Board(name).EntryAt(key, l.PostedVersion); input != nil && !bytes.Equal(converted.EntryAt(key, input.Version).GetValue(), input.Value) {
				t.Fatalf("%s has lost its input at level %d", key, level)
			}
			return true
		})
	}
}
