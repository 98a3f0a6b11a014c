package node

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// snapshotFolder is the store of a new data directory. On Windows, an open file keeps it from renaming and removing.
type snapshotFolder struct {
	raft.SnapshotStore
	t     *testing.T
	path  string
	index uint64
}

func newSnapshotFolder(t *testing.T) *snapshotFolder {
	stores, err := OpenStores(openDir(t, t.TempDir(), Want{NodeName: "n1", Timing: DefaultTiming()}), nil)
	f := &snapshotFolder{SnapshotStore: stores.Snapshots, t: t, path: filepath.Join(stores.Where, raftDirName, "snapshots")}
	f.must(err)
	t.Cleanup(func() { f.must(stores.Close()) })
	return f
}

func (f *snapshotFolder) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *snapshotFolder) write(size int) raft.SnapshotSink {
	f.index++
	sink, err := f.Create(raft.SnapshotVersionMax, f.index, 1, raft.Configuration{}, 1, nil)
	f.must(err)
	_, err = sink.Write(make([]byte, size))
	f.must(err)
	return sink
}

func (f *snapshotFolder) wantFolders(want int) {
	f.t.Helper()
	if folders, err := os.ReadDir(f.path); len(folders) != want {
		f.t.Errorf("want %d folders, got %v, %v", want, folders, err)
	}
}

func TestASlowReaderOfAnOldSnapshotStopsNoNewOneAndLeavesNothingBehind(t *testing.T) {
	f := newSnapshotFolder(t)
	oldest := f.write(steadyBytes)
	f.must(oldest.Close())
	_, reader, err := f.Open(oldest.ID())
	f.must(err)
	for range snapshotsKept + 1 {
		f.must(f.write(1).Close())
	}
	content, err := io.ReadAll(reader)
	f.must(errors.Join(err, reader.Close()))
	if len(content) != steadyBytes {
		t.Errorf("the reader got %d bytes", len(content))
	}
	f.must(f.write(1).Close())
	f.must(f.write(1).Cancel())
	f.wantFolders(snapshotsKept)
}

func TestANewSnapshotOutlastsAVirusScanner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSnapshotFolder(t)
		for range snapshotsKept + 1 {
			sink := f.write(1)
			scanned, err := os.Open(filepath.Join(f.path, sink.ID()+".tmp"))
			f.must(err)
			time.AfterFunc(time.Second, func() { _ = scanned.Close() })
			f.must(sink.Close())
			_, reader, err := f.Open(sink.ID())
			f.must(err)
			f.must(reader.Close())
		}
		time.Sleep(2 * time.Second)
		f.wantFolders(snapshotsKept)
	})
}
