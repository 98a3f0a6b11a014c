package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const acceptItem = `op edit_items {items {pattern: %q} accept: true}`

// withLaterChildren has a job that has got the result of claims/c1, and has then posted children and waits for them. One of those
// is done, and has waited for a child of its own.
func withLaterChildren(t *testing.T, limit int) *queueRig {
	r := betweenSteps(t, MaxLevel)
	machineOf(r.fsm).state.Budget().Limit = limit
	for _, key := range []string{"claims/do/done", "claims/do/held", "claims/do/queued"} {
		r.postChild(key, "")
		r.settle()
	}
	done := fmt.Sprintf(`key: "claims/do/done" generation: %d`, r.must("claim claims/do/done").Generation)
	r.must(`op enqueue {items {key: "claims/grandchild" value: "1"} children: true fence {%s}}`, done)
	r.finishItem("claims/grandchild")
	r.must(`op wait_for {%s name: "w" items: "claims/grandchild"}`, done)
	r.must(`op complete {%s result: "5000"}`, done)
	r.settle()
	r.must("claim claims/do/held")
	r.must(`op wait_for {%s name: "later" items: "claims/do/*"}`, r.leaseOfParent())
	r.settle()
	return r
}

func (r *queueRig) wantLaterChildren(standing lineage.Standing, queued string) {
	r.t.Helper()
	r.wantStanding("claims/do/done", standing)
	r.wantStanding("claims/grandchild", standing)
	r.wantStatus("claims/do/queued", queued)
}

func TestTheChildrenOfAnOutdatedJobAreOutdatedUntilItIsAcceptedOrRedone(t *testing.T) {
	for _, limit := range []int{0, 1} {
		for _, ending := range []string{fmt.Sprintf(acceptItem, "claims/p"), redoParent, `op retry_items {items {pattern: "claims/do/queued"} outdated: true}`,
			`op retry_items {items {pattern: "claims/grandchild"} outdated: true}`} {
			r := withLaterChildren(t, limit)
			r.outside(sendBackChild, false)
			r.wantLaterChildren(lineage.Outdated, "blocked")
			r.must(`complete claims/do/held gen=%d result=1`, r.board().Lease("claims/do/held").Generation)
			r.settle()
			r.wantStanding("claims/do/held", lineage.Outdated)
			r.wantStatus("claims/c1", "ready")

			r.fsm = r.restored()
			r.outside("%s", ending)
			if ending != fmt.Sprintf(acceptItem, "claims/p") {
				r.wantLaterChildren(lineage.Moot, "cancelled")
				r.wantSteps("before")
				continue
			}
			r.wantLaterChildren(lineage.Good, "ready")
			r.finishItem("claims/do/queued")
			r.settle()
			r.finishItem("claims/p")
			r.wantStanding("claims/p", lineage.Good)
			everyBoardReplays(t, r.fsm.View())
		}
	}
}

func TestAnAcceptedJobHidesNoWithdrawalBelowItsChildren(t *testing.T) {
	r := withLaterChildren(t, 0)
	r.outside(sendBackChild, false)
	r.outside(sendBack, "claims/grandchild")
	r.outside(acceptItem, "claims/p")
	r.wantStanding("claims/do/done", lineage.Outdated)
	r.wantStatus("claims/grandchild", "ready")
}

func TestAnAcceptedJobStaysGoodAlthoughAChildAfterAPatternStaysOutdated(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.must("enqueue claims/other/1 1")
	r.postChild("claims/do/a", "")
	r.postChild("claims/do/b", `after: "claims/other/*"`)
	r.postChild("claims/do/c", `needs: "claims/do/a"`)
	for _, key := range []string{"claims/other/1", "claims/do/a", "claims/do/b", "claims/do/c"} {
		r.finishItem(key)
	}
	r.must(`op wait_for {%s name: "later" items: "claims/do/*"}`, r.leaseOfParent())
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBackChild, false)
	r.outside(acceptItem, "claims/p")
	r.wantStanding("claims/p", lineage.Good)
	r.wantStanding("claims/do/a", lineage.Good)
	r.wantStanding("claims/do/b", lineage.Outdated)
	r.wantStanding("claims/do/c", lineage.Good)
}

func TestAnAcceptedJobReleasesTheChildrenOfAChildThatNeedsItsSibling(t *testing.T) {
	for _, ending := range []string{`op complete {%s result: "7"}`, `op wait_for {%s name: "w" items: "claims/grandchild"}`} {
		r := betweenSteps(t, MaxLevel)
		r.postChild("claims/do/a", "")
		r.postChild("claims/do/b", `needs: "claims/do/a"`)
		r.finishItem("claims/do/a")
		lease := fmt.Sprintf(`key: "claims/do/b" generation: %d`, r.must("claim claims/do/b").Generation)
		r.must(`op enqueue {items {key: "claims/grandchild" value: "1"} children: true fence {%s}}`, lease)
		r.must(ending, lease)
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		r.outside(sendBackChild, false)
		r.wantStatus("claims/grandchild", "blocked")
		r.outside(acceptItem, "claims/p")
		r.wantStatus("claims/grandchild", "ready")
	}
}

