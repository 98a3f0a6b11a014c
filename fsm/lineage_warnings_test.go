package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

// reportWithoutItsPart completes claims/report although the item that it comes after is parked.
func reportWithoutItsPart(r *queueRig) {
	r.must("enqueue claims/part/1 1")
	r.postStep("claims/report", "claims/part/*")
	r.must("fail claims/part/1 gen=%d park", r.must("claim claims/part/1").Generation)
	r.finishNext("claims/report")
}

// finishWarnedOf completes an item, and checks which source its grant and its result name as doubtful.
func (r *queueRig) finishWarnedOf(key, want string) {
	r.t.Helper()
	grant := r.must("claim %s", key)
	r.must("complete %s gen=%d result=7", key, grant.Generation)
	stored := r.restored().View().Board(r.board().Name()).Lease(key).Lineage.GetGaps()
	if told := grant.InputNotes.GetGaps(); told.GetDoubtfulSource() != want || stored.GetDoubtfulSource() != want {
		r.t.Errorf("%s was told {%v} and has stored {%v}, want the doubtful source %q", key, told, stored, want)
	}
}

func TestTheWarningOfAResultPassesDownAChainUntilThatIsRedone(t *testing.T) {
	for name, finishReport := range map[string]func(*queueRig){
		"a missing input": reportWithoutItsPart,
		"a repeated step": func(r *queueRig) {
			r.must("enqueue claims/report 1")
			r.must("claim claims/report")
			r.must(`op store_steps {key: "claims/report" generation: 1 repeated: "s"}`)
			r.must("complete claims/report gen=1 result=7")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := pipelineAt(t, MaxLevel, 0, "")
			finishReport(r)
			r.must("enqueue claims/publish/1 1 needs=claims/report")
			r.postStep("claims/mail", "claims/publish/*")
			r.postStep("claims/archive", "claims/mail")
			r.finishWarnedOf("claims/publish/1", "claims/report")
			r.finishWarnedOf("claims/mail", "claims/publish/*")
			r.finishWarnedOf("claims/archive", "claims/mail")

			if r.board().Lease("claims/part/1") != nil {
				r.must(`op retry_items {items {pattern: "claims/part/1"}}`)
				r.finishNext("claims/part/1")
			}
			for _, key := range []string{"claims/report", "claims/publish/1", "claims/mail", "claims/archive"} {
				r.must(`op retry_items {items {pattern: %q statuses: ITEM_STATUS_DONE}}`, key)
				r.settle()
				r.finishWarnedOf(key, "")
			}
		})
	}
}

func TestTheWarningOfAResultPassesOnFromLevel6(t *testing.T) {
	r := pipelineAt(t, state.Level5, 0, "")
	reportWithoutItsPart(r)
	r.must("enqueue claims/before 1 needs=claims/report")
	r.must("enqueue claims/since 1 needs=claims/report")
	r.postStep("claims/last", "claims/rep*")
	r.finishWarnedOf("claims/before", "")
	r.do(levelOf(state.Level6))
	r.finishWarnedOf("claims/since", "claims/report")
	r.finishWarnedOf("claims/last", "claims/rep*")
}

func TestAJobThatWaitsForAResultWithAMissingInputIsWarned(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	reportWithoutItsPart(r)
	r.must("enqueue claims/top 1")
	r.must("claim claims/top")
	r.must(`op wait_for {key: "claims/top" generation: 1 name: "below" items: "claims/report"}`)
	r.must("complete claims/top gen=1 result=7")
	if wait := r.board().Lease("claims/top").DoubtfulWait; wait != "below" {
		t.Errorf("the result is marked with %q", wait)
	}
}

func TestTheWarningOfAResultPassesThroughTriggersFromLevel6(t *testing.T) {
	const addTrigger = `op trigger_add {name: "review" on: "claims/report" post: "claims/review/" event: TRIGGER_EVENT_DONE existing: true}`
	for name, c := range map[string]struct {
		level       uint32
		triggerLate bool
		want        string
	}{
		"a trigger that fires":     {level: state.Level6, want: "claims/report"},
		"a trigger added later":    {level: state.Level6, triggerLate: true, want: "claims/report"},
		"a trigger before level 6": {level: state.Level5},
	} {
		t.Run(name, func(t *testing.T) {
			r := pipelineAt(t, c.level, 0, "")
			if !c.triggerLate {
				r.must(addTrigger)
			}
			reportWithoutItsPart(r)
			if c.triggerLate {
				r.must(addTrigger)
			}
			r.settle()
			grant := r.must("claim_next claims/review/*")
			if told := grant.InputNotes.GetGaps().GetDoubtfulSource(); told != c.want {
				t.Errorf("the first attempt was told of %q, want %q", told, c.want)
			}
			// The item's input is a copy of the result, so the warning must outlast the item that made it.
			r.must("release %s gen=%d", grant.Key, grant.Generation)
			r.must("purge claims/report done")
			r.finishWarnedOf(grant.Key, c.want)
			if c.want != "" {
				r.postStep("claims/mail", "claims/review/*")
				r.finishWarnedOf("claims/mail", "claims/review/*")
			}
			everyBoardReplays(t, r.fsm.View())
		})
	}
}

func TestATriggeredItemKeepsItsWarningWhenTheMiddleOfItsChainIsRemoved(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must(`op trigger_add {name: "review" on: "claims/report" post: "claims/review/" event: TRIGGER_EVENT_DONE}`)
	r.must(`op trigger_add {name: "mail" on: "claims/review/*" post: "claims/mail/" event: TRIGGER_EVENT_DONE}`)
	reportWithoutItsPart(r)
	review := r.finishNext("claims/review/*")
	r.must("purge claims/review/* done")

	grant := r.must("claim_next claims/mail/*")
	if cause := r.board().Lease(grant.Key).Lineage.CauseItem; cause != "claims/report" {
		t.Fatalf("the cause is %q, so the removal did not change it", cause)
	}
	if told := grant.InputNotes.GetGaps().GetDoubtfulSource(); told != review {
		t.Errorf("the attempt was told of %q, want %q", told, review)
	}
}

func TestATriggeredItemLosesTheWarningOfANeedThatIsEditedAway(t *testing.T) {
	r := gradedPipeline(t)
	reportWithoutItsPart(r)
	r.must("enqueue claims/ask/1 1")
	r.finishNext("claims/ask/*")
	r.must(`op edit_items {items {pattern: "claims/grade/*"} needs {keys: "claims/report"}}`)
	grant := r.must("claim_next claims/grade/*")
	if told := grant.InputNotes.GetGaps().GetDoubtfulSource(); told != "claims/report" {
		t.Fatalf("the first attempt was told of %q", told)
	}
	r.must("release %s gen=%d", grant.Key, grant.Generation)

	r.must(`op edit_items {items {pattern: "claims/grade/*"} needs {}}`)
	r.finishWarnedOf(grant.Key, "")
}
