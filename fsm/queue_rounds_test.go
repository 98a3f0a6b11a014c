package fsm

import (
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	draftKey, reviewKey = "claims/job-0", "claims/job-review"
	sendDraftBack       = `op retry_items {items {pattern: "claims/job-0" statuses: ITEM_STATUS_DONE} dependents: true}`
	retryDraft          = `op retry_items {items {pattern: "claims/job-0"}}`
	limitRounds         = `op board_set {name: "default" settings {max_rounds: %d}}`
)

// newReviewLoop has a draft, and a reviewer that names it in needs or in after.
func newReviewLoop(t *testing.T, level uint32, link string) stallRig {
	r := newStallRigAt(t, level, 1)
	r.must(`op enqueue {items {key: %q value: "1" %s: %q}}`, reviewKey, link, draftKey)
	r.twin = r.restored()
	return r
}

func (r stallRig) reject(rounds, minutesEach int) {
	r.t.Helper()
	for range rounds {
		r.attempt("complete", `result: "1"`)
		r.pass(minutesEach)
		r.take()
		r.must(sendDraftBack)
	}
}

func (r stallRig) wantLooping(want int) {
	r.t.Helper()
	if found, refused := board.Search(r.board(), board.SearchFilter{Status: "looping"}); refused != nil || len(found.Rows) != want {
		r.t.Fatalf("want %d looping items: %v, %v", want, found, refused)
	}
}

func TestAnEndlessReviewIsReportedAndGoesOn(t *testing.T) {
	for _, link := range []string{"needs", "after"} {
		r := newReviewLoop(t, MaxLevel, link)
		r.must(limitRounds, 0)
		r.reject(4, 1)
		r.wantLooping(0)
		r.reject(10, 1)
		r.wantLooping(1)
		r.want("", "")
		r.reject(3, 1)
		r.want("looping", "")
		r.reject(15, 10)
		r.want("looping", "")
		r.attempt("complete", "")
		r.wantLooping(1)
		r.attempt("complete", "")
		r.wantLooping(0)
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestAReviewEndsAfterEightRoundsByDefault(t *testing.T) {
	for level, status := range map[uint32]string{state.Level6: "ready", MaxLevel: "parked"} {
		r := newReviewLoop(t, level, "needs")
		r.reject(8, 1)
		r.wantStatus(draftKey, "ready")
		r.reject(1, 1)
		r.wantStatus(draftKey, status)
	}
}

func TestMaxRoundsParksTheItemUntilAPersonRetriesIt(t *testing.T) {
	r := newReviewLoop(t, MaxLevel, "needs")
	r.must(limitRounds, 2)
	r.must(`op board_set {name: "default" settings {}}`) // as from an older client
	for _, notices := range []string{"blocked", "blocked blocked"} {
		r.reject(2, 1)
		r.wantStatus(draftKey, "ready")
		r.reject(1, 1)
		r.wantStatus(draftKey, "parked")
		r.wantStatus(reviewKey, "blocked")
		r.pass(16)
		r.want(notices, "blocked")
		r.must(retryDraft)
	}
	everyBoardReplays(t, r.fsm.View())
}

func TestNoJobGetsPastMaxRounds(t *testing.T) {
	r := newReviewLoop(t, MaxLevel, "after")
	r.must(limitRounds, 1)
	r.reject(2, 1)
	r.take()
	for _, op := range []string{sendDraftBack, retryDraft, "unpark " + draftKey} {
		if got := r.refuses(boardpb.Code_CODE_WRONG_STATE, "%s", op); got.Field != "max_rounds" {
			t.Errorf("%s: %v", op, got)
		}
	}
	r.must(limitRounds, 0)
	r.must(retryDraft)
}

func TestAnAgentThatFinishesItsReviewFirstUsesRoundsToo(t *testing.T) {
	r := newReviewLoop(t, MaxLevel, "needs")
	r.must(limitRounds, 1)
	for range 2 {
		r.attempt("complete", "")
		r.attempt("complete", "")
		r.must(sendDraftBack)
	}
	r.wantStatus(draftKey, "parked")
	r.wantStatus(reviewKey, "blocked")
}

func TestAJobThatNamesNoItemUsesRoundsToo(t *testing.T) {
	r := newReviewLoop(t, MaxLevel, "needs")
	r.must(limitRounds, 1)
	for range 2 {
		r.attempt("complete", "")
		r.take()
		c := r.command(sendDraftBack)
		c.Loop = ""
		r.apply(c)
	}
	r.wantStatus(draftKey, "parked")
}

func TestPeopleAndNightlyJobsUseUpNoRounds(t *testing.T) {
	r := newReviewLoop(t, MaxLevel, "needs")
	r.must(limitRounds, 1)
	for range 3 {
		r.attempt("complete", "")
		r.must(sendDraftBack)
	}
	r.reject(2, 13*60)
	r.wantStatus(draftKey, "ready")
}

func TestRoundsCountFromLevel6(t *testing.T) {
	r := newReviewLoop(t, state.Level5, "needs")
	r.refuses(boardpb.Code_CODE_NOT_ACTIVE, limitRounds, 1)
	r.reject(6, 5)
	r.want("", "")
	r.apply(levelOf(state.Level6))
	r.reject(4, 5)
	r.wantLooping(0)
	r.reject(1, 5)
	r.want("looping", "")
}
