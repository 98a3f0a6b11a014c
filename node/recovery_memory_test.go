package node

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/internal/testing/needs"
)

func TestARecoveryKeepsLargeValuesOutOfMemoryAndLeavesNoCopyOfThem(t *testing.T) {
	d, stores := openLogOf(t, BoltLog)
	needs.That(t, !platform.IsInMemory(d.path), "a temporary directory on a disk")
	intent := NewIntent("old", "", []*boardpb.Node{{Id: d.id.NodeID, Name: "n1"}})
	succeed(t, d.AcceptIntent(intent), d.SetCluster("old", ""), Bootstrap(d.id.NodeID, stores, intent))
	for i := range 70 {
		succeed(t, stores.Log.StoreLog(&raft.Log{Index: uint64(i + 2), Term: 1, Data: largeAppends(t, "default", i)}))
	}
	succeed(t, stores.Close(), d.Close())

	before, peak := liveHeapMiB(), 0
	s, err := OpenSurvivor(d.path)
	succeed(t, err)
	_, keptIn, err := s.recoverAt(time.Now(), func() { peak = max(peak, liveHeapMiB()) })
	if size := s.View().StateBytes() >> 20; size < 16 || peak-before > 8 {
		t.Errorf("for a state of %d MiB, the heap has grown by %d MiB", size, peak-before)
	}
	succeed(t, err, s.Close())
	for _, dir := range []string{d.path, filepath.Join(keptIn, raftDirName)} {
		if left, _ := filepath.Glob(filepath.Join(dir, "*values*")); len(left) > 0 {
			t.Errorf("it has left %v", left)
		}
	}
}
