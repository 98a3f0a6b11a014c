package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// postList posts the rows claims/0, claims/1 and so on with the value 1, in parts, and adds up the tallies.
func (r *queueRig) postList(rows int) (posted, different uint64) {
	r.t.Helper()
	for offset := 0; offset < rows; offset += 50 {
		var items []string
		for i := offset; i < min(rows, offset+50); i++ {
			items = append(items, fmt.Sprintf("claims/%d 1", i))
		}
		tally := r.must("enqueue skip backlog=file offset=%d total=%d %s", offset, rows, strings.Join(items, " ; ")).Tally
		posted, different = posted+tally.Posted, different+tally.Different
	}
	return posted, different
}

func (r *queueRig) finishAndPurge() {
	for got := r.run("claim_next claims/*"); got.Outcome == boardpb.Outcome_OUTCOME_OK; got = r.run("claim_next claims/*") {
		r.must("complete %s gen=%d", got.Key, got.Generation)
	}
	for after := r.must("purge claims/* done").Key; after != ""; {
		after = r.must("purge claims/* done after=%s", after).Key
	}
}

func TestARowThatWasNotPostedIsPostedByTheNextRunAndNoOtherIs(t *testing.T) {
	for _, firstRunAt := range []uint32{state.Level2, state.Level3} {
		r := newItemRig(t, firstRunAt, "keep:1000")
		r.must("enqueue claims/3 2 ; claims/4 2 ; claims/119 2")
		if posted, different := r.postList(120); posted != 117 || different != 3 {
			t.Fatalf("%d posted and %d different", posted, different)
		}
		r.do(levelOf(state.Level3))
		r.postList(120)
		if got := board.BacklogsOf(r.board(), "w1"); len(got) != 1 || got[0].Offset != 3 {
			t.Errorf("the producer is told %v, want the offset of the first row that is not posted", got)
		}
		r.twin = r.restored()
		r.finishAndPurge()
		if posted, different := r.postList(120); posted != 3 || different != 0 || !r.board().Lease("claims/119").GetPosted() {
			t.Errorf("after the purge: %d posted and %d different, want the 3 rows", posted, different)
		}
		r.finishAndPurge()
		if posted, _ := r.postList(120); posted != 0 {
			t.Errorf("%d rows were posted twice", posted)
		}
	}
}

func TestNoRowIsLostHoweverManyWereSkipped(t *testing.T) {
	const rows = 900
	r := newItemRig(t, state.Level3, "keep:1000")
	for i := 0; i < rows; i += 3 {
		r.must("enqueue claims/%d 2", i)
	}
	r.postList(rows)
	if got := len(r.board().Backlogs()[0].Skipped); got > 128 {
		t.Errorf("the record has %d numbers", got)
	}
	r.finishAndPurge()
	r.postList(rows)
	for i := 0; i < rows; i += 3 {
		if !r.board().Lease(fmt.Sprint("claims/", i)).GetPosted() {
			t.Fatalf("row %d never arrived", i)
		}
	}
}

func TestAnotherListUnderTheSameNameIsNotSkipped(t *testing.T) {
	r := newItemRig(t, state.Level3, "keep:1000")
	r.postList(3)
	if got := r.must("enqueue skip backlog=file total=2 claims/x 1 ; claims/y 1").Tally; got.Posted != 2 {
		t.Error(got)
	}
}

func TestARowWhoseKeyWasClaimedByNameIsPostedOrRefused(t *testing.T) {
	r := newItemRig(t, state.Level3, "keep:1000")
	r.must("claim claims/1")
	got := r.run("enqueue skip backlog=file total=3 claims/0 1 ; claims/1 1")
	if got.Outcome != boardpb.Outcome_OUTCOME_HELD || got.GetFailedOp() != 1 || !strings.Contains(got.Message, "cannot be posted") {
		t.Errorf("while it is held: %v", got)
	}
	r.must("complete claims/1 gen=1")
	if got := r.run("set claims/1 1"); got.Outcome != boardpb.Outcome_OUTCOME_CONFLICT {
		t.Errorf("a set made an item that is done before it ran: %v", got)
	}
	if posted, different := r.postList(3); posted != 2 || different != 1 {
		t.Errorf("while it is done: %d posted and %d different", posted, different)
	}
	r.finishAndPurge()
	if posted, _ := r.postList(3); posted != 1 {
		t.Errorf("after the purge: %d posted", posted)
	}
}

func TestTheCountOfRemovedItemsIsExactOrSaysThatItIsNot(t *testing.T) {
	r := newItemRig(t, state.Level3, "")
	r.must("board.set default claims/** leased keep:10 ; jobs/* leased")
	dice := rand.New(rand.NewPCG(1, 2))
	var keys []string
	for i := range 400 {
		key := fmt.Sprintf([]string{"claims/run1-%x", "claims/run2-%x", "claims/deep/%d", "jobs/%x"}[i%4], dice.Uint32())
		r.must("enqueue %s 1", key)
		r.must("complete %s gen=%d", key, r.must("claim %s", key).Generation)
		keys = append(keys, key)
	}
	r.must("purge jobs/* done dry")
	r.must("purge jobs/a* done")
	r.must("board.fork default copy")
	everyBoardReplays(t, r.fsm.View())
	for text, exact := range map[string]bool{"**": true, "claims/**": true, "claims/*": true, "claims/run1-*": true, "claims/deep/*": true,
		"jobs/*": true, "jobs/b*": true, "claims/other-*": true, "claims/*7": false, keys[0]: false} {
		pattern, _ := state.ParsePattern(text)
		want := uint64(0)
		for _, key := range keys {
			if pattern.Match(key) && r.board().Lease(key) == nil {
				want++
			}
		}
		for _, name := range []string{"default", "copy"} {
			atLeast, atMost, incomplete := r.fsm.View().Board(name).Removed(pattern)
			if atLeast > want || atMost < want || exact && atLeast != atMost || incomplete {
				t.Errorf("%s on %s: %d to %d, incomplete %v; %d were removed", text, name, atLeast, atMost, incomplete, want)
			}
		}
	}
}

func TestRemovalsBelowLevel3MakeTheCountIncomplete(t *testing.T) {
	r := newItemRig(t, state.Level2, "")
	for want := range uint64(2) {
		r.must("enqueue claims/a 1")
		r.finishAndPurge()
		if atLeast, _, incomplete := board.RemovedOf(r.board(), "claims/*"); atLeast != want || !incomplete {
			t.Errorf("at least %d, incomplete %v; want %d and true", atLeast, incomplete, want)
		}
		r.do(levelOf(state.Level3))
	}
}
