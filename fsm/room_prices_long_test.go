//go:build long

package fsm

import (
	"fmt"
	"maps"
	"runtime"
	"strings"
	"testing"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/values"
)

// cleanupRecordBytes is what the runtime keeps outside the heap for each value in a store.
const cleanupRecordBytes = 56

func loadsOfEachRecord() map[string]func(r budgetRig) {
	const n = 3000
	each := func(do func(i int)) {
		for i := range n {
			do(i)
		}
	}
	post := func(r budgetRig, count, size int) {
		for i := 0; i < count; i += 20 {
			r.post(i, 20, size)
		}
	}
	return map[string]func(r budgetRig){
		"small items":    func(r budgetRig) { post(r, n, 8) },
		"finished items": func(r budgetRig) { post(r, n, 1000); r.workOff(100) },
		"items of 2 KiB": func(r budgetRig) { post(r, n, 2049); r.workOff(2049) },
		"large items":    func(r budgetRig) { post(r, 200, 32<<10+1) },
		"appends":        func(r budgetRig) { each(func(i int) { r.must(`append {key: "facts/a" value: "%d"}`, i) }) },
		"versions": func(r budgetRig) {
			each(func(i int) { r.must(`set {key: "plan/%d" value: "1" overwrite: true}`, i%100) })
		},
		"deleted keys": func(r budgetRig) {
			for i := range 3 * n { // they are so small that buffers of a fixed size would decide
				r.must(`append {key: "facts/%d" value: "1"}`, i)
				r.must(`delete {key: "facts/%d"}`, i)
			}
		},
		"failed attempts": func(r budgetRig) {
			loop := r.must(`loop_open {}`).Loop
			each(func(i int) {
				got := r.must(`loop: %q claim {key: "claims/%d"}`, loop, i%100)
				r.must(`loop: %q fail {key: %q generation: %d reason: "the command ended with status 1"}`, loop, got.Key, got.Generation)
			})
		},
		"reviews": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			loop := r.must(`loop_open {}`).Loop
			each(func(i int) {
				r.must(`loop: %q txn {ops {claim {%s}} ops {review {%[2]s generation: 1 step: REVIEW_STEP_BEGIN note: %[3]q}}
					ops {complete {%[2]s generation: 1 result: %[3]q cites: "facts/first"}} ops {release {%[2]s generation: 1}}}`,
					loop, fmt.Sprintf(`key: "claims/%d"`, i), textOf(2049))
			})
		},
		"partial work": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			long := strings.Repeat(strings.Repeat("k", 59)+"/", 4)
			loop := r.must(`loop_open {}`).Loop
			r.must(`loop: %q claim {key: "claims/%sa"}`, loop, long)
			each(func(int) {
				r.must(`loop: %q append {key: "facts/%s" value: "1" for_claim {key: "claims/%sa" generation: 1}}`, loop, long[:59], long)
			})
		},
		"waits": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			loop := r.must(`loop_open {}`).Loop
			post(r, 100, 8)
			r.workOff(8)
			r.must(`enqueue {items {key: "claims/parent" value: "1"}}`)
			r.must(`loop: %q claim {key: "claims/parent"}`, loop)
			for i := range n / 30 {
				r.must(`loop: %q wait_for {key: "claims/parent" generation: 1 name: "%d" items: "claims/**"}`, loop, i)
			}
		},
		"sleeping jobs": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			loop := r.must(`loop_open {}`).Loop
			post(r, n, 8)
			each(func(int) {
				got := r.must(`loop: %q claim_next {pattern: "claims/**"}`, loop)
				r.must(`loop: %q wait_for {key: %q generation: 1 name: "rest" sleep: true timeout_ms: 9000000}`, loop, got.Key)
			})
		},
		"groups that have spent": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			r.must(`queue_set {pattern: "claims/*" each: true rate {count: 9 per_ms: 3200000} budgets {name: "usd" limit: 9 per_ms: 3200000}}`)
			loop := r.must(`loop_open {}`).Loop
			each(func(i int) {
				key := fmt.Sprintf(`key: "claims/%d" generation: 1`, i)
				r.must(`loop: %q claim {key: "claims/%d"}`, loop, i)
				r.must(`loop: %q release {%s} with_report {attempts {%[2]s counts {name: "usd" value: 1}}}`, loop, key)
			})
		},
		"groups with limits of their own": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			each(func(i int) {
				r.must(`queue_set {pattern: "claims/*" each: true group: "%d" max_running: 2 budgets {name: "usd" limit: 9}}`, i)
			})
		},
		"pointers": func(r budgetRig) {
			r.do(levelOf(MaxLevel))
			for i := range limits.MaxPointers {
				r.must(`move_pointer {name: "%d" to: "1"}`, i)
			}
		},
		"loops":    func(r budgetRig) { each(func(i int) { r.must(`loop_open {nonce: "%d"}`, i) }) },
		"messages": func(r budgetRig) { each(func(i int) { r.must(`post {no_parent: true content: "hello %d"}`, i) }) },
		"boards": func(r budgetRig) {
			for i := range 300 {
				r.must(`board_create {name: "b%d"}`, i)
			}
		},
	}
}

