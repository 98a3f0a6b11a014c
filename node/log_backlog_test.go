package node

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
)

func liveHeapMiB() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc >> 20)
}

// largeAppends is a log entry of term 1 with four values of 60 KB, which differ by the number.
func largeAppends(t *testing.T, board string, number int) []byte {
	batch := &boardpb.Batch{Format: fsm.Format, Stamp: &boardpb.Stamp{Term: 1}}
	for i := range 4 {
		value := fmt.Appendf(nil, `"%d %d %s"`, number, i, strings.Repeat("x", 60_000))
		batch.Commands = append(batch.Commands, &boardpb.Command{Board: board, Actor: &boardpb.Actor{Principal: "w", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}},
			Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: value}}})
	}
	data, err := proto.Marshal(batch)
	succeed(t, err)
	return data
}

// copyingLog gives each reader its own bytes, as a disk does.
type copyingLog struct{ raft.LogStore }

func (l copyingLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	entry.Data = bytes.Clone(entry.Data)
	return err
}

func TestAReplayHoldsFewLargeEntriesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 250
		disk, data := raft.NewInmemStore(), largeAppends(t, "missing", 0)
		stores := Stores{Log: copyingLog{disk}, Stable: disk, Snapshots: raft.NewInmemSnapshotStore()}
		intent := NewIntent("c", "", []*boardpb.Node{{Id: "id", Name: "n1"}})
		succeed(t, Bootstrap("id", stores, intent))
		for i := range uint64(entries) {
			succeed(t, disk.StoreLog(&raft.Log{Index: i + 2, Term: 1, Data: data}))
		}
		before, applies := liveHeapMiB(), make(chan struct{})
		_, transport := raft.NewInmemTransport("id")
		n, err := Open(Config{ID: "id", Name: "n1", Founders: intent.Nodes(), Die: func(err error) { t.Error(err) },
			Trace: func(fsm.TraceRecord) { <-applies }}, transport, stores)
		succeed(t, err)
		time.Sleep(5 * time.Second)
		if grown := liveHeapMiB() - before; grown > 30 || n.raft.CommitIndex() < entries {
			t.Errorf("with %d entries committed and none applied, the heap has grown by %d MiB", n.raft.CommitIndex(), grown)
		}
		close(applies)
		time.Sleep(time.Second)
		if n.fsm.Applied() <= entries {
			t.Errorf("the replay has stopped at entry %d", n.fsm.Applied())
		}
		succeed(t, n.Close(context.Background()))
	})
}

func TestAReplayReadsOneWholeBatchHoweverLargeItsEntriesAre(t *testing.T) {
	log := &pacedLog{waiting: map[uint64]int{}, progress: logProgress{applied: func() uint64 { return 0 }}}
	for index := uint64(1); index <= maxAppendEntries+1; index++ {
		if got, want := log.admits(index, 3<<20), index <= maxAppendEntries; got != want {
			t.Errorf("entry %d is admitted: %v, want %v", index, got, want)
		}
	}
}
