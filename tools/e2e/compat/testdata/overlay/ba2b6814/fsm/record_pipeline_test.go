package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// TestCompatRecordsPipelines records pipelines that run several times, and in which prerequisites, last steps,
// steering, batches, locks, retention and the memory budget meet. Every fourth has more items than one step takes.
func TestCompatRecordsPipelines(t *testing.T) {
	answers := map[string]int{}
	for seed := range uint64(48) {
		w := pipeline{size: []int{2, 4, 8, 150}[seed%4],
			crowdedQueue: &crowdedQueue{t: t, s: newScript(1), dice: rand.New(rand.NewPCG(seed, 3)), loops: map[string]string{}, answers: answers}}
		w.s.apply(levelOf(MaxLevel))
		w.send("op", "board.set default claims/* leased %s ; jobs/* leased ; results/*/** owned ; facts/* append ; plan shared",
			w.pick("", "keep:1", "keep:3 keep_results", "keep_for:3s"))
		for run := range 3 {
			if run == 1 && seed%3 == 0 {
				w.op("op", "cluster_set {memory_budget_bytes: %d}", max(1<<20, w.s.main.View().MemoryUsed()+20_000))
				for w.send("op", `append facts/ballast "%s"`, strings.Repeat("x", 9000)).GetOutcome() == boardpb.Outcome_OUTCOME_OK {
				}
			}
			w.post()
			for range 50 {
				w.act()
			}
			w.steer("cancel_items", "claims/*", "")
			for _, status := range []string{"LEASE_STATE_DONE", "LEASE_STATE_PARKED cancelled: true"} {
				w.inSteps(func(last *boardpb.Result) string {
					return fmt.Sprintf(`purge {pattern: "**" state: %s after: %q}`, status, last.GetKey())
				})
			}
		}
		record(t, fmt.Sprint("pipeline-", seed), w.s.log)
	}
	for _, answer := range []string{"enqueue", "cancel_items", "retry_items", "edit_items", "queue_set", "work_batch", "lock_paths", "purge",
		"another step", "last step granted", boardpb.FieldMemoryBudget} {
		if answers[answer] < 20 {
			t.Errorf("the logs hold %q only %d times: %v", answer, answers[answer], answers)
		}
	}
}

// pipeline has the items claims/aN, then claims/bN that each wait for one of those, and the last steps jobs/aN.
type pipeline struct {
	*crowdedQueue
	size int
}

// op sends an operation in protobuf's text format, and counts it if it succeeds.
func (w pipeline) op(who, format string, args ...any) *boardpb.Result {
	text := fmt.Sprintf(format, args...)
	r := w.send(who, "op %s", text)
	if name, _, _ := strings.Cut(text, " "); r.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		w.answers[name]++
	}
	w.answers[r.GetField()]++
	return r
}

func (w pipeline) post() {
	lastStep := func(i int) {
		w.op("op", `enqueue {items {key: "jobs/a%d" value: "1" after: %q}}`, i, w.pick("**", "claims/*", "claims/a*", "claims/b0"))
	}
	lastStep(0)
	for i := range w.size {
		w.op("op", `enqueue {skip_existing: true items {key: "claims/a%d" value: %q} items {key: "claims/b%[1]d" value: "1" %[3]s: "claims/a%[1]d"}}`,
			i, w.value(), w.pick("needs", "after"))
	}
	lastStep(1)
}

func (w pipeline) inSteps(next func(last *boardpb.Result) string) {
	for r := w.op("op", "%s", next(nil)); r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && r.Key != ""; r = w.op("op", "%s", next(r)) {
		w.answers["another step"]++
	}
}

func (w pipeline) steer(op, pattern, fields string) {
	selection := w.pick("", "", "", "", "dry_run: true")
	if op != "cancel_items" {
		selection += w.pick("", " statuses: ITEM_STATUS_CANCELLED", " statuses: ITEM_STATUS_DONE statuses: ITEM_STATUS_PARKED")
	}
	w.inSteps(func(last *boardpb.Result) string {
		return fmt.Sprintf("%s {items {pattern: %q from: %q up_to_rev: %d %s} %s}", op, pattern, last.GetKey(), last.GetVersion(), selection, fields)
	})
}

func (w pipeline) act() {
	who, items := w.pick("w1/a", "w2/a"), w.pick(w.pattern(), w.key())
	if w.loops[who] == "" {
		w.loops[who] = w.send(who, "loop.open n%d ttl=1h", len(w.s.log)).GetLoop()
	}
	switch w.dice.IntN(16) {
	case 0:
		w.steer("cancel_items", items, w.pick("", "dependents: true"))
	case 1, 2:
		w.steer("retry_items", items, `note: "again"`)
	case 3, 4:
		w.steer("edit_items", items, w.pick(`value: "2"`, "priority: 1", "delay_ms: 2000", `assignee: "w1"`, "needs {}",
			fmt.Sprintf("needs {keys: %q}", w.key()), fmt.Sprintf("after {keys: %q}", w.pick(w.key(), w.pattern()))))
	case 5:
		w.op("op", "queue_set {pattern: %q %s}", w.pattern(), w.pick("paused: true", "open: true", "max_running: 2",
			"rate {count: 3 per_ms: 1000}", "paused: false open: false max_running: 0", "paused: false open: false"))
	case 6:
		w.op(who, "claim_next {pattern: %q duration_ms: 9000 wait_ms: 20000}", w.pattern())
	case 7:
		w.s.now += []int64{1000, 4000, 12_000}[w.dice.IntN(3)]
		w.s.apply(tickCommand())
	case 8, 9, 10, 11:
		w.workInBatch(who)
	default:
		w.step()
	}
}

func (w pipeline) workInBatch(who string) {
	claims := strings.Repeat(fmt.Sprintf("steps {claim_next {pattern: %q duration_ms: 9000}} ", w.pattern()), 1+w.dice.IntN(w.size))
	ends := ""
	for _, grant := range w.op(who, "work_batch {%s}", claims).GetResults() {
		if grant.Outcome != boardpb.Outcome_OUTCOME_OK {
			continue
		}
		if strings.HasPrefix(grant.Key, "jobs/a") {
			w.answers["last step granted"]++
		}
		lease := fmt.Sprintf("key: %q generation: %d", grant.Key, grant.Generation)
		if w.dice.IntN(3) == 0 {
			w.op(who, "lock_paths {paths: %q wait_ms: %s for_claim {%s}}", w.pick(".", "src", "src/a", "SRC/a", "src/b"), w.pick("0", "5000"), lease)
		}
		done := fmt.Sprintf(`steps {complete {%s result: "1"}} `, lease)
		ends += w.pick(done, done, done, "steps {fail {"+lease+" park: true}} ", "")
	}
	w.op(who, "work_batch {%s}", ends)
}
