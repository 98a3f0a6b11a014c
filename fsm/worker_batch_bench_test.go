package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// BenchmarkWorkBatch measures one item: a completion with a result of 256 bytes that claims the next item. 128 loops
// share each entry, with a command each or in batches of several sizes.
func BenchmarkWorkBatch(b *testing.B) {
	for _, node := range []string{"leader", "follower"} {
		for _, size := range []int{0, 2, 16, 128} {
			b.Run(fmt.Sprintf("%s/steps=%d", node, size), func(b *testing.B) {
				r, logs := workEntries(b, b.N, size)
				if node == "follower" {
					r.fsm.opts.Unheard = nobodyWaits
				}
				runtime.GC()
				used := processorTime(b)
				b.ReportAllocs()
				b.ResetTimer()
				for i := range logs {
					r.fsm.ApplyBatch(logs[i : i+1])
				}
				b.StopTimer()
				b.ReportMetric(float64(processorTime(b)-used)/float64(b.N), "cpu-ns/op")
				if done := r.board().Head().Counters.Completes; done < uint64(b.N) {
					b.Fatalf("%d of %d items were completed", done, b.N)
				}
			})
		}
	}
}

// workEntries posts items, and returns the entries that work them off. With size 0 there are no batches.
func workEntries(t testing.TB, items, size int) (r budgetRig, logs []*raft.Log) {
	const slots = 128
	r = budgetRig{textRig{newRig(t)}}
	r.do(levelOf(state.Level3))
	r.must(`cluster_set {memory_budget_bytes: %d}`, 1<<32)
	for first := 0; first < items+2*slots; first += slots {
		r.post(first, slots, 256)
	}
	next, loops := &boardpb.ClaimNext{Pattern: "claims/**"}, make([]string, slots)
	for i := range loops {
		loops[i] = r.open("w1", fmt.Sprint("n", i))
		r.do(on("w1", loops[i], 1, &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: next}}))
	}
	for first, seq := 0, uint64(2); first < items; first, seq = first+slots, seq+1 {
		var commands []*boardpb.Command
		for i, loop := range loops {
			step := stepOf(loop, &boardpb.Complete{Key: fmt.Sprint("claims/gsm8k/test/", first+i), Generation: 1, Result: []byte(textOf(256)), Next: next})
			c := on("w1", loop, seq, batchOf(step))
			switch c.Floor = seq; {
			case size == 0:
				commands = append(commands, board.StepAlone(c, step))
			case i%size == 0:
				commands = append(commands, c)
			default:
				batch := commands[len(commands)-1].GetWorkBatch()
				batch.Steps = append(batch.Steps, step)
			}
		}
		r.now++ // or a batch could skip the sign of life of each loop
		logs = append(logs, r.entry(commands...))
	}
	return r, logs
}