// loadsOfJobs are those whose price a disk budget lowers. The feed is short, so that its price hides nothing.
func loadsOfJobs() map[string]func(r budgetRig) {
	const n, large = 2000, values.LargeBytes + 1
	usual := jobs{prefix: "claims/job-", worker: "worker-1", input: large, result: large}
	finished := func(settings string, change func(*jobs), then func(budgetRig)) func(budgetRig) {
		return func(r budgetRig) {
			j := usual
			change(&j)
			r.must(`board_set {name: "default" settings {max_changes: 100 %s}}`, settings)
			j.mustRun(r, n)
			then(r)
		}
	}
	same, nothing := func(*jobs) {}, func(budgetRig) {}
	names := func(segments int) func(*jobs) {
		return func(j *jobs) {
			j.prefix = "claims/" + strings.Repeat(strings.Repeat("k", 59)+"/", segments)
			j.worker = strings.Repeat("w", state.MaxPrincipal)
		}
	}
	restore := func(r budgetRig) { // after which the states of a lease are no longer folded into one record
		saved := r.fsm.View()
		r.must(`board_delete {name: "default"}`)
		r.now += 1000
		if err := r.restoreFrom(saved, 32<<10, nil); err != nil {
			r.t.Fatal(err)
		}
	}
	compact := func(r budgetRig) {
		if got := r.finishJob(r.command(`board_compact {name: "default" before_rev: %d}`, r.board().Rev())); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatal(got)
		}
	}
	const retention = `namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 9999} namespaces {pattern: "facts/*" mode: MODE_APPEND}`
	return map[string]func(budgetRig){
		"waiting jobs":                       func(r budgetRig) { r.mustPost(n, large) },
		"jobs with their events":             func(r budgetRig) { usual.mustRun(r, n) },
		"finished jobs":                      finished("", same, nothing),
		"restored jobs":                      finished(retention, same, restore),
		"restored jobs with long names":      finished(retention, names(1), restore),
		"restored jobs with very long names": finished(retention, names(4), restore),
		"restored tiny jobs":                 finished(retention, func(j *jobs) { j.input, j.result = 2, 0 }, restore),
		"values that just stay in memory":    finished(retention, func(j *jobs) { j.input, j.result = large-1, large-1 }, restore),
		"compacted jobs":                     finished(retention, same, compact),
		"spared inputs":                      finished("history_versions: 1", same, nothing),
		"retried jobs":                       finished("", func(j *jobs) { j.failures = 1 }, nothing),
		"jobs that were sent back":           finished("", same, func(r budgetRig) { r.steerAll("retry_items", "ITEM_STATUS_DONE", "") }),
		"jobs in a chain":                    finished(retention, func(j *jobs) { j.chained = true }, nothing),
		"steps": func(r budgetRig) {
			r.mustPost(20, 8)
			loop := r.must(`loop_open {}`).Loop
			for range 20 {
				key := r.must(`loop: %q claim_next {pattern: "claims/**"}`, loop).Key
				for i := range n / 20 {
					r.must(`loop: %q store_steps {key: %q generation: 1 steps {name: "%d" value: %q}}`, loop, key, i, distinctText(r, large))
				}
			}
		},
		"pieces": func(r budgetRig) {
			r.mustPost(20, 8)
			loop := r.must(`loop_open {}`).Loop
			for range 20 {
				key := r.must(`loop: %q claim_next {pattern: "claims/**"}`, loop).Key
				for i := range n / 20 {
					r.must(`loop: %q emit {key: %q generation: 1 pieces {step: "%d" value: "1"} pieces {value: %q}}`, loop, key, i, distinctText(r, 700))
				}
			}
		},
		"large findings": func(r budgetRig) {
			for range n {
				r.must(`append {key: "facts/a" value: %q}`, distinctText(r, large))
			}
		},
		"an upload": func(r budgetRig) {
			for i := range 200 {
				r.must(`restore_part {restore: "r" part: %d data: %q}`, i+1, textOf(900+i%2*20_000))
			}
		},
	}
}

