package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func pipelineAt(t testing.TB, level uint32, keepDone int, settings string) *queueRig {
	r := newRoomyQueueAt(t, level)
	r.now += 60_000 // past the grace of the election
	r.must(`op board_set {name: "default" settings {%s namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: %d}
		namespaces {pattern: "facts/*" mode: MODE_APPEND} namespaces {pattern: "results/*/**" mode: MODE_OWNED}}}`, settings, keepDone)
	return r
}

func gradedPipeline(t testing.TB) *queueRig {
	r := pipelineAt(t, MaxLevel, 0, "max_board_bytes: 4000000000")
	r.must(`op trigger_add {name: "grade" on: "claims/ask/*" post: "claims/grade/" event: TRIGGER_EVENT_DONE}`)
	return r
}

func (r *queueRig) postStep(key, after string) {
	r.t.Helper()
	r.must(`op enqueue {items {key: %q value: "1" after: %q}}`, key, after)
	r.settle()
}

// acceptGaps lets a step run that the board has parked for an input that is gone.
func (r *queueRig) acceptGaps(key string) {
	r.t.Helper()
	r.wantStatus(key, "parked")
	r.must(`op edit_items {items {pattern: %q} accept: true}`, key)
	r.settle()
}

// finishWithFiles posts and completes n items, each with a file of its own.
func (r *queueRig) finishWithFiles(n int, format string) {
	r.t.Helper()
	for _, key := range r.postMany(n, &boardpb.Item{Key: format}) {
		c := r.command("complete %s gen=%d", key, r.must("claim %s", key).Generation)
		r.sweep()
		c.GetComplete().Attachments = []*boardpb.Attachment{r.storeFile(int(r.index))}
		if got := r.apply(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatal(got)
		}
	}
}

// runStep claims and completes a step, which must find so many inputs and be told of so many that are gone.
func (r *queueRig) runStep(key string, inputs, gone uint64) {
	r.t.Helper()
	got := r.must("claim %s", key)
	gaps, found := got.InputNotes.GetGaps(), board.CountsOf(r.board(), r.board().Lease(key).After[0]).Done
	if found != inputs || gaps.GetGone() != gone || gaps.GetPerhapsGone() > 0 {
		r.t.Fatalf("%s has %d inputs and the gaps %v, want %d inputs and %d gone", key, found, gaps, inputs, gone)
	}
	r.must("complete %s gen=%d result=1", key, got.Generation)
}

func (r *queueRig) wantStatus(key, want string) {
	r.t.Helper()
	if r.settle(); r.board().Lease(key).Status().Word() != want {
		r.t.Fatalf("%s is not %s: %v", key, want, r.board().Lease(key))
	}
}

func TestEachNightsStepGetsItsOwnFilesOrTheirExactCount(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 3, "")
	for night := range 20 { // more than a pattern remembers
		step := fmt.Sprint("claims/report/", night)
		if night%2 == 0 {
			r.postStep(step, "claims/make/*")
			r.finishWithFiles(10, fmt.Sprint("claims/make/", night, "-%d"))
			r.must("purge claims/make/%d-0 done", night)
			r.acceptGaps(step)
			r.runStep(step, 9, 1)
		} else {
			r.finishWithFiles(10, fmt.Sprint("claims/make/", night, "-%d"))
			r.postStep(step, "claims/make/*")
			r.runStep(step, 3, 7)
		}
	}
	r.postStep("claims/report/second", "claims/make/*")
	r.runStep("claims/report/second", 2, 8) // no new item has come, so it belongs to the last night
}

