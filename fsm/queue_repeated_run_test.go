package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

func TestALastStepWaitsOnItsSecondNightHoweverTheFirstWasRemoved(t *testing.T) {
	const postReport = `op enqueue {items {key: "claims/report" value: "1" after: "claims/page-*"}}`
	for _, removal := range []string{"purge claims/none done", "purge claims/report done", "delete claims/report if=1"} {
		r := newRoomyQueue(t)
		r.must("board.set default claims/* leased keep_for:20s ; results/*/** owned")
		r.must(postReport)
		r.must("enqueue claims/page-1 1 ; claims/page-2 1")
		r.finishNext("claims/page-*")
		r.must(`op cancel_items {items {pattern: "claims/page-2"}}`)
		r.finishNext("claims/*")
		r.must("%s", removal)
		r.now += 25_000
		r.apply(tickCommand())
		if r.must(postReport); r.board().Counts()[0].Blocked != 1 {
			t.Errorf("after %s and the expiry of the rest, the board has %v", removal, r.board().Counts()[0])
		}
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestACorrectedListTakesOverTheRowsOfAnInterruptedOneAndAnotherListDoesNot(t *testing.T) {
	const post = `op enqueue {items {key: "claims/setup" value: "1" expected_dependents: 1} items {key: "%s" value: "1"} %s skip_existing: true backlog {id: "%s" total: 3}}`
	for second, expected := range map[string]uint32{"claims/same": 0, "claims/other": 1} {
		r := newRoomyQueue(t)
		r.must(post, "claims/same", "", "first")
		r.must(post, second, `items {key: "claims/last" value: "1" needs: "claims/setup"}`, "second")
		if l := r.board().Lease("claims/setup"); l.ExpectedDependents != expected {
			t.Errorf("after a list with %s, the row is %v", second, l)
		}
	}
}

func TestAListThatIsPostedAgainReplacesItsOwnCountOfDependentsFromLevel6(t *testing.T) {
	const post = `op enqueue {items {key: "claims/setup" value: "1" expected_dependents: 3} items {key: %q value: "1"}
		skip_existing: true backlog {id: "list" offset: %d total: 20}}`
	// Level 5 counts the rows of the repeated list twice, and its logs must replay so.
	for level, want := range map[uint32]uint32{state.Level5: 6, state.Level6: 3} {
		r := newRoomyQueueAt(t, level)
		r.must(post, "claims/a", 0)
		r.must(post, "claims/b", 2)
		if got := r.board().Lease("claims/setup").ExpectedDependents; got != want {
			t.Errorf("at level %d, the item expects %d dependents, want %d", level, got, want)
		}
	}
}
