package fsm

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

func startWorker(r budgetRig, pattern string, untilEmpty bool) *boardpb.Result {
	const open = `loop_open {process {host: "a" worker_id: "w%d" pattern: %q policy {until_empty: %t}}}`
	return realJobs().send(r, "", r.command(open, r.index, pattern, untilEmpty))
}

// loseAResult finishes a backlog until the reserve is used up, and gives the last item back.
func loseAResult(r budgetRig) (key string) {
	j := realJobs()
	j.result = j.input
	posted, loop := j.fill(r), j.open(r)
	for i := range posted {
		if got := j.finish(r, loop, i); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.wantOverBudget(got)
			r.wantOK(j.send(r, loop, r.command(`release {key: %q generation: 1 refund: true}`, got.Key)))
			return got.Key
		}
	}
	r.t.Fatal("all results fitted")
	return ""
}

func TestAFullClusterTurnsAwayAWorkerThatWouldLoseTheSameResultAgain(t *testing.T) {
	r := newDiskRig(t, roomyBudget, 1<<20)
	const running = `loop_open {ttl_ms: 86400000 process {host: "a" worker_id: "running" pattern: "claims/**" policy {until_empty: true}}}`
	r.wantOK(realJobs().send(r, "", r.command(running)))
	key := loseAResult(r)
	r.wantOK(realJobs().send(r, "", r.command(running)))
	r.fsm = r.restored()
	for range 1100 { // more than the notes that the board reads
		if got := startWorker(r, "claims/**", true); got.Field != boardpb.FieldDiskBudget || got.Key != key {
			t.Fatal(got)
		}
	}
	r.wantOK(startWorker(r, "claims/**", false))
	r.wantOK(startWorker(r, "claims/other/*", true))
	rows, _ := board.Why(r.fsm.View().Board("default"), key)
	if text := fmt.Sprint(rows); !strings.Contains(text, "disk budget is used up, and a result of 8") {
		t.Error(text)
	}
	r.must(`cluster_set {disk_budget_bytes: %d}`, 1<<20+16<<10) // still full, but the result fits
	r.wantOK(startWorker(r, "claims/**", true))
	r.must(`cluster_set {disk_budget_bytes: %d}`, roomyBudget)
	if rows, _ = board.Why(r.fsm.View().Board("default"), key); strings.Contains(fmt.Sprint(rows), "refused") {
		t.Error(rows)
	}
}

func TestAWorkerStartsOnceTheItemWithTheUnfitResultIsFinished(t *testing.T) {
	r, j := newDiskRig(t, roomyBudget, 1<<20), realJobs()
	key, loop := loseAResult(r), j.open(r)
	r.wantOK(j.send(r, loop, r.command(`claim {key: %q}`, key)))
	r.wantOK(j.send(r, loop, r.command(`complete {key: %q generation: 2}`, key)))
	r.wantOK(startWorker(r, "claims/**", true))
}

func TestAStepThatHalfOfTheReserveCannotHoldTurnsAWorkerAway(t *testing.T) {
	r, j := newDiskRig(t, roomyBudget, 1<<20), realJobs()
	j.fill(r)
	key, loop := j.prefix+"0", j.open(r)
	store := func(name string) *boardpb.Result {
		return j.send(r, loop, r.command(`store_steps {key: %q generation: 1 steps {name: %q value: %q}}`, key, name, textOf(100_000)))
	}
	r.wantOK(j.send(r, loop, r.command(`claim {key: %q}`, key)))
	r.wantOK(store("first"))
	r.wantOverBudget(store("second"))
	r.wantOK(j.send(r, loop, r.command(`release {key: %q generation: 1 refund: true}`, key)))
	r.wantOverBudget(startWorker(r, "claims/**", true))
}

func TestLevel5TurnsNoWorkerAway(t *testing.T) {
	r := budgetRigAt(t, 5, 1<<20)
	loseAResult(r)
	r.wantOK(startWorker(r, "claims/**", true))
	if notes := r.fsm.View().Board("default").UnfitWork(); len(notes) > 0 {
		t.Error(notes)
	}
}
