package node

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// holds looks for every entry of a log in a data directory, and says how it is kept.
func holds(t *testing.T, path string, log []*raft.Log) (kind string) {
	t.Helper()
	d, err := OpenDir(path, Want{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	s, err := OpenStores(d, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if last, err := s.Log.LastIndex(); last != log[len(log)-1].Index {
		t.Errorf("%s ends at %d, %v", path, last, err)
	}
	for _, want := range log {
		var e raft.Log
		if err := s.Log.GetLog(want.Index, &e); err != nil || !bytes.Equal(e.Data, want.Data) || !e.AppendedAt.Equal(want.AppendedAt) {
			t.Fatalf("entry %d: %v", want.Index, err)
		}
	}
	return d.Identity().LogStore
}

func TestOnlyAStoppedNodeIsConverted(t *testing.T) {
	d, s := openLogOf(t, BoltLog)
	defer s.Close()
	for path, says := range map[string]string{d.Path(): "in use by another raftboard process", t.TempDir(): "not a raftboard data directory"} {
		if _, err := ConvertLog(path, WALLog); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, and not that it is %s", err, says)
		}
	}
}

// What lies before a gap is of no use, and the other store would not keep it either.
func TestALogWithAGapIsConvertedFromThereOn(t *testing.T) {
	d, s := openLogOf(t, BoltLog)
	behind := []*raft.Log{{Index: 90, Term: 2, Data: []byte("a")}, {Index: 91, Term: 2, Data: []byte("b")}}
	if err := errors.Join(s.Log.StoreLog(&raft.Log{Index: 1, Term: 1}), s.Log.StoreLogs(behind), s.Close(), d.Close()); err != nil {
		t.Fatal(err)
	}
	if n, err := ConvertLog(d.Path(), WALLog); n != 2 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	holds(t, d.Path(), behind)
}