func TestSparedFilesGoBeforeAnyLimitWarns(t *testing.T) {
	for name, c := range map[string]struct {
		settings string
		ratio    func(*queueRig) float64
	}{
		"board":  {"max_board_bytes: 200000", func(r *queueRig) float64 { return float64(r.board().Head().LiveBytes) / 200_000 }},
		"files":  {"max_board_attachment_bytes: 1000", func(r *queueRig) float64 { return float64(r.board().StoredBytes()) / 1000 }},
		"disk":   {"", func(r *queueRig) float64 { return float64(r.fsm.View().DiskUsed()) / (1 << 20) }},
		"memory": {"max_changes: 1000", func(r *queueRig) float64 { return float64(r.fsm.View().MemoryUsed()) / (1 << 20) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := pipelineAt(t, MaxLevel, 3, c.settings)
			if name == "memory" {
				r.must("op cluster_set {memory_budget_bytes: %d}", 1<<20)
			}
			if name == "disk" {
				node := &boardpb.Node{Id: "n1", Name: "n1", VolumeBytes: 1}
				r.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_NodePut{NodePut: &boardpb.NodePut{Node: node}}})
				r.must("op cluster_set {disk_budget_bytes: %d}", 1<<20)
				for range 10 {
					r.must("append facts/a text(60000)")
				}
			}
			r.postStep("claims/report", "claims/make/*")
			for i := range 250 {
				if r.finishWithFiles(1, fmt.Sprint("claims/make/", i, "-%d")); c.ratio(r) >= 0.8 {
					t.Fatalf("%d items use %.2f of the limit", i, c.ratio(r))
				}
			}
			left := board.CountsOf(r.board(), "claims/make/*").Done
			if left < 50 || left == 250 {
				t.Fatalf("%d of 250 items are left", left)
			}
			r.acceptGaps("claims/report")
			r.must("claim claims/report")
			r.must("append facts/a %s", jsonOf("", 5000)) // what a running step writes pushes out no more
			r.runStep("claims/report", left, 250-left)
		})
	}
}

func TestAParkedStepKeepsItsFilesUntilItIsCancelled(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 1, "")
	r.postStep("claims/report", "claims/make/*")
	r.finishWithFiles(3, "claims/make/%d")
	r.must("fail claims/report gen=%d park", r.must("claim claims/report").Generation)
	r.twin = r.restored()
	r.finishWithFiles(1, "claims/other/%d")
	r.settle()
	whileParked := board.CountsOf(r.board(), "claims/make/*").Done
	r.must(`op cancel_items {items {pattern: "claims/report"}}`)
	if r.settle(); whileParked != 3 || board.CountsOf(r.board(), "claims/make/*").Done != 0 {
		t.Errorf("the parked step had %d inputs, and the cancelled one has %v", whileParked, board.CountsOf(r.board(), "claims/make/*"))
	}
}

func TestAMarkPassesThroughADependentThatWasPurged(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/fetch 1")
	r.must("enqueue claims/ask/0 1 needs=claims/fetch")
	r.must("enqueue claims/sum 1 needs=claims/ask/0")
	r.must("enqueue claims/mail 1 needs=claims/sum")
	r.finishAll([]string{"claims/fetch"})
	r.finishNext("claims/ask/0")
	r.finishNext("claims/sum")
	r.must("purge claims/ask/0 done")
	r.must("reopen claims/fetch")
	r.wantStatus("claims/mail", "blocked")
	if c := board.CountsOf(r.board(), "claims/grade/*"); c.Blocked != 1 {
		t.Errorf("the grade of the purged item is not held up: %v", c)
	}
}

func TestAStepFromLevel4IsToldAfterTheRise(t *testing.T) {
	r := pipelineAt(t, state.Level4, 3, "")
	r.postStep("claims/report", "claims/make/*")
	r.finishWithFiles(5, "claims/make/a%d")
	r.do(levelOf(MaxLevel))
	r.finishWithFiles(5, "claims/make/b%d")
	r.runStep("claims/report", 8, 2)
}

func TestAResultThatIsDeletedCountsAsGoneOnce(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.postStep("claims/report", "claims/make/*")
	for range r.postMany(3, &boardpb.Item{Key: "claims/make/%d"}) {
		r.finishNext("claims/make/*")
	}
	r.must("delete results/w1/claims/make/0")
	r.must("purge results/w1/claims/make/1 done")
	r.must("purge claims/make/0 done")
	r.acceptGaps("claims/report")
	got := r.must("claim claims/report")
	r.must("purge claims/make/2 done")
	r.must(`op complete {key: "claims/report" generation: %d result: "1" cites: "claims/make/2@1"}`, got.Generation)
	if gaps := r.board().Lease("claims/report").Lineage.GetGaps(); !proto.Equal(gaps, &boardpb.InputGaps{Gone: 2, PerhapsGone: 1}) {
		t.Errorf("the report has the gaps %v", gaps)
	}
}

