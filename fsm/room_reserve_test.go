package fsm

import (
	"fmt"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// holderOnFullBoard claims an item on a board that is at the budget, or else at its own cap. In the commands that
// the returned function sends, LOOP and LEASE stand for the holder's.
func holderOnFullBoard(t *testing.T, level uint32, atBudget bool) (budgetRig, func(command string) *boardpb.Result) {
	r := budgetRigAt(t, level, 1<<20)
	if !atBudget {
		r.must(`board_set {name: "default" settings {max_board_bytes: %d}}`, 256<<10)
	}
	r.must(`phase_define {phases {id: "p"}}`)
	r.mustPost(50, 1000)
	loop := r.must(`loop_open {}`).Loop
	item := r.must(`loop: %q claim_next {pattern: "claims/**"}`, loop)
	for size := 50_000; size > 2; size /= 2 {
		for r.try(`append {key: "facts/a" value: %q}`, textOf(size)).Outcome == boardpb.Outcome_OUTCOME_OK {
		}
	}
	words := strings.NewReplacer("LOOP", fmt.Sprintf("loop: %q", loop), "ME", everyRole().Principal,
		"LEASE", fmt.Sprintf("key: %q generation: %d", item.Key, item.Generation))
	return r, func(command string) *boardpb.Result { return r.try("%s", words.Replace(command)) }
}

func TestWhatAHeldItemNeedsUsesTheReserve(t *testing.T) {
	t.Parallel()
	for _, atBudget := range []bool{true, false} {
		_, atLevel3 := holderOnFullBoard(t, state.Level3, atBudget)
		r, send := holderOnFullBoard(t, MaxLevel, atBudget)
		for _, command := range []string{
			`LOOP lock_paths {paths: "src/a.go" for_claim {LEASE}}`,
			`LOOP lock_paths {paths: "src/b.go"}`,
			`LOOP claim {key: "claims/mutex"}`,
			`set {key: "results/ME/checkpoint" value: '"the first half is done"' for_claim {LEASE}}`,
			`LOOP append {key: "findings/a" value: '"the second half is harder"'}`,
			`LOOP post {no_parent: true content: "which branch?"}`,
			`LOOP phase_write {phase: "p" patch: '{"a":1}' version_read: 0}`,
			`LOOP file_create {path: "` + state.FilesRoot + `/notes" text: "a"}`,
			`LOOP enqueue {items {key: "claims/next" value: "1" needs: "claims/gsm8k/test/1"} fence {LEASE}}`,
			`LOOP txn {ops {complete {LEASE}} ops {set {key: "claims/follow-up" value: "1"}}}`,
		} {
			if got := atLevel3(command); got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES {
				t.Errorf("level 3 answers %s with %v", command, got)
			}
			if got := send(command); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Errorf("%s: %v", command, got)
			}
		}
		r.wantSameAfterRestart()
	}
}

func TestAHolderLeavesRoomForLocksAndResultsAndOthersGetNone(t *testing.T) {
	t.Parallel()
	for _, atBudget := range []bool{true, false} {
		r, send := holderOnFullBoard(t, MaxLevel, atBudget)
		idle := fmt.Sprintf("loop: %q ", r.must(`loop_open {}`).Loop)
		for _, command := range []string{`LOOP enqueue {items {key: "claims/new" value: "1"}}`, idle + `lock_paths {paths: "a"}`, idle + `claim {key: "claims/mutex"}`} {
			if got := send(command); got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES {
				t.Errorf("%s: %v", command, got)
			}
		}
		for i := 0; send(`LOOP append {key: "facts/a" value: "1"}`).Outcome == boardpb.Outcome_OUTCOME_OK; i++ {
			if i == 2000 {
				t.Fatal("a holder writes without end")
			}
		}
		for _, command := range []string{`LOOP lock_paths {paths: "a" for_claim {LEASE}}`, fmt.Sprintf(`LOOP complete {LEASE result: %q}`, textOf(10_000))} {
			if got := send(command); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Errorf("%.40s: %v", command, got)
			}
		}
	}
}

func TestFailedAttemptsAtTheBudgetLeaveTheReserveToResults(t *testing.T) {
	t.Parallel()
	r := budgetRigAt(t, MaxLevel, 1<<20)
	posted := r.fillUp(8)
	r.failEach(posted, 2)
	if done := r.workOff(100); done != posted {
		t.Fatalf("%d of %d items were finished", done, posted)
	}
}

func TestAHolderThatDeletesItsKeysStaysNearTheBudget(t *testing.T) {
	t.Parallel()
	r, send := holderOnFullBoard(t, MaxLevel, true)
	r.must(`board_set {name: "default" settings {history_versions: 1}}`)
	for i := 0; send(fmt.Sprintf(`LOOP set {key: "results/ME/%d" value: "1"}`, i)).Outcome == boardpb.Outcome_OUTCOME_OK; i++ {
		if got := send(fmt.Sprintf(`LOOP delete {key: "results/ME/%d"}`, i)); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
		if r.used() > 2*r.budget().Bytes {
			t.Fatalf("after %d keys, the cluster counts more than twice its budget", i)
		}
	}
}
