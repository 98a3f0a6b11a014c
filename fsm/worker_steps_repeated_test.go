package fsm

import (
	"fmt"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

const repeatAsk = `op store_steps {key: "claims/0" generation: 1 repeated: "ask"}`

func TestAResultIsMarkedOnlyIfWorkAfterARepeatedStepCanReachIt(t *testing.T) {
	const (
		store       = `op store_steps {key: "claims/0" generation: 1 steps {name: "sum" value: "1"}}`
		forgetOther = `op store_steps {key: "claims/0" generation: 1 steps {name: "other"}}`
		fail        = `fail claims/0 gen=1`
		complete    = `complete claims/0 gen=1`
		claim       = `claim claims/0`
	)
	review := func(generation int, step string) string {
		return fmt.Sprintf(`op review {key: "claims/0" generation: %d step: REVIEW_STEP_%s}`, generation, step)
	}
	for _, c := range []struct {
		name, want string
		commands   []string
	}{
		{"the same attempt", "ask", nil},
		{"a second name", "ask", []string{strings.Replace(repeatAsk, "ask", "other", 1)}},
		{"the holder claims again", "ask", []string{claim}},
		{"a clean attempt", "", []string{fail, claim}},
		{"a clean attempt after a forgotten step", "", []string{forgetOther, fail, claim}},
		{"an attempt that resumes from a later step", "ask", []string{store, fail, claim}},
		{"a retry without the steps", "", []string{store, fail, `op retry_items {items {keys: "claims/0"} forget_steps: true}`, claim}},
		{"an edited input", "", []string{store, fail, `op edit_items {items {keys: "claims/0"} value: "77"}`, claim}},
		{"a retry of the done item", "", []string{store, complete, `reopen claims/0`, claim}},
		{"a new item", "", []string{store, fail, `op delete {key: "claims/0" if_version: 1}`, `set claims/0 1`, claim}},
		{"an attempt that lands the offered result", "ask", []string{review(1, "BEGIN"), complete, fail, claim, review(2, "RESUME"), review(2, "END")}},
		{"an attempt that drops the offered result", "", []string{review(1, "BEGIN"), complete, fail, claim, review(2, "BEGIN"), review(2, "END")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := queueOfItems(t, 1)
			r.storeSteps(r.must(claim), 1)
			r.must(repeatAsk)
			for _, command := range c.commands {
				r.must("%s", command)
			}
			r.must("complete claims/0 gen=%d result=1", r.board().Lease("claims/0").Generation)
			r.finishJob(forkAs("fork", 0))
			for _, name := range []string{"default", "fork"} {
				if got := r.restored().View().Board(name).Lease("claims/0").RepeatedStep; got != c.want {
					t.Errorf("on the board %s, the result is marked with %q", name, got)
				}
			}
		})
	}
}

func TestAFullBoardTakesAndCountsTheMarkOfARepeatedStep(t *testing.T) {
	t.Parallel()
	name := strings.Repeat("n", boardpb.MaxStepNameBytes)
	for _, atBudget := range []bool{true, false} {
		r, send := holderOnFullBoard(t, MaxLevel, atBudget)
		before := r.fsm.View().MemoryUsed()
		if got := send(fmt.Sprintf(`LOOP store_steps {LEASE repeated: %q}`, name)); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
		if after := r.fsm.View().MemoryUsed(); after < before+boardpb.MaxStepNameBytes {
			t.Errorf("the budget counted %d bytes, and now counts %d", before, after)
		}
		r.wantSameAfterRestart()
	}
}

func TestARestoreRefusesAnOverlongRepeatedStep(t *testing.T) {
	r := queueOfItems(t, 1)
	got := forge(t, r.rig, func(record *boardpb.SnapshotRecord) {
		if l := record.GetLease(); l != nil {
			l.RepeatedStep = strings.Repeat("n", boardpb.MaxStepNameBytes+1)
		}
	})
	if !strings.Contains(got.Message, "the repeated step") {
		t.Error(got)
	}
}