func TestNoStepWaitsForItself(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/ask/first 1")
	r.must("enqueue claims/ask/a 1")
	r.must("enqueue claims/ask/b 1")
	r.postStep("claims/ask/sum", "claims/grade/*") // it is a feeder itself
	r.postStep("claims/other", "claims/grade/*")
	r.must(`op edit_items {items {pattern: "claims/ask/a"} needs {keys: "claims/ask/sum"}}`)
	r.must(`op edit_items {items {pattern: "claims/ask/b"} after {keys: "claims/oth*"}}`)
	for r.settle(); r.board().Counts()[0].Ready > 0; r.settle() {
		r.finishNext("claims/**")
	}
	if c := r.board().Counts()[0]; c.Done != 9 {
		t.Errorf("the run ended with %v", c)
	}
}

func TestAStepIsToldOfTheFeedersThatItDidNotWaitFor(t *testing.T) {
	r := gradedPipeline(t)
	r.postMany(3, &boardpb.Item{Key: "claims/ask/%d"})
	r.must("enqueue claims/ask/stuck 1 needs=claims/ask/2")
	r.postStep("claims/report", "claims/grade/*")
	if progress, _ := board.ProgressOf(r.board(), "claims/report"); progress.Stuck > 0 {
		t.Error("a step whose feeders can run counts as stuck")
	}
	r.must("enqueue claims/ask/later 1")
	r.finishNext("claims/ask/0")
	r.finishNext("claims/grade/*")
	r.must("fail claims/ask/2 gen=%d park", r.must("claim claims/ask/2").Generation)
	r.wantStatus("claims/report", "blocked")
	r.must(`op queue_set {pattern: "claims/ask/1" paused: true}`)
	grades, _ := state.ParsePattern("claims/grade/*")
	n := board.CountFeeders(r.board(), r.board().Lease("claims/report").PostedPos, "claims/report", grades)
	if got := r.must("claim claims/report"); !got.NeedsMarks || got.InputNotes.GetGaps().GetFeeders() != 4 || n != (lineage.FeederCounts{Later: 1, Paused: 1, Parked: 1, Stuck: 1}) {
		t.Errorf("the feeders are %+v, and the grant is %v", n, got)
	}
}

func TestAStepWaitsForAnotherOnlyWhileThatCanGetAFirstMatch(t *testing.T) {
	for _, report := range []string{"claims/a-report", "claims/z-report"} { // steps look for feeders in the order of their keys
		r := gradedPipeline(t)
		r.must(`op trigger_add {name: "convert" on: "claims/fetch/*" post: "claims/convert/" event: TRIGGER_EVENT_DONE}`)
		r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/grade/%d"}))
		r.must("enqueue claims/fetch/0 1")
		r.postStep("claims/ask/sum", "claims/convert/*")
		r.postStep(report, "claims/grade/*")
		r.wantStatus(report, "blocked")
		r.must("fail claims/fetch/0 gen=%d park", r.must("claim claims/fetch/0").Generation)
		r.wantStatus(report, "ready")
		r.must("unpark claims/fetch/0")
		r.wantStatus(report, "blocked")
	}
}

func TestARetryWithdrawsAnItemWhoseCauseWasPurged(t *testing.T) {
	r := gradedPipeline(t)
	r.must(`op trigger_add {name: "publish" on: "claims/grade/*" post: "claims/publish/" event: TRIGGER_EVENT_DONE}`)
	r.must("enqueue claims/ask/0 1")
	r.finishNext("claims/ask/*")
	r.must("purge %s done", r.finishNext("claims/grade/*"))
	r.must(`op retry_items {items {pattern: "claims/ask/0" statuses: ITEM_STATUS_DONE} dependents: true}`)
	if c := board.CountsOf(r.board(), "claims/publish/*"); c.Cancelled != 1 {
		t.Errorf("the items to publish are %v", c)
	}
}

func TestAStepFollowsTriggersThatAreAddedAndRemoved(t *testing.T) {
	r := gradedPipeline(t)
	r.postMany(2, &boardpb.Item{Key: "claims/ask/%d"})
	r.finishNext("claims/ask/*")
	r.finishNext("claims/grade/*")
	r.postStep("claims/report", "claims/grade/*")
	r.wantStatus("claims/report", "blocked")
	r.must(`op trigger_remove {name: "grade"}`)
	r.wantStatus("claims/report", "ready")
	r.must(`op trigger_add {name: "again" on: "claims/ask/*" post: "claims/grade/" event: TRIGGER_EVENT_DONE}`)
	r.wantStatus("claims/report", "blocked")
}

