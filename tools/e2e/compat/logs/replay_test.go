package logs

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node/valuefile/memfile"
)

// recording is a log, and what the released state machine made of it.
type recording struct {
	Name          string // only in a stored one
	Log           []*raft.Log
	Results       [][][]byte // for each entry, the answers to its commands
	Served        [][][]byte // for each entry, the answers to the waits that it ended
	Digests       [][]byte   // a stored recording has only their first bytes, and a long one lacks most
	Halfway, Last []byte     // the SHA-256 of two snapshots
}

// check replays the log on a leader, and its second half on a follower that starts from a snapshot.
// The leader keeps all values in a file, and the follower keeps them in memory.
func (rec *recording) check(t *testing.T) {
	var served []state.Served
	var halfway []byte
	leader := fsm.New(fsm.Options{Values: memfile.NewStore(), Served: func(more []state.Served) { served = append(served, more...) }})
	for i := range rec.Log {
		if i == len(rec.Log)/2 {
			halfway = releasedSnapshot(t, leader, rec.Halfway)
		}
		served = nil
		rec.replay(t, leader, i)
		rec.wantServed(t, served, i)
	}
	releasedSnapshot(t, leader, rec.Last)

	follower := fsm.New(fsm.Options{Unheard: func() bool { return true }})
	must(t, follower.Restore(io.NopCloser(bytes.NewReader(halfway))))
	for i := len(rec.Log) / 2; i < len(rec.Log); i++ {
		rec.replay(t, follower, i)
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
	results := machine.Apply(rec.Log[i]).(*fsm.Applied).Results
	if len(results) != len(rec.Results[i]) {
		rec.differs(t, i, fmt.Sprint(len(rec.Results[i]), " results"), fmt.Sprint(len(results), " results"))
	}
	for n, got := range results {
		if got == nil { // a follower makes no results
			continue
		}
		want := &boardpb.Result{}
		must(t, proto.Unmarshal(rec.Results[i][n], want))
		if decision(got) != decision(want) {
			rec.differs(t, i, want.String(), got.String())
		}
	}
	if digest := machine.View().Digest(); !bytes.HasPrefix(digest[:], rec.Digests[i]) {
		rec.differs(t, i, fmt.Sprintf("the digest starts with %x", rec.Digests[i]), fmt.Sprintf("the digest is %x after %v", digest, results))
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
		tally.GetRestored(), tally.GetChanged(), tally.GetDependents(), tally.GetHeld(), tally.GetForbidden(), tally.GetSkipped(),
		tally.GetDone(), tally.GetOutdated())
	for _, part := range r.GetResults() {
		text += decision(part)
	}
	return text
}

// releasedSnapshot takes a snapshot, which must have the same bytes as the one that the release took.
func releasedSnapshot(t *testing.T, machine *fsm.FSM, wantSum []byte) []byte {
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
	if sum := sha256.Sum256(data); !bytes.Equal(sum[:], wantSum) {
		t.Fatal("the snapshot differs from that of the release, which must be able to read it: store what is new from a higher feature level on")
	}
	return data
}
