package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func newRoomyQueue(t testing.TB) *queueRig { return newRoomyQueueAt(t, MaxLevel) }

func newRoomyQueueAt(t testing.TB, level uint32) *queueRig {
	r := newQueueRig(t)
	r.do(levelOf(level))
	r.must("board.set default max_board=%d claims/* leased ; facts/** append ; plan shared ; results/*/** owned", 1<<30)
	return r
}

// fanOut is a board on which one completion unblocks many items while many claims wait.
type fanOut struct {
	items, waits int
	pattern      string // of the waits, with %d for the number of each
}

// entries prepares the board, and returns the entry of the completion.
func (f fanOut) entries(r *queueRig) []*raft.Log {
	r.must("enqueue claims/setup 1")
	r.must("claim claims/setup")
	r.postMany(f.items, &boardpb.Item{Key: "claims/job-%d", Needs: []string{"claims/setup"}})
	for i := range f.waits {
		next := &boardpb.ClaimNext{Pattern: f.pattern, WaitMs: 60_000}
		if f.pattern != "claims/*" {
			next.Pattern = fmt.Sprintf(f.pattern, i)
		}
		c := on("w1", r.open("w1", fmt.Sprint(i)), 1, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: next}})
		if got := r.apply(c); got.Outcome != boardpb.Outcome_OUTCOME_PENDING {
			r.t.Fatal(got)
		}
	}
	return []*raft.Log{r.entry(r.command("complete claims/setup gen=1"))}
}

// fanIn is a board with 20 items that need the same items. Those are completed 128 to an entry.
type fanIn struct{ needs int }

func (f fanIn) entries(r *queueRig) (logs []*raft.Log) {
	parts := r.postMany(f.needs, &boardpb.Item{Key: "claims/part-%d"})
	for i := range 20 {
		r.postMany(1, &boardpb.Item{Key: fmt.Sprintf("claims/sum-%d-%%d", i), Needs: parts})
	}
	var completions []*boardpb.Command
	for _, key := range parts {
		r.must("claim %s", key)
		completions = append(completions, r.command("complete %s gen=1", key))
	}
	for batch := range slices.Chunk(completions, 128) {
		logs = append(logs, r.entry(batch...))
	}
	return logs
}

// lastSteps is a board on which many items come after a pattern, and 256 items of that pattern are posted.
type lastSteps struct {
	items int
	after string // of the 256
}

func (f lastSteps) entries(r *queueRig) []*raft.Log {
	r.must("enqueue claims/fetch-1 1")
	r.postMany(f.items, &boardpb.Item{Key: "claims/eval-%d", After: []string{"claims/train-*"}})
	return r.postEntry(func(i int) (string, string) { return fmt.Sprint("claims/train-", i), f.after })
}

func (r *queueRig) postEntry(row func(i int) (key, after string)) []*raft.Log {
	op := &boardpb.Enqueue{}
	for i := range state.MaxEnqueue {
		key, after := row(i)
		op.Items = append(op.Items, &boardpb.Item{Key: key, Value: []byte("1"), After: []string{after}})
	}
	return []*raft.Log{r.entry(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}}))}
}

// ownPatterns is a board with many items, on which 256 more are posted that each come after a pattern of their own.
type ownPatterns struct{ items int }

func (f ownPatterns) entries(r *queueRig) []*raft.Log {
	r.postMany(f.items, &boardpb.Item{Key: "claims/page-%d"})
	return r.postEntry(func(i int) (string, string) {
		return fmt.Sprintf("claims/sum-%d-all", i), fmt.Sprintf("claims/*%03d", i)
	})
}

// sharedNeeds is a board with many items that need the same 256. One batch completes those, or else 256 of the many.
type sharedNeeds struct {
	items               int
	completesDependents bool
}

func (f sharedNeeds) entries(r *queueRig) []*raft.Log {
	keys := r.postMany(256, &boardpb.Item{Key: "claims/part-%d"})
	var sums []string
	for i := range f.items / 16 {
		sums = append(sums, r.postMany(16, &boardpb.Item{Key: fmt.Sprintf("claims/sum-%d-%%d", i), Needs: keys})...)
	}
	complete := func(keys []string) *boardpb.Command {
		var steps []*boardpb.WorkStep
		for _, key := range keys {
			steps = append(steps, stepOf("", &boardpb.Complete{Key: key, Generation: r.must("claim %s", key).Generation}))
		}
		return on("w1", r.loop, 0, batchOf(steps...))
	}
	if f.completesDependents {
		r.apply(complete(keys))
		r.settle()
		keys = sums[:256]
	}
	return []*raft.Log{r.entry(complete(keys))}
}

// cancelAll is a board with pairs of items, one after the other, which are all cancelled.
type cancelAll struct{ pairs int }

func (f cancelAll) entries(r *queueRig) []*raft.Log {
	r.postPairs(f.pairs)
	return []*raft.Log{r.entry(r.command(`op cancel_items {items {pattern: "claims/*"}}`))}
}

// applyEach applies entries and the ticks that they call for, and returns the highest cost and the sum.
func (r *queueRig) applyEach(logs []*raft.Log, cost func() int64) (worst, all int64) {
	for ; len(logs) > 0; logs = logs[1:] {
		before := cost()
		r.fsm.Apply(logs[0])
		used := cost() - before
		if worst, all = max(worst, used), all+used; len(logs) == 1 && r.fsm.View().Overdue() {
			logs = append(logs, r.entry(tickCommand()))
		}
	}
	return worst, all
}

