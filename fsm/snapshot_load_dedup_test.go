package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func budgetRigAt(t testing.TB, level uint32, budget uint64) budgetRig {
	r := budgetRig{textRig{newRig(t)}}
	r.do(levelOf(level))
	r.must(`cluster_set {memory_budget_bytes: %d}`, budget)
	return r
}

func postedKey(i int) string { return fmt.Sprint("claims/gsm8k/test/", i) }

func (r budgetRig) mustPost(count, size int) {
	for i := range count {
		r.must(`enqueue {items {key: %q value: %q}}`, postedKey(i), textOf(size))
	}
}

// failEach fails the first items several times, each time for another reason of 430 bytes.
func (r budgetRig) failEach(items, times int) {
	loop := r.must(`loop_open {}`).Loop
	for i := range items * times {
		got := r.must(`loop: %q claim {key: %q max_attempts: 1000}`, loop, postedKey(i%items))
		r.must(`loop: %q fail {key: %q generation: %d reason: "%0430d"}`, loop, got.Key, got.Generation, i)
	}
}

// steerAll sends a steering command for all items, step by step.
func (r budgetRig) steerAll(op, statuses, rest string) {
	for got := new(boardpb.Result); ; r.do(tickCommand()) {
		if got = r.must(`%s {items {pattern: "claims/**" statuses: [%s] from: %q up_to_rev: %d} %s}`, op, statuses, got.Key, got.Version, rest); got.Key == "" {
			return
		}
	}
}

func (r budgetRig) forkThrice() {
	for i := range 3 {
		if got := r.finishJob(r.command(`board_fork {from: "default" name: "fork%d"}`, i)); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatal(got)
		}
	}
}

// repeatNumbered repeats a format with the numbers below count.
func repeatNumbered(format string, count int) string {
	var all strings.Builder
	for i := range count {
		fmt.Fprintf(&all, format, i)
	}
	return all.String()
}

// stateShape builds a state of one kind, which grows with n.
type stateShape struct {
	name  string
	build func(r budgetRig, n int)
}

func stateShapes() []stateShape {
	return []stateShape{
		{"done items", func(r budgetRig, n int) { r.mustPost(20*n, 200); r.workOff(100) }},
		{"failed attempts", func(r budgetRig, n int) { r.mustPost(n, 8); r.failEach(n, 33) }},
		{"many needs", func(r budgetRig, n int) {
			r.mustPost(1000, 8)
			needs := repeatNumbered(`needs: "claims/gsm8k/test/%d" `, 1000)
			for i := range n / 5 {
				r.must(`enqueue {items {key: "claims/last-%d" value: "1" %s}}`, i, needs)
			}
			for i := range 60 {
				r.steerAll("edit_items", "ITEM_STATUS_BLOCKED", fmt.Sprint("priority: ", i%9))
			}
		}},
		{"replaced needs", func(r budgetRig, n int) {
			for list := range 2 {
				r.must(`enqueue {%s}`, repeatNumbered(fmt.Sprintf(`items {key: "claims/%d-%%060d" value: "1"} `, list), 100))
			}
			for i := range 100 * (n / 5) {
				if i%100 == 0 {
					r.must(`enqueue {items {key: "claims/last-%d" value: "1"}}`, i/100)
				}
				r.must(`edit_items {items {pattern: "claims/last-%d"} needs {%s}}`, i/100, repeatNumbered(fmt.Sprintf(`keys: "claims/%d-%%060d" `, i%3%2), 100))
			}
		}},
		{"partial work", func(r budgetRig, n int) {
			r.mustPost(n, 8)
			loop := r.must(`loop_open {}`).Loop
			for i := range 3 * n {
				got := r.must(`loop: %q claim {key: %q}`, loop, postedKey(i%n))
				for part := range 16 {
					r.must(`loop: %q set {key: "results/%s/%060d/%d" value: "1" for_claim {key: %q generation: %d}}`,
						loop, everyRole().Principal, i, part, got.Key, got.Generation)
				}
				r.must(`loop: %q release {key: %q generation: %d}`, loop, got.Key, got.Generation)
			}
		}},
		{"bulk steering", func(r budgetRig, n int) {
			r.mustPost(10*n, 8)
			r.steerAll("edit_items", "", fmt.Sprintf("value: %q", textOf(4000)))
			r.steerAll("cancel_items", "", fmt.Sprintf("reason: %q", textOf(480)))
			r.steerAll("retry_items", "ITEM_STATUS_CANCELLED", fmt.Sprintf("note: %q", textOf(480)))
		}},
		{"phases", func(r budgetRig, n int) {
			expected, loop := repeatNumbered(`expected {key: "%040d" type: "string"} `, 64), r.must(`loop_open {}`).Loop
			for i := range n {
				r.must(`phase_define {phases {id: "p%d" %s}}`, i, expected)
				for version := range 20 {
					r.must(`loop: %q phase_write {phase: "p%d" patch: '{"n":%d}' version_read: %[3]d}`, loop, i, version)
				}
			}
		}},
		{"forks of values", func(r budgetRig, n int) {
			for i := range n {
				r.must(`set {key: "claims/%d" value: '"%020000d"'}`, i, i)
			}
			r.failEach(n, 4)
			r.forkThrice()
		}},
		{"forks of messages", func(r budgetRig, n int) {
			for i := range 20 * n {
				r.must(`post {no_parent: true content: "%0500d"}`, i)
			}
			r.forkThrice()
		}},
	}
}

// heapsAroundLoading returns the heap of a state that the log has built, and that of its loaded snapshot.
func heapsAroundLoading(t testing.TB, shape stateShape, n int) (built, loaded int64) {
	r := budgetRigAt(t, MaxLevel, 1<<30)
	shape.build(r, n)
	for range 4 { // entries free what only the collected Views could show
		runtime.GC()
		for range 4 + n/10 {
			r.must(`append {key: "facts/last" value: "1"}`)
		}
	}
	built = heap()
	r.fsm = r.restored()
	loaded = heap()
	r.fsm = nil
	none := heap()
	runtime.KeepAlive(r)
	return built - none, loaded - none
}

// BenchmarkHeapAfterLoading compares the heap of a loaded state with that of the state that wrote its snapshot. The ratio should not
// exceed 1. It is lower where equal values had arrived in separate commands.
func BenchmarkHeapAfterLoading(b *testing.B) {
	for _, shape := range stateShapes() {
		b.Run(shape.name, func(b *testing.B) {
			for b.Loop() {
				built, loaded := heapsAroundLoading(b, shape, 500)
				b.ReportMetric(float64(built)/1e6, "MB-before")
				b.ReportMetric(float64(loaded)/1e6, "MB-after")
				b.ReportMetric(float64(loaded)/float64(built), "ratio")
			}
		})
	}
}

// finishJob sends a command that may become a job, and returns its last answer.
func (r *rig) finishJob(c *boardpb.Command) *boardpb.Result {
	c.Actor, c.IdempotencyKey = everyRole(), fmt.Sprint("job-", r.index)
	if got := r.do(c); !got.RunsAsJob() {
		return got
	}
	for machineOf(r.fsm).state.Job() != nil {
		r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{FinishJob: r.fsm.View().PreparedJob()}}})
	}
	return r.do(c)
}