// realMemory is the heap, once the state has let go what only earlier Views showed, and what its values take beside it.
func (r budgetRig) realMemory() int64 {
	for range 2 {
		r.must(`append {key: "facts/first" value: "1"}`)
		for r.fsm.pins.lowest() < r.fsm.View().OldestIndex() {
			runtime.GC()
			runtime.Gosched() // the cleanups of the Views run on another goroutine
		}
		r.fsm.ForgetReplaced()
	}
	var stored values.Totals
	if r.fsm.opts.Values != nil {
		_ = r.fsm.View().Export(func(record *boardpb.SnapshotRecord) error { // which never fails by itself
			stored.Add(len(record.GetEntry().GetValue()) + len(record.GetSpared().GetValue()))
			stored.Add(len(record.GetJobStep().GetValue()) + len(record.GetRestorePart().GetData()))
			return nil
		})
	}
	return heap() + cleanupRecordBytes*int64(stored.Count)
}

func (r budgetRig) wantPriceAboveMemory(load func(budgetRig)) {
	realBefore := r.realMemory()
	before := r.used()
	load(r)
	r.wantSameAfterRestart()
	for _, when := range []string{"live", "after loading"} {
		grown := r.realMemory() - realBefore
		counted := int64(r.used() - before)
		r.t.Logf("%s, the memory grew by %d bytes, %d %% of what the budget counts", when, grown, 100*grown/counted)
		if grown > counted {
			r.t.Errorf("the budget counts only %d bytes", counted)
		}
		r.fsm = r.restored()
	}
}

// The prices are rules of the log, and the layout in memory is not: this test keeps the second below the first.
func TestTheBudgetCountsAtLeastWhatTheHeapGrowsBy(t *testing.T) {
	warm := newDiskRig(t, roomyBudget, roomyBudget) // or the first load would pay for the tables that protobuf builds once
	realJobs().mustRun(warm, 20)
	if err := restoresEqually(t, warm.restored().View(), MaxLevel, 0, 32<<10); err != nil {
		t.Fatal(err)
	}
	loads := loadsOfEachRecord()
	for name, load := range loads {
		t.Run("in memory/"+name, func(t *testing.T) { newBudgetRig(t, roomyBudget).wantPriceAboveMemory(load) })
	}
	maps.Copy(loads, loadsOfJobs())
	for name, load := range loads {
		t.Run("on disk/"+name, func(t *testing.T) {
			r := newDiskRig(t, roomyBudget, roomyBudget)
			r.fsm.opts.Values.Put(make([]byte, 2<<20)) // so that the store's buffer has its full size
			r.wantPriceAboveMemory(load)
		})
	}
}