func TestNoEntryOutgrowsItsBudgetHoweverManyItemsItAffects(t *testing.T) {
	t.Parallel()
	for shape, ready := range map[queueShape]uint64{fanOut{items: 12_000}: 12_000, lastSteps{6000, "claims/fetch-*"}: 1, ownPatterns{5000}: 5000,
		sharedNeeds{items: 64}: 64, cancelAll{5000}: 0, manyWaits{3000, `items: "claims/gate"`}: 3000} {
		r := newRoomyQueue(t)
		worst, _ := r.applyEach(shape.entries(r), func() int64 { return int64(machineOf(r.fsm).state.Work()) })
		if c := r.board().Counts()[0]; worst > 300_000 || c.Ready != ready {
			t.Errorf("%#v took %d units of work in one entry and left %v, want %d ready", shape, worst, c, ready)
		}
	}
}

type queueShape interface{ entries(*queueRig) []*raft.Log }

// workOf counts the work of a shape's entries, and checks how many items they leave held and ready.
func workOf(t *testing.T, shape queueShape, held, ready int) uint64 {
	t.Helper()
	r := newRoomyQueue(t)
	logs := shape.entries(r)
	before := machineOf(r.fsm).state.Work()
	r.fsm.ApplyBatch(logs)
	r.settle()
	work := machineOf(r.fsm).state.Work() - before
	if c := r.board().Counts()[0]; c.Held != uint64(held) || c.Ready != uint64(ready) {
		t.Fatalf("%+v left %v, want %d held and %d ready", shape, c, held, ready)
	}
	return work
}

func TestTenTimesThePrerequisitesCostTenTimesTheWork(t *testing.T) {
	if few, many := workOf(t, fanIn{100}, 0, 20), workOf(t, fanIn{1000}, 0, 20); many > 11*few {
		t.Errorf("100 prerequisites took %d units of work, and 1,000 took %d", few, many)
	}
}

func TestAnItemWithManyPrerequisitesHasTheSameDigestAfterARestore(t *testing.T) {
	r := newRoomyQueue(t)
	parts := r.postMany(100, &boardpb.Item{Key: "claims/part-%d"})
	r.postMany(1, &boardpb.Item{Key: "claims/sum-%d", Needs: parts})
	for i := range parts {
		key := r.finishNext("claims/part-*")
		if i%10 == 0 {
			r.must("reopen %s", key)
			r.must("enqueue claims/after-%d 1 needs=claims/sum-0", i)
			r.twin = r.restored() // it hashes each record whole, and checks the snapshot's digest
		}
	}
}

// BenchmarkUnblocking reports the CPU time of the slowest entry and of all entries, with the garbage collector's part.
func BenchmarkUnblocking(b *testing.B) {
	for _, bench := range []struct {
		name  string
		shape queueShape
	}{
		{"10000 items for 1000 claims", fanOut{10_000, 1000, "claims/*"}},
		{"10000 items for 1000 patterns", fanOut{10_000, 1000, "claims/*-%d"}},
		{"100000 items for 1000 claims", fanOut{state.MaxDependents, 1000, "claims/*"}},
		{"20 items that need 100", fanIn{100}},
		{"20 items that need 1000", fanIn{1000}},
		{"256 posted that 20000 come after", lastSteps{20_000, "claims/fetch-1"}},
		{"the same after a pattern", lastSteps{20_000, "claims/fetch-*"}},
		{"256 completed that 2000 need", sharedNeeds{items: 2000}},
		{"256 completed that need 256", sharedNeeds{2000, true}},
		{"256 patterns beside 50000", ownPatterns{50_000}},
		{"100000 cancelled", cancelAll{50_000}},
		{"a wait for 20000 keys", largeWait{items: 20_000, byKeys: true}},
		{"a wait for 100000 items", largeWait{items: 100_000}},
		{"the end of its job", largeWait{items: 100_000, ends: true}},
		{"a later run with 100000 children", laterRun{children: 100_000}},
		{"10000 children in a chain redone", laterRun{children: 10_000, afresh: true}},
		{"100000 children that are questions left behind", leftQuestions(100_000)},
		{"100000 waits for one item", manyWaits{100_000, `items: "claims/gate"`}},
		{"100000 waits for one pattern", manyWaits{100_000, `items: "claims/gate*"`}},
		{"100000 waits time out", manyWaits{100_000, `sleep: true timeout_ms: 1000`}},
	} {
		b.Run(bench.name, func(b *testing.B) {
			var worst, all int64
			for range b.N {
				b.StopTimer()
				r := newRoomyQueue(b)
				logs := bench.shape.entries(r)
				runtime.GC()
				b.StartTimer()
				slowest, used := r.applyEach(logs, func() int64 { return processorTime(b) })
				worst, all = max(worst, slowest), all+used
			}
			b.ReportMetric(float64(worst)/1e6, "worst-entry-cpu-ms")
			b.ReportMetric(float64(all)/1e6/float64(b.N), "cpu-ms/op")
		})
	}
}
