package fsm

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// claimAll returns the completions of the items, which it has claimed.
func (r *queueRig) claimAll(keys []string, files ...*boardpb.Attachment) (completions []*boardpb.Command) {
	var claims []*boardpb.Command
	for _, key := range keys {
		claims = append(claims, on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: key}}}))
	}
	r.settle()
	for _, got := range r.mustAll(claims) {
		completions = append(completions, on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Complete{
			Complete: &boardpb.Complete{Key: got.Key, Generation: got.Generation, Result: []byte("1"), Attachments: files}}}))
	}
	return completions
}

func (r *queueRig) mustAll(commands []*boardpb.Command) []*boardpb.Result {
	results := r.fsm.Apply(r.entry(commands...)).(*Applied).Results
	for _, got := range results {
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatal(got)
		}
	}
	return results
}

func (r *queueRig) finishAll(keys []string, files ...*boardpb.Attachment) {
	for some := range slices.Chunk(keys, 128) {
		r.mustAll(r.claimAll(some, files...))
	}
	r.settle()
}

// BenchmarkLineage reports the CPU time of the slowest entry and of all entries, without the garbage collector's part.
func BenchmarkLineage(b *testing.B) {
	const many, roomy = 100_000, "max_board_bytes: 4000000000"
	const step = `op enqueue {items {key: "claims/report" value: "1" after: "claims/grade/*"}}`
	spared := func(b *testing.B) *queueRig {
		r := pipelineAt(b, MaxLevel, 3, roomy)
		r.postStep("claims/report", "claims/make/*")
		r.finishAll(r.postMany(many, &boardpb.Item{Key: "claims/make/%d"}), r.storeFile(1))
		return r
	}
	sums := func(level uint32, claims bool) func(*testing.B) (*queueRig, []*boardpb.Command) {
		return func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := pipelineAt(b, level, 0, roomy)
			parts := r.postMany(1000, &boardpb.Item{Key: "claims/part/%d"})
			r.finishAll(parts)
			var keys []string
			for i := range 128 {
				keys = append(keys, r.postMany(1, &boardpb.Item{Key: fmt.Sprint("claims/sum/", i, "-%d"), Needs: parts})...)
			}
			if claims {
				return r, slices.Repeat([]*boardpb.Command{r.command("claim_next claims/sum/*")}, len(keys))
			}
			return r, r.claimAll(keys)
		}
	}
	one := func(r *queueRig, line string) (*queueRig, []*boardpb.Command) {
		return r, []*boardpb.Command{r.command("%s", line)}
	}
	dependents := func(n int, line string) func(*testing.B) (*queueRig, []*boardpb.Command) {
		return func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := pipelineAt(b, MaxLevel, 0, roomy)
			r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/setup-%d"}))
			r.finishAll(r.postMany(n, &boardpb.Item{Key: "claims/job/%d", Needs: []string{"claims/setup-0"}}))
			return one(r, line)
		}
	}
	sumOf := func(b *testing.B, n int, waits bool) *queueRig {
		r := pipelineAt(b, MaxLevel, 0, roomy)
		r.finishAll(r.postMany(n, &boardpb.Item{Key: "claims/part/%d"}))
		r.postSumOfParts(waits)
		return r
	}
	onePart := func(n int, waits bool, lines ...string) func(*testing.B) (*queueRig, []*boardpb.Command) {
		return func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := sumOf(b, n, waits)
			r.finishItem("claims/p")
			r.settle()
			for _, line := range lines[:len(lines)-1] {
				r.outside("%s", line)
			}
			return one(r, lines[len(lines)-1])
		}
	}
	const sendBack = "reopen claims/part/7"
	for _, bench := range []struct {
		name    string
		prepare func(*testing.B) (*queueRig, []*boardpb.Command)
	}{
		{"paused feeders", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := gradedPipeline(b)
			r.must(`op queue_set {pattern: "claims/ask/*" paused: true}`)
			r.postMany(many, &boardpb.Item{Key: "claims/ask/%d"})
			return one(r, step)
		}},
		{"a chain of feeders", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r, items := gradedPipeline(b), []*boardpb.Item{{Key: "claims/ask/0", Value: []byte("1")}}
			for i := range many - 1 {
				items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/ask/", i+1), Value: []byte("1"), Needs: []string{items[i].Key}})
			}
			r.postItems(items)
			return one(r, step)
		}},
		{"steps that lose their feeder", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := pipelineAt(b, MaxLevel, 0, roomy)
			r.postMany(2, &boardpb.Item{Key: "claims/ask/%d"})
			r.postMany(many/5, &boardpb.Item{Key: "claims/report/%d", After: []string{"claims/grade/*"}})
			r.must(`op trigger_add {name: "grade" on: "claims/ask/*" post: "claims/grade/" event: TRIGGER_EVENT_DONE}`)
			return r, r.claimAll([]string{"claims/ask/1"})
		}},
		{"10000 outdated dependents", dependents(many/10, "reopen claims/setup-0")},
		{"100000 outdated dependents", dependents(many, "reopen claims/setup-0")},
		{"100000 dependents of an invalidated result", dependents(many, "invalidate claims/setup-0")},
		{"a sum of 10000 outdated", onePart(many/10, false, sendBack)},
		{"a sum of 100000 outdated", onePart(many, false, sendBack)},
		{"a sum of 100000 redone", onePart(many, false, sendBack, redoParent)},
		{"a parent of 100000 done", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := sumOf(b, many, true)
			return one(r, fmt.Sprintf(`op complete {%s result: "1"}`, r.leaseOfParent()))
		}},
		{"a parent of 100000 outdated", onePart(many, true, sendBack)},
		{"a parent of 100000 redone", onePart(many, true, sendBack, redoParent)},
		{"128 results that each rest on 1000", sums(MaxLevel, false)},
		{"the same at level 4", sums(state.Level4, false)},
		{"128 claims that each need 1000", sums(MaxLevel, true)},
		{"the same claims at level 4", sums(state.Level4, true)},
		{"spared items after their step", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			r := spared(b)
			return r, r.claimAll([]string{"claims/report"})
		}},
		{"spared items that are crowded out", func(b *testing.B) (*queueRig, []*boardpb.Command) {
			return one(spared(b), "op cluster_set {memory_budget_bytes: 50000000}")
		}},
	} {
		b.Run(bench.name, func(b *testing.B) {
			var worst, all int64
			for range b.N {
				r, commands := bench.prepare(b)
				runtime.GC()
				percent := debug.SetGCPercent(-1)
				slowest, used := r.applyEach([]*raft.Log{r.entry(commands...)}, func() int64 { return processorTime(b) })
				debug.SetGCPercent(percent)
				worst, all = max(worst, slowest), all+used
			}
			b.ReportMetric(float64(worst)/1e6, "worst-entry-cpu-ms")
			b.ReportMetric(float64(all)/1e6/float64(b.N), "cpu-ms/op")
		})
	}
}