func TestAnAcceptedJobDoesNotClearAChildThatCitesAnInvalidatedRecord(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.must("append facts/f 1")
	r.postChild("claims/do/a", "")
	r.must(`op complete {key: "claims/do/a" generation: %d result: "1" cites: "kv:facts/f@1"}`, r.must("claim claims/do/a").Generation)
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBackChild, false)
	r.outside("invalidate facts/f")
	r.outside(acceptItem, "claims/p")
	r.wantStanding("claims/do/a", lineage.Outdated)
}

func TestTheChildrenOfAnInvalidatedJobAreOutdatedOnlyWithItsInput(t *testing.T) {
	r := withPayment(t, `needs: "claims/source"`)
	r.finishItem("claims/pay/1")
	r.finishItem("claims/p")
	r.outside("invalidate claims/p")
	r.wantStanding("claims/pay/1", lineage.Good)
	r.outside("invalidate claims/source")
	r.wantStanding("claims/pay/1", lineage.Outdated)
}

func TestAChildOfAPurgedJobIsStuckUntilItIsAccepted(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/do/a", "")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBackChild, false)
	r.outside("purge claims/p done")
	if progress, _ := board.ProgressOf(r.board(), "claims/do/*"); progress.Stuck != 1 {
		t.Errorf("a worker would wait for ever: %+v", progress)
	}
	r.wantField(r.outside(`op retry_items {items {pattern: "claims/do/a"} outdated: true}`), board.FieldOutdatedOrigin)
	r.outside(acceptItem, "claims/do/a")
	r.wantStatus("claims/do/a", "ready")
}

func TestARunningJobThatIsOutdatedPostsOutdatedChildren(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.outside(sendBackChild, false)
	r.postChild("claims/do/late", "")
	if got := r.run("claim claims/do/late"); got.Message != "claims/do/late is blocked, because it rests on something that is outdated" {
		t.Fatal(got)
	}
	r.outside(acceptItem, "claims/do/late")
	r.wantStatus("claims/do/late", "ready")
}

func TestAChildUnderAnOldKeyIsOutdatedWithItsJob(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/do/same", "")
	r.outside(sendBackChild, true)
	r.finishItem("claims/c1")
	r.must("claim claims/p")
	r.wantWait(allParts, "c1:done7")
	r.postChild("claims/do/same", "")
	r.outside(sendBackChild, false)
	r.wantStatus("claims/do/same", "blocked")
}

func TestAllChildrenOfAJobAreOutdatedWithItsInput(t *testing.T) {
	endings := []string{`op complete {%s result: "7"}`, `op wait_for {%s name: "w" items: "claims/c2"}`, "op fail {%s park: true}"}
	for _, link := range []string{`needs: "claims/source"`, `after: "claims/sour*"`} {
		for _, ending := range endings {
			r := pipelineAt(t, MaxLevel, 0, "")
			r.must("enqueue claims/first 1")
			r.must("enqueue claims/source 1 needs=claims/first")
			r.must(`op enqueue {items {key: "claims/p" value: "1" %s}}`, link)
			r.finishItem("claims/first")
			r.finishItem("claims/source")
			r.must("claim claims/p")
			r.postChild("claims/c1", "")
			r.postChild("claims/c2", "")
			r.finishItem("claims/c1")
			r.must(ending, r.leaseOfParent())
			r.outside(sendBack, "claims/first")
			r.wantStanding("claims/c1", lineage.Outdated)
			r.wantStatus("claims/c2", "blocked")
			if ending == endings[2] {
				continue
			}
			r.outside(acceptItem, "claims/source")
			r.outside(acceptItem, "claims/p")
			r.wantStanding("claims/c1", lineage.Good)
			r.wantStatus("claims/c2", "ready")
		}
	}
}

func TestTheRiseOutdatesTheChildrenOfAnOutdatedJob(t *testing.T) {
	r := pipelineAt(t, state.Level6, 0, "")
	r.must("enqueue claims/source 1")
	r.must("enqueue claims/p 1 needs=claims/source")
	r.finishItem("claims/source")
	r.must("claim claims/p")
	r.postChild("claims/c1", "")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBack, "claims/source")
	r.wantStatus("claims/c1", "ready")
	r.do(levelOf(MaxLevel))
	r.settle()
	r.wantStatus("claims/c1", "blocked")
}