func TestATriggerCoversADoneItemThatWasEditedAndCompacted(t *testing.T) {
	const add = `op trigger_add {name: "grade" on: "claims/ask/*" post: "claims/grade/" event: TRIGGER_EVENT_DONE existing: %t}`
	for level, want := range map[uint32]uint64{state.Level4: 1, MaxLevel: 2} {
		r := pipelineAt(t, level, 0, "")
		r.postMany(2, &boardpb.Item{Key: "claims/ask/%d"})
		r.finishNext("claims/ask/*")
		r.must(add, false)
		r.finishNext("claims/ask/*")
		r.must(`op edit_items {items {pattern: "claims/ask/*" statuses: ITEM_STATUS_DONE} priority: 1}`)
		r.must(`op board_compact {name: "default" before_rev: %d}`, r.board().Rev())
		r.must(add, true)
		if r.settle(); board.CountsOf(r.board(), "claims/grade/*").Ready != want {
			t.Errorf("level %d has posted %v, want %d", level, board.CountsOf(r.board(), "claims/grade/*"), want)
		}
	}
}

func TestARetryFromOutsideAddsNoDepth(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/ask/0 1")
	var depths []uint32
	for _, byReviewer := range []bool{false, true, true, false, false} {
		r.finishNext("claims/ask/*")
		got := r.must("claim_next claims/grade/*")
		c := r.command("reopen claims/ask/0")
		if !byReviewer {
			c.Loop = ""
		}
		r.apply(c)
		r.must("complete %s gen=%d", got.Key, got.Generation)
		depths = append(depths, got.Depth)
	}
	if !slices.Equal(depths, []uint32{1, 1, 2, 3, 1}) {
		t.Errorf("the reviews have the depths %v", depths)
	}
}

func TestAChainOfDroppedVersionsKeepsItsFlagInOneRecord(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "history_versions: 2")
	r.must("append facts/a 1")
	r.must(`op set {key: "results/w1/plan" value: "1" cites: "facts/a"}`)
	for range 200 {
		r.must(`op set {key: "results/w1/plan" value: "1" overwrite: true cites: "results/w1/plan"}`)
	}
	r.must("invalidate facts/a@1")
	records := 0
	err := r.board().Export(func(r *boardpb.SnapshotRecord) error { records += min(1, len(r.GetAncestry().GetRef())); return nil })
	if m := r.board().Mark(r.board().Key("results/w1/plan").Newest()); err != nil || records != 1 || len(m.GetRestsOn()) != 1 || m.More {
		t.Errorf("%d records give the mark %v: %v", records, m, err)
	}
}

func TestAStepAfterManyItemsRestsOnEachOfThem(t *testing.T) {
	t.Parallel()
	r := pipelineAt(t, MaxLevel, 0, "")
	for range r.postMany(1100, &boardpb.Item{Key: "claims/make/%d"}) {
		r.finishNext("claims/make/*")
	}
	r.postStep("claims/report", "claims/make/*")
	r.runStep("claims/report", 1100, 0)
	r.must("invalidate results/w1/claims/make/999")
	if m := r.board().Mark(r.board().Key("claims/report").Newest()); len(m.GetRestsOn()) != 1 || m.More {
		t.Errorf("the report has the mark %v", m)
	}
	r.must("purge claims/make/999 done")
	if m := r.board().Mark(r.board().Key("claims/report").Newest()); len(m.GetRestsOn()) != 1 {
		t.Errorf("once that input is purged, the report has the mark %v", m)
	}
}

func TestAForkOfAnEarlierRevIsNotOutdated(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/ask/0 1")
	r.finishNext("claims/ask/*")
	grade, rev := r.finishNext("claims/grade/*"), r.board().Rev()
	r.must("reopen claims/ask/0")
	r.must(`op board_fork {from: "default" name: "then" at_rev: %d}`, rev)
	if now, then := r.board().Lease(grade).Lineage.Gaps, r.fsm.View().Board("then").Lease(grade).Lineage.Gaps; now.GetOutdatedBy() != "claims/ask/0" || then != nil {
		t.Errorf("the grade has the gaps %v, and in the fork %v", now, then)
	}
}

func TestAResultRestsOnItsInvalidatedInput(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	keys := r.postMany(3, &boardpb.Item{Key: "claims/%d"})
	r.must("invalidate claims/0@1")
	r.acceptGaps("claims/0")
	r.finishAll(keys)
	r.must("invalidate claims/1@1")
	for i, key := range keys {
		if m := r.board().Mark(r.board().Key(key).Newest()); (m != nil) != (i < 2) {
			t.Errorf("the result of %s has the mark %v", key, m)
		}
	}
}
