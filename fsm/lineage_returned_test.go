package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (r *queueRig) wantOutdated(key string, want bool) {
	r.t.Helper()
	if r.settle(); lineage.IsOutdated(r.board().Lease(key)) != want {
		r.t.Fatalf("%s is outdated: want %t, and got %v", key, want, r.board().Lease(key))
	}
}

func TestAReportIsOutdatedWhenACancelledInputComesBack(t *testing.T) {
	for level, want := range map[uint32]bool{state.Level6: false, MaxLevel: true} {
		r := pipelineAt(t, level, 0, "")
		r.must("enqueue claims/page/1 1")
		r.finishNext("claims/page/*")
		r.postStep("claims/earlier", "claims/page/*")
		r.finishNext("claims/earlier")
		r.now += 1000
		r.must("enqueue claims/page/2 1")
		r.must(`op cancel_items {items {pattern: "claims/page/2"}}`)
		r.now += 1000
		r.postStep("claims/by-pattern", "claims/page/*")
		r.postStep("claims/by-key", "claims/page/2")
		r.finishNext("claims/by-*")
		r.must("claim_next claims/by-*")
		r.wantOutdated("claims/by-pattern", false)
		r.must(`op retry_items {items {pattern: "claims/page/2" statuses: ITEM_STATUS_CANCELLED}}`)
		r.settle()
		r.must("complete claims/by-key gen=1 result=1")
		r.wantOutdated("claims/by-pattern", want)
		r.wantOutdated("claims/by-key", want)
		r.wantOutdated("claims/earlier", false)
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestAWithdrawalReachesAReportThroughAnyNumberOfPurgedInputs(t *testing.T) {
	t.Parallel()
	const parts = 2100
	r := pipelineAt(t, MaxLevel, 0, "max_board_bytes: 4000000000")
	r.must("enqueue claims/setup 1")
	r.finishNext("claims/setup")
	for i := range parts {
		needs := ""
		if i == parts-2 {
			needs = "needs=claims/setup"
		}
		r.must("enqueue claims/make/%04[1]d 1 %[2]s ; claims/review/%04[1]d 1 needs=claims/make/%04[1]d", i, needs)
		r.finishNext("claims/make/*")
		r.finishNext("claims/review/*")
	}
	r.postStep("claims/report", "claims/review/*")
	r.runStep("claims/report", parts, 0)
	for after := r.must("purge claims/review/* done").Key; after != ""; {
		after = r.must("purge claims/review/* done after=%s", after).Key
	}
	r.must("purge claims/make/%04d done", parts-2)
	purged := r.fsm
	for key, want := range map[string]bool{"claims/make/0000": true, fmt.Sprint("claims/make/", parts-1): true, "claims/setup": true, "claims/make/later": false} {
		t.Log("sending back", key)
		r.fsm = purged
		r.fsm = r.restored()
		if !want {
			r.must("enqueue %s 1", key)
			r.finishNext(key)
		}
		r.wantOutdated("claims/report", false)
		r.must(`op retry_items {items {pattern: %q statuses: %s}}`, key, boardpb.ItemStatus_ITEM_STATUS_DONE)
		r.wantOutdated("claims/report", want)
	}
}
