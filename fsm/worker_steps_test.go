package fsm

import (
	"fmt"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (r *queueRig) storeSteps(grant *boardpb.Result, n int) {
	r.t.Helper()
	for from := 0; from < n; from += boardpb.MaxStepsAtOnce {
		var steps strings.Builder
		for i := from; i < min(n, from+boardpb.MaxStepsAtOnce); i++ {
			fmt.Fprintf(&steps, `steps {name: "%d-%d" value: "1"} `, grant.Generation, i)
		}
		r.must(`op store_steps {key: %q generation: %d %s}`, grant.Key, grant.Generation, steps.String())
	}
}

func countSteps(b *state.Board, key string) (n int) {
	b.Steps(key, "", func(*boardpb.JobStep) bool { n++; return true })
	return n
}

func TestStepsStayUntilTheWorkIsOverOrItsInputsChange(t *testing.T) {
	const (
		job      = `items {keys: "claims/job"}`
		fail     = `fail claims/job gen=1 | `
		park     = `op fail {key: "claims/job" generation: 1 park: true} | `
		retry    = `op retry_items {items {keys: "claims/job" statuses: [ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED, ITEM_STATUS_DONE]} note: "again"}`
		redoNeed = `reopen claims/need | claim claims/need | complete claims/need gen=2 result=2`
		redoPart = `reopen claims/part-1 | claim claims/part-1 | complete claims/part-1 gen=2 result=2`
	)
	for commands, stay := range map[string]bool{
		fail:                       true,
		`release claims/job gen=1`: true,
		park + retry:               true,
		`op cancel_items {` + job + `} | ` + retry:                                                            true,
		`op set {key: "claims/job" generation: 1 value: "5" overwrite: true} | ` + fail:                       true,
		fail + `op edit_items {` + job + ` priority: 1}`:                                                      true,
		fail + `op edit_items {` + job + ` value: "1"}`:                                                       true,
		fail + `op edit_items {items {keys: "claims/need"} priority: 1}`:                                      true,
		fail + `set claims/needle 1 | claim claims/needle | complete claims/needle gen=1`:                     true,
		fail + `op edit_items {` + job + ` value: "2"}`:                                                       false,
		fail + `op edit_items {` + job + ` needs {}}`:                                                         false,
		fail + `op edit_items {` + job + ` after {}}`:                                                         false,
		fail + `op delete {key: "claims/job" if_version: 1} | set claims/job 1`:                               false,
		`complete claims/job gen=1 | ` + retry:                                                                false,
		park + `op retry_items {` + job + ` forget_steps: true}`:                                              false,
		fail + `op retry_items {` + job + ` forget_steps: true}`:                                              false,
		fail + `op retry_items {items {pattern: "claims/*"} forget_steps: true}`:                              false,
		fail + `op retry_items {items {pattern: "claims/*" dry_run: true} forget_steps: true}`:                true,
		fail + `op retry_items {items {pattern: "claims/*" statuses: ITEM_STATUS_PARKED} forget_steps: true}`: true,
		fail + redoNeed:                 false,
		redoNeed + ` | STORE | ` + fail: false,
		park + redoPart + ` | ` + retry: false,
		fail + `reopen claims/part-1 | op cancel_items {items {keys: "claims/part-1"}}`:                                                             false,
		fail + `set claims/part-2 1 | claim claims/part-2 | complete claims/part-2 gen=1 result=1`:                                                  false,
		`op retry_items {items {keys: "claims/need" statuses: ITEM_STATUS_DONE} dependents: true} | claim claims/need | complete claims/need gen=2`: false,
	} {
		r := queueOfItems(t, 1)
		r.postAndFinish("claims/need")
		r.postAndFinish("claims/part-1")
		r.must(`op enqueue {items {key: "claims/job" value: "1" needs: "claims/need" after: "claims/part-*"}}`)
		first := r.must("claim claims/job")
		r.storeSteps(first, 2)
		r.storeSteps(r.must("claim claims/0"), 1)
		for command := range strings.SplitSeq(strings.TrimSuffix(commands, " | "), " | ") {
			if command == "STORE" {
				r.storeSteps(first, 2)
			} else {
				r.must("%s", command)
			}
		}
		if r.must("claim claims/job").NoSteps && stay {
			t.Errorf("after %s, the grant says that the item has no steps", commands)
		}
		if got := countSteps(r.board(), "claims/job"); (got == 2) != stay || got == 1 || countSteps(r.board(), "claims/0") != 1 {
			t.Errorf("after %s, the next attempt has %d steps", commands, got)
		}
		r.refuses(boardpb.Code_CODE_STALE_LEASE, `op store_steps {key: "claims/job" generation: 1 steps {name: "late" value: "1"}}`)
	}
}

func TestStepsOutlastMoreAttemptsThanAnItemLists(t *testing.T) {
	r := queueOfItems(t, 1)
	for range 3 * state.MaxPrevious {
		grant := r.must("claim claims/0")
		r.storeSteps(grant, 1)
		r.ends("release", grant)
	}
	if got := countSteps(r.restored().View().Board("default"), "claims/0"); got != 3*state.MaxPrevious {
		t.Errorf("%d steps are left", got)
	}
}

func TestManyStepsGoOverSeveralEntriesAndNobodySeesThemMeanwhile(t *testing.T) {
	t.Parallel()
	r := queueOfItems(t, 1)
	grant := r.must("claim claims/0")
	before := r.board().Head().LiveBytes
	r.storeSteps(grant, 30_000)
	r.applyToBoth(r.command("complete claims/0 gen=1"))
	if b := r.restored().View().Board("default"); !b.Unsettled() || countSteps(b, "claims/0") > 0 {
		t.Errorf("the board is unsettled: %t, and shows %d steps", b.Unsettled(), countSteps(b, "claims/0"))
	}
	if r.settle(); r.board().Head().LiveBytes > before+500 {
		t.Errorf("the board had %d bytes, and now has %d", before, r.board().Head().LiveBytes)
	}
}

func TestStepsUseHalfOfTheReserveAndLeaveRoomForTheResult(t *testing.T) {
	t.Parallel()
	for _, atBudget := range []bool{true, false} {
		r, send := holderOnFullBoard(t, MaxLevel, atBudget)
		stored := 0
		for ; stored < 1000; stored++ {
			if got := send(fmt.Sprintf(`LOOP store_steps {LEASE steps {name: "%d" value: %q}}`, stored, textOf(2000))); got.Code == boardpb.Code_CODE_LIMIT_BOARD_BYTES {
				break
			}
		}
		if r.wantSameAfterRestart(); stored == 0 || stored == 1000 {
			t.Errorf("a full board took %d steps", stored)
		}
		for _, op := range []string{`store_steps {LEASE steps {name: "0"} steps {name: "x" value: %q}}`, `complete {LEASE result: %q}`} {
			if got := send(fmt.Sprintf("LOOP "+op, textOf(2000))); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Error(got)
			}
		}
	}
}