func TestAnAcceptedJobDoesNotClearTheWorkOfAChildWhoseWithdrawnInputIsGone(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.finishAll(r.postMany(2, &boardpb.Item{Key: "claims/in/%d"}))
	r.postChild("claims/do/b", `after: "claims/in/*"`)
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.settle()
	r.postsChildren("claims/do/b", "claims/grandchild", "claims/slow")
	r.finishItem("claims/grandchild")
	r.must(`op wait_for {key: "claims/do/b" generation: 1 name: "w" items: "claims/slow"}`)
	r.outside("invalidate claims/in/0")
	r.outside("purge claims/in/0 done")
	r.outside(sendBackChild, false)
	r.outside(acceptItem, "claims/p")
	r.wantStanding("claims/grandchild", lineage.Outdated)
}

func TestAChildIsRedoneThroughTheNewerJobThatHasPostedItAgain(t *testing.T) {
	r := withPayment(t, `needs: "claims/source"`)
	r.outside(redoSource)
	r.must("enqueue claims/in 1")
	r.finishItem("claims/in")
	r.must("enqueue claims/other 1 needs=claims/in")
	r.must(`op enqueue {items {key: "claims/pay/1" value: "1"} children: true accept_identical: true fence {key: "claims/other" generation: %d}}`,
		r.must("claim claims/other").Generation)
	r.must("complete claims/other gen=1 result=1")
	r.finishItem("claims/pay/1")
	r.outside(sendBack, "claims/in")
	r.wantField(r.outside(`op retry_items {items {pattern: "claims/pay/1"} outdated: true}`), "")
	r.wantStatus("claims/other", "blocked")
}

// outdatedBySecondWait has a done job that has posted one child before its second wait, and three descendants after it. The result
// of that wait has been replaced.
func outdatedBySecondWait(t *testing.T, link string) *queueRig {
	r := withPayment(t, link)
	r.finishItem("claims/pay/1")
	r.must("claim claims/p")
	r.wantWait(`items: "claims/pay/*"`, "pay/1:done7")
	r.postChild("claims/do/early", "")
	r.finishItem("claims/do/early")
	r.must(`op wait_for {%s name: "second" items: "claims/do/early"}`, r.leaseOfParent())
	r.postChild("claims/do/done", "")
	r.postChild("claims/do/queued", "")
	r.postsChildren("claims/do/done", "claims/grandchild")
	r.must("complete claims/do/done gen=1 result=7")
	r.finishItem("claims/grandchild")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside(sendBack, "claims/do/early")
	r.finishItem("claims/do/early")
	r.settle()
	return r
}

func TestAForkOfThePastOutdatesOnlyTheChildrenAfterTheWaitThatWasOutdated(t *testing.T) {
	for _, link := range []string{"", `needs: "claims/source"`} {
		accept, afresh := fmt.Sprintf(acceptItem, "claims/p"), fmt.Sprintf(sendBack, "claims/p")
		for _, since := range [][]string{{redoParent}, {accept}, {afresh}, {accept, afresh}} {
			r := outdatedBySecondWait(t, link)
			then := r.board()
			for _, command := range since {
				r.outside("%s", command)
			}
			r.must("board.fork default copy at=%d", then.Rev())
			r.settle()
			for _, want := range itemsOn(then, "claims/") {
				got := r.fsm.View().Board("copy").Lease(want.Key)
				if lineage.StandingOf(got) != lineage.StandingOf(want) || got.Status() != want.Status() {
					t.Errorf("with %q and after %s, the fork has %v instead of %v", link, since, got, want)
				}
			}
			everyBoardReplays(t, r.fsm.View())
		}
	}
}

func TestAChildThatIsForgottenAfterTheRevOfAForkKeepsItsInvalidations(t *testing.T) {
	for _, ref := range []string{"claims/grandchild@1", "claims/grandchild@2"} {
		r := outdatedBySecondWait(t, "")
		r.outside("invalidate %s", ref)
		rev := r.board().Rev()
		r.outside(redoParent)
		r.must("board.fork default copy at=%d", rev)
		r.settle()
		if l := r.fsm.View().Board("copy").Lease("claims/grandchild"); l.Lineage.Withdrawn == 0 {
			t.Errorf("after the invalidation of %s, an accept of the job would make this good: %v", ref, l.Lineage)
		}
	}
}

