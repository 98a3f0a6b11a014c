package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// emitsAndEnds runs the job of an item, which posts its children, emits its own key, and is done.
func (r *queueRig) emitsAndEnds(key string, children ...string) {
	r.t.Helper()
	r.postsChildren(key, children...)
	r.must(`op emit {key: %q generation: %d pieces {value: %q}}`, key, r.board().Lease(key).Generation, `"`+key+`"`)
	r.endsJob("complete", key)
}

func (r *runReader) count(kind wirepb.FollowEvent_Kind) int {
	return len(slices.DeleteFunc(slices.Clone(r.events), func(e *wirepb.FollowEvent) bool { return e.Kind != kind }))
}

func (r *queueRig) readsRun() *runReader {
	return (&runReader{key: "claims/p", children: true}).readAll(r.t, r.board())
}

func TestOnlyAReaderThatMissesThePiecesOrTheEndOfARemovedChildGetsAGap(t *testing.T) {
	for _, removed := range [][]string{{"claims/g"}, {"claims/g", "claims/c"}, {"claims/c", "claims/g"}} {
		r := withParent(t, "")
		r.postsChildren("claims/p", "claims/c", "claims/quiet")
		r.emitsAndEnds("claims/c", "claims/g")
		behind := r.readsRun()
		r.emitsAndEnds("claims/g")
		lacksAnEnd := r.readsRun()
		r.finishItem("claims/quiet")
		through := r.readsRun()
		r.endsJob("complete", "claims/p")
		for _, key := range append(removed, "claims/quiet") {
			if purged, _ := r.purges(fmt.Sprintf("pattern: %q state: LEASE_STATE_DONE", key)); purged != 1 {
				t.Fatal(key, "is still there")
			}
		}
		everyBoardReplays(t, r.fsm.View())
		r.fsm = r.restored()
		alone := &runReader{key: "claims/p"}
		parentsOfRemoved := 3 - len(removed) // a removed parent hands its gap up
		for reader, want := range map[*runReader]int{behind: parentsOfRemoved, lacksAnEnd: 1, through: 0, alone: 0} {
			if got := reader.readAll(t, r.board()).readAll(t, r.board()).count(wirepb.FollowEvent_KIND_GAP); got != want {
				t.Errorf("without %v, a reader has %d gaps, want %d: %v", removed, got, want, reader.events)
			}
		}
	}
}

func TestAReaderLearnsThatARemovedChildHidesThePastOfItsDescendants(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/c 1")
	r.runsJob("claims/c", "claims/g")
	r.emitsAndEnds("claims/g")
	r.emitText("", "later than the piece of the grandchild")
	reader := r.readsRun()
	r.postsChildren("claims/p", "claims/c")
	r.endsJob("complete", "claims/p")
	if purged, _ := r.purges(`pattern: "claims/c" state: LEASE_STATE_DONE`); purged != 1 {
		t.Fatal("the child is still there")
	}
	if reader.readAll(t, r.board()).count(wirepb.FollowEvent_KIND_GAP) != 1 {
		t.Errorf("the reader has %v", reader.events)
	}
}

func TestAReaderGetsThePiecesOfChildrenThatAreHandedUpOverSeveralEntries(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c")
	grandchildren := keysLike("claims/g%02d", 20)
	r.runsJob("claims/c", grandchildren...)
	for _, key := range grandchildren {
		r.emitsAndEnds(key)
	}
	r.emitText("", "last")
	r.endsJob("complete", "claims/p")
	inSmallSteps(r.fsm)
	if r.must("purge claims/c done"); !r.board().Unsettled() || r.board().Lease("claims/c").Status() == boardpb.ItemStatus_ITEM_STATUS_DONE {
		t.Fatal("the purge has left no follow-up")
	}
	reader := r.readsRun()
	r.settle()
	if got := reader.readAll(t, r.board()).count(wirepb.FollowEvent_KIND_PIECE); got != len(grandchildren)+1 {
		t.Errorf("the reader has %d pieces", got)
	}
}

func (r *runReader) wantsGaps(t *testing.T, b *state.Board, want int) {
	t.Helper()
	if got := r.readAll(t, b).readAll(t, b).count(wirepb.FollowEvent_KIND_GAP); got != want {
		t.Errorf("the reader has %d gaps, want %d: %v", got, want, r.events)
	}
}

func TestRetentionLeavesAGapOnlyForAReaderThatIsBehind(t *testing.T) {
	r := withParent(t, "")
	r.must(`op board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 1}}}`)
	r.postsChildren("claims/p", "claims/c")
	behind, live := r.readsRun(), r.readsRun()
	grandchildren := keysLike("claims/g%d", 3)
	r.runsJob("claims/c", grandchildren...)
	for _, key := range grandchildren {
		r.emitsAndEnds(key)
		live.readAll(t, r.board())
	}
	r.settle()
	if r.board().Lease(grandchildren[0]).GetPosted() {
		t.Fatal("retention has removed nothing")
	}
	behind.wantsGaps(t, r.board(), 1)
	live.wantsGaps(t, r.board(), 0)
}

func TestAReaderLearnsThatAnErasedChildWillNeverEnd(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c")
	reader := r.readsRun()
	r.eraseAll(func() {}, "claims/c")
	reader.wantsGaps(t, r.board(), 1)
}

func TestAChildThatAnotherJobHasTakenOverLeavesAGapWhenItLeavesTheRun(t *testing.T) {
	for how, leave := range map[string]func(*queueRig){
		"erased":             func(r *queueRig) { r.eraseAll(func() {}, "claims/c") },
		"its parent is done": func(r *queueRig) { r.endsJob("complete", "claims/p") },
	} {
		t.Run(how, func(t *testing.T) {
			r := withParent(t, "")
			r.postsChildren("claims/p", "claims/c")
			reader := r.readsRun()
			r.emitsAndEnds("claims/c")
			r.must("enqueue claims/other 1")
			r.postsChildren("claims/other", "claims/c")
			leave(r)
			r.settle()
			reader.wantsGaps(t, r.board(), 1)
			everyBoardReplays(t, r.fsm.View())
		})
	}
}

func TestAForkAndALimitedTokenShowTheGapOfARemovedChild(t *testing.T) {
	r := withParent(t, "")
	r.postsChildren("claims/p", "claims/c")
	r.emitsAndEnds("claims/c")
	r.endsJob("complete", "claims/p")
	r.must("purge claims/c done")
	limited := r.board().For(&boardpb.Actor{Job: &boardpb.JobRights{Keys: []string{"claims/p", "claims/c"}}})
	(&runReader{key: "claims/p", children: true}).wantsGaps(t, limited, 1)
	fork := forkAs("fork", 0)
	fork.Actor = everyRole()
	r.apply(fork)
	(&runReader{key: "claims/p", children: true}).wantsGaps(t, r.fsm.View().Board("fork"), 1)
	everyBoardReplays(t, r.fsm.View())
}