func TestForksAndBackupsHaveTheStepsOfTheirTime(t *testing.T) {
	r := queueOfItems(t, 1)
	first := r.must("claim claims/0")
	r.storeSteps(first, 1)
	r.ends("release", first)
	second := r.must("claim claims/0")
	r.storeSteps(second, 1)
	for rev, want := range map[uint64]int{first.Rev - 1: 0, first.Rev: 1, 0: 2} {
		name := fmt.Sprint("at-", rev)
		if r.finishJob(forkAs(name, rev)); countSteps(r.restored().View().Board(name), "claims/0") != want {
			t.Errorf("the fork of rev %d does not have %d steps", rev, want)
		}
	}
	if got := forge(t, r.rig, func(record *boardpb.SnapshotRecord) {
		if step := record.GetJobStep(); step != nil {
			step.Key = "claims/1"
		}
	}); !strings.Contains(got.Message, "is not valid") {
		t.Errorf("the restore of a step without an item: %v", got)
	}
}

func TestAWaitingItemThatForgetsItsStepsGetsTheNote(t *testing.T) {
	r := queueOfItems(t, 1)
	grant := r.must("claim claims/0")
	r.storeSteps(grant, 1)
	r.ends("release", grant)
	r.must(`op retry_items {items {pattern: "claims/0"} forget_steps: true note: "again"}`)
	if got := r.must("claim claims/0"); got.Retried.GetNote() != "again" || countSteps(r.board(), "claims/0") > 0 {
		t.Error(got)
	}
}

func TestOnlyANewGrantSaysThatItsItemHasNoSteps(t *testing.T) {
	r := queueOfItems(t, 2)
	first := r.must("claim claims/0 key=once")
	if !first.NoSteps {
		t.Error("the first grant does not say so")
	}
	r.storeSteps(first, 1)
	if !r.must("claim claims/1").NoSteps {
		t.Error("the steps of another item count")
	}
	for _, again := range []string{"claim claims/0 key=once", "claim claims/0", "claim claims/1"} {
		if r.must("%s", again).NoSteps {
			t.Errorf("a second %s says so", again)
		}
	}
}