func TestAWithdrawalThroughARemovedItemReachesTheChildrenOfAJobThatHasAMark(t *testing.T) {
	for _, mark := range []string{fmt.Sprintf(sendBack, "claims/do/second"), "invalidate claims/p"} {
		r := pipelineAt(t, MaxLevel, 0, "")
		r.must("enqueue claims/part 1")
		r.must("enqueue claims/sum 1 needs=claims/part")
		r.must("enqueue claims/p 1")
		r.finishItem("claims/part")
		r.finishItem("claims/sum")
		r.must("claim claims/p")
		r.postChild("claims/do/first", "")
		r.finishItem("claims/do/first")
		r.wantWait(`items: "claims/sum"`, "sum:done7")
		r.postChild("claims/do/second", "")
		r.postChild("claims/do/queued", "")
		r.finishItem("claims/do/second")
		r.must(`op wait_for {%s name: "second" items: "claims/do/second"}`, r.leaseOfParent())
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		r.outside("purge claims/sum done")
		r.outside("%s", mark)
		before := r.board().Rev()
		r.outside(sendBack, "claims/part")
		r.wantStatus("claims/do/queued", "blocked")
		r.wantStanding("claims/do/first", lineage.Good)

		for i, rev := range []uint64{before, r.board().Rev()} {
			r.must("board.fork default copy%d at=%d", i, rev)
			r.settle()
			if l := r.fsm.View().Board(fmt.Sprint("copy", i)).Lease("claims/do/queued"); (l.Lineage.GetHeldUpBy() != "") != (rev > before) {
				t.Errorf("after %s, the fork of rev %d has %v", mark, rev, l)
			}
		}
		r.outside(acceptItem, "claims/do/queued")
		r.wantStatus("claims/do/queued", "ready")
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestAForkDoesNotBringBackWhatAChildOfAnOutdatedJobHasForgotten(t *testing.T) {
	r := outdatedBySecondWait(t, "")
	r.outside(sendBack, "claims/do/done")
	r.wantStanding("claims/grandchild", lineage.Moot)
	r.must("board.fork default copy")
	r.settle()
	if l := r.fsm.View().Board("copy").Lease("claims/grandchild"); lineage.StandingOf(l) != lineage.Moot {
		t.Error(l)
	}
}

func TestAForkKeepsAWaitOutdatedWhoseWithdrawnItemIsGone(t *testing.T) {
	r := outdatedBySecondWait(t, "")
	r.outside("invalidate claims/pay/1")
	r.outside("purge claims/pay/1 done")
	r.must("board.fork default copy")
	r.settle()
	if l := r.fsm.View().Board("copy").Lease("claims/do/early"); lineage.StandingOf(l) != lineage.Outdated {
		t.Error(l)
	}
}

func TestAChildThatSendsItsOutdatedParentBackLeavesASoundBoard(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/review", "")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.must("claim claims/review")
	r.outside("invalidate claims/c1")
	r.must(sendBack, "claims/p")
	r.settle()
	if l := r.board().Lease("claims/review"); l.Lineage.GetOutdatedJob() != "" || l.Rev > r.board().Rev() {
		t.Errorf("at rev %d, the board has %v", r.board().Rev(), l)
	}
}

func TestAWithdrawalThroughARemovedInputOutdatesAllChildrenAlthoughItsKeyIsInUseAgain(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/part 1")
	r.must("enqueue claims/sum 1 needs=claims/part")
	r.must("enqueue claims/other 1")
	r.must(`op enqueue {items {key: "claims/p" value: "1" after: "claims/sum"}}`)
	for _, key := range []string{"claims/part", "claims/sum", "claims/other"} {
		r.finishItem(key)
	}
	r.must("claim claims/p")
	r.postChild("claims/c1", "")
	r.wantWait(`items: "claims/other"`, "other:done7")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside("purge claims/sum done")
	r.outside("purge claims/other done")
	r.must("enqueue claims/sum 1")
	r.outside(sendBack, "claims/part")
	r.wantStatus("claims/c1", "blocked")
}

func TestAWithdrawalReachesAnInvalidatedJobThroughAnUnlistedItemThatIsGone(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.finishAll(r.postMany(1100, &boardpb.Item{Key: "claims/in/%d"}))
	r.must("enqueue claims/part 1")
	r.must("enqueue claims/in/sum 1 needs=claims/part")
	r.finishItem("claims/part")
	r.finishItem("claims/in/sum")
	r.must("enqueue claims/p 1")
	for over := false; !over; r.settle() {
		if r.board().Lease("claims/p").Status() != boardpb.ItemStatus_ITEM_STATUS_HELD {
			r.must("claim claims/p")
		}
		over = r.must(`op wait_for {%s name: "w" items: "claims/in/*"}`, r.leaseOfParent()).Field == leaseinfo.FieldOver
	}
	r.postChild("claims/c1", "")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.outside("purge claims/in/sum done")
	r.outside("invalidate claims/p")
	r.outside(sendBack, "claims/part")
	r.wantStatus("claims/c1", "blocked")
}
