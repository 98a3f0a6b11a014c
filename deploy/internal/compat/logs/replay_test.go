//go:build compat

package logs

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// recording is a log with one command in each entry, and what the released state machine made of it.
type recording struct {
	Log           []*raft.Log
	Results       [][]byte
	Served        [][][]byte // for each entry, the answers to the waits that it ended
	Digests       [][16]byte
	Halfway, Last []byte // snapshots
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

			var served []state.Served
			leader := fsm.New(fsm.Options{Served: func(more []state.Served) { served = append(served, more...) }})
			for i := range rec.Log {
				served = nil
				rec.replay(t, leader, i)
				rec.wantServed(t, served, i)
			}
			if !bytes.Equal(snapshotOf(t, leader), rec.Last) {
				t.Error("the snapshot differs from that of the released binary, which must be able to read it")
			}

			follower := fsm.New(fsm.Options{Unheard: func() bool { return true }})
			must(t, follower.Restore(io.NopCloser(bytes.NewReader(rec.Halfway))))
			for i := len(rec.Log) / 2; i < len(rec.Log); i++ {
				rec.replay(t, follower, i)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (rec *recording) replay(t *testing.T, machine *fsm.FSM, i int) {
	t.Helper()
	got, want := machine.Apply(rec.Log[i]).(*fsm.Applied).Results[0], &boardpb.Result{}
	must(t, proto.Unmarshal(rec.Results[i], want))
	// A follower makes no results.
	if digest := machine.View().Digest(); digest != rec.Digests[i] || got != nil && decision(got) != decision(want) {
		rec.differs(t, i, fmt.Sprintf("%x %v", rec.Digests[i], want), fmt.Sprintf("%x %v", digest, got))
	}
}

func (rec *recording) wantServed(t *testing.T, served []state.Served, i int) {
	t.Helper()
	var got, want []string
	for _, wait := range served {
		got = append(got, decision(wait.R))
	}
	for _, data := range rec.Served[i] {
		r := &boardpb.Result{}
		must(t, proto.Unmarshal(data, r))
		want = append(want, decision(r))
	}
	if !slices.Equal(got, want) {
		rec.differs(t, i, fmt.Sprintf("waits end with %q", want), fmt.Sprintf("waits end with %q", got))
	}
}

func (rec *recording) differs(t *testing.T, i int, released, now string) {
	t.Helper()
	batch := &boardpb.Batch{}
	must(t, proto.Unmarshal(rec.Log[i].Data, batch))
	t.Fatalf("entry %d runs differently: apply the new rule from a higher feature level on\n%.1000v\nreleased: %.1000s\nnow:      %.1000s",
		rec.Log[i].Index, batch, released, now)
}

// decision is the part of a result that must not change. Its wording may improve, and fields may be added.
func decision(r *boardpb.Result) string {
	tally := r.GetTally()
	text := fmt.Sprintln(r.GetOutcome(), r.GetCode(), r.GetRev(), r.GetKey(), r.GetVersion(), r.GetGeneration(), r.GetReplayed(), string(r.GetValue()),
		tally.GetPosted(), tally.GetExisting(), tally.GetDifferent(), tally.GetPurged(), tally.GetPurgedResults(), tally.GetNeeded(),
		tally.GetRestored(), tally.GetChanged(), tally.GetDependents(), tally.GetHeld(), tally.GetForbidden(), tally.GetSkipped())
	for _, part := range r.GetResults() {
		text += decision(part)
	}
	return text
}

func snapshotOf(t *testing.T, machine *fsm.FSM) []byte {
	t.Helper()
	snapshot, err := machine.Snapshot()
	must(t, err)
	defer snapshot.Release()
	store := raft.NewInmemSnapshotStore()
	sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	must(t, err)
	must(t, snapshot.Persist(sink))
	_, reader, err := store.Open(sink.ID())
	must(t, err)
	data, err := io.ReadAll(reader)
	must(t, err)
	return data
}
