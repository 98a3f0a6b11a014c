package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// itemLoad is a follower on which workers finish items with 256 bytes of input and 256 bytes of result.
type itemLoad struct {
	*rig
	loops []string
	taken int // items so far, of which the last len(loops) are held
}

const itemWorkers = 128

func numberedItem(n int) string { return fmt.Sprintf("claims/i%07d", n) }

func newItemLoad(t testing.TB) *itemLoad {
	l := &itemLoad{rig: newRig(t), taken: itemWorkers}
	l.do(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: MaxLevel}}})
	l.do(l.post(0))
	l.settings(&boardpb.BoardSettings{MaxBoardBytes: state.MaxBoardBytes, MaxChanges: 1000})
	for i := range itemWorkers {
		l.loops = append(l.loops, l.open("worker", fmt.Sprint(i)))
		l.do(on("worker", l.loops[i], 1, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*"}}}))
	}
	l.fsm.opts.Unheard = nobodyWaits
	return l
}

func (l *itemLoad) post(first int) *boardpb.Command {
	o := &boardpb.Enqueue{}
	for i := range itemWorkers {
		o.Items = append(o.Items, &boardpb.Item{Key: numberedItem(first + i), Value: itemValue()})
	}
	return on("lead", "", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: o}})
}

func itemValue() []byte { return []byte(`"` + strings.Repeat("x", 254) + `"`) }

// entries post n more items, and finish as many. Each completion claims the next item.
func (l *itemLoad) entries(n int) (logs []*raft.Log) {
	for end := l.taken + n; l.taken < end; l.taken += itemWorkers {
		commands, seq := []*boardpb.Command{l.post(l.taken)}, uint64(l.taken/itemWorkers+1)
		for i, loop := range l.loops {
			o := &boardpb.Complete{Key: numberedItem(l.taken - itemWorkers + i), Generation: 1, Result: itemValue(), Next: &boardpb.ClaimNext{Pattern: "claims/*"}}
			c := on("worker", loop, seq, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: o}})
			c.Floor = seq
			commands = append(commands, c)
		}
		l.now++
		logs = append(logs, l.entry(commands...))
	}
	return logs
}

func (l *itemLoad) apply(logs []*raft.Log) {
	for i := range logs {
		l.fsm.ApplyBatch(logs[i : i+1])
	}
	if done := l.fsm.View().Board("default").Head().Counters.Completes; done != uint64(l.taken-itemWorkers) {
		l.t.Fatalf("%d of %d items are done", done, l.taken-itemWorkers)
	}
}

// settledHeap is the live heap once the state has let go what only earlier Views showed.
func (l *itemLoad) settledHeap() int64 {
	for l.fsm.pins.lowest() < l.fsm.View().OldestIndex() {
		runtime.GC()
		runtime.Gosched() // the cleanups of the Views run on another goroutine
	}
	for range l.taken / 100 { // an entry frees a bounded number
		l.fsm.ApplyBatch([]*raft.Log{l.entry()})
	}
	return heap()
}

func TestAnItemCostsAtMost15AllocationsAnd1300Bytes(t *testing.T) {
	const items = 100 * itemWorkers
	l := newItemLoad(t)
	l.apply(l.entries(items)) // fills the feed
	before := l.settledHeap()
	logs := l.entries(items)
	var from, to runtime.MemStats
	runtime.ReadMemStats(&from)
	l.apply(logs)
	runtime.ReadMemStats(&to)
	allocations, live := float64(to.Mallocs-from.Mallocs)/items, (l.settledHeap()-before)/items
	if t.Logf("%.1f allocations, %d live bytes", allocations, live); allocations > 15 || live > 1300 {
		t.Error("an item costs too much; BenchmarkItem with -memprofile shows where")
	}
	runtime.KeepAlive(l)
}

// BenchmarkItem measures what a follower spends on an item from its post to its completion, decoding included.
func BenchmarkItem(b *testing.B) {
	l := newItemLoad(b)
	l.apply(l.entries(1000)) // fills the feed
	before := l.settledHeap()
	logs := l.entries(b.N)
	runtime.GC()
	used := processorTime(b)
	b.ReportAllocs()
	b.ResetTimer()
	l.apply(logs)
	b.StopTimer()
	b.ReportMetric(float64(processorTime(b)-used)/float64(b.N), "cpu-ns/op")
	b.ReportMetric(float64(l.settledHeap()-before)/float64(b.N), "live-B/op")
	runtime.KeepAlive(l)
}
