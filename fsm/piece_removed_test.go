package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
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

func TestOnlyAReaderThatMissesThePiecesOfARemovedChildGetsAGap(t *testing.T) {
	for _, removed := range [][]string{{"claims/g"}, {"claims/g", "claims/c"}, {"claims/c", "claims/g"}} {
		r := withParent(t, "")
		r.postsChildren("claims/p", "claims/c", "claims/quiet")
		r.emitsAndEnds("claims/c", "claims/g")
		behind := r.readsRun()
		r.emitsAndEnds("claims/g")
		through := r.readsRun()
		r.finishItem("claims/quiet")
		r.endsJob("complete", "claims/p")
		for _, key := range append(removed, "claims/quiet") {
			if purged, _ := r.purges(fmt.Sprintf("pattern: %q state: LEASE_STATE_DONE", key)); purged != 1 {
				t.Fatal(key, "is still there")
			}
		}
		everyBoardReplays(t, r.fsm.View())
		r.fsm = r.restored()
		alone := &runReader{key: "claims/p"}
		for reader, want := range map[*runReader]int{behind: 1, through: 0, alone: 0} {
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
