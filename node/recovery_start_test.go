package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/node/wal"
)

func TestOnlyRaftsPassAtTheStartGetsCommandsWithoutTheirData(t *testing.T) {
	log, err := wal.Open(wal.Dir(t.TempDir()), wal.Options{Segment: 4096})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	data := []byte("some data")
	for i, kind := range []raft.LogType{raft.LogCommand, raft.LogCommand, raft.LogConfiguration, raft.LogCommand, raft.LogCommand} {
		if err := log.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 7, Type: kind, Data: data}); err != nil {
			t.Fatal(err)
		}
	}
	opened := false
	g := &guardedLog{inner: log, s: &sentinel{}, opened: func() bool { return opened }}
	read := func(index uint64, want []byte) {
		t.Helper()
		var e raft.Log
		if err := g.GetLog(index, &e); err != nil || e.Index != index || e.Term != 7 || !bytes.Equal(e.Data, want) {
			t.Errorf("entry %d is %+v (%v), want the data %q", index, e, err, want)
		}
	}
	read(2, data)
	if err := g.scan.expect(log, 1); err != nil {
		t.Fatal(err)
	}
	read(5, data)
	read(2, nil)
	read(3, data) // a configuration
	read(4, nil)
	read(2, data)
	if got, want := g.bytes.Load(), uint64(6*(len(data)+entryBytes)); got != want {
		t.Errorf("%d bytes count towards the next snapshot, want %d", got, want)
	}
	opened = true
	read(5, data)
}

func TestASnapshotThatIsOpenedAheadIsCheckedLikeAnyOther(t *testing.T) {
	base := t.TempDir()
	store, err := raft.NewFileSnapshotStore(base, snapshotsKept, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	_, tr := raft.NewInmemTransport("")
	sink, err := store.Create(1, 5, 1, raft.Configuration{}, 1, tr)
	if err != nil {
		t.Fatal(err)
	}
	_, err = sink.Write([]byte("state"))
	if err := errors.Join(err, sink.Close()); err != nil {
		t.Fatal(err)
	}
	ahead := openAhead(store)
	_, rc, err := ahead.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(rc); errors.Join(err, rc.Close()) != nil || string(got) != "state" {
		t.Errorf("it holds %q (%v)", got, err)
	}
	if err := os.WriteFile(filepath.Join(base, "snapshots", sink.ID(), "state.bin"), []byte("stale"), 0o600); err != nil {
		t.Fatal(err)
	}
	for when, s := range map[string]*aheadSnapshots{"after the start": ahead, "before the start": openAhead(store)} {
		if _, _, err := s.Open(sink.ID()); err == nil {
			t.Errorf("damage from %s was not found", when)
		}
	}
}
