//go:build compat

package compat

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

// recording is a log with one command in each entry, and what the released state machine made of it.
type recording struct {
	Log           []*raft.Log
	Results       [][]byte
	Digests       [][16]byte
	Halfway, Last []byte // snapshots
}

func TestReleasedLogsReplayAsTheyRan(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("COMPAT_RECORDINGS", dir)
	testOldTree(t, "./fsm", "-run", "^TestRecord$", "-rapid.seed", "1", "-rapid.checks", "100", "-rapid.steps", "100")
	files, err := os.ReadDir(dir)
	must(t, err)
	if len(files) < 300 {
		t.Fatalf("only %d logs were recorded", len(files))
	}
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			data, err := os.ReadFile(filepath.Join(dir, file.Name()))
			must(t, err)
			var rec recording
			must(t, gob.NewDecoder(bytes.NewReader(data)).Decode(&rec))

			leader := fsm.New(fsm.Options{})
			rec.replay(t, leader, 0)
			if !bytes.Equal(snapshotOf(t, leader), rec.Last) {
				t.Error("the snapshot differs from that of the released binary, which must be able to read it")
			}

			follower := fsm.New(fsm.Options{Unheard: func() bool { return true }})
			must(t, follower.Restore(io.NopCloser(bytes.NewReader(rec.Halfway))))
			rec.replay(t, follower, len(rec.Log)/2)
		})
	}
}

func (rec *recording) replay(t *testing.T, machine *fsm.FSM, from int) {
	t.Helper()
	for i := from; i < len(rec.Log); i++ {
		got, want := machine.Apply(rec.Log[i]).(*fsm.Applied).Results[0], &boardpb.Result{}
		must(t, proto.Unmarshal(rec.Results[i], want))
		// A follower makes no results.
		if digest := machine.View().Digest(); digest != rec.Digests[i] || got != nil && decision(got) != decision(want) {
			batch := &boardpb.Batch{}
			must(t, proto.Unmarshal(rec.Log[i].Data, batch))
			t.Fatalf("entry %d runs differently: apply the new rule from a higher feature level on\n%v\nreleased: %x %v\nnow:      %x %v",
				rec.Log[i].Index, batch, rec.Digests[i], want, digest, got)
		}
	}
}

// decision is the part of a result that must not change. Its wording may improve, and fields may be added.
func decision(r *boardpb.Result) string {
	return fmt.Sprintln(r.Outcome, r.Code, r.Rev, r.Key, r.Version, r.Generation, r.Replayed, string(r.Value))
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
