package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attempts"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// reviewed claims an item, and begins a review whose note is the generation.
func (r *queueRig) reviewed(key string) *boardpb.Result {
	r.t.Helper()
	grant := r.must("claim %s", key)
	r.must(`op review {key: %q generation: %d step: REVIEW_STEP_BEGIN note: "%[2]d"}`, key, grant.Generation)
	return grant
}

func reviewText(v *boardpb.ItemReview) string {
	text := "offer " + string(v.GetOffer().GetResult()) + ", notes"
	for _, n := range v.GetNotes() {
		text += " " + string(n.Note)
	}
	return text
}

func TestAReviewFollowsItsItemThroughAnyHistory(t *testing.T) {
	t.Parallel()
	const key = "claims/0"
	usual := []string{`claim {KEY}`, `claim {KEY}`, `complete {LEASE result: "N" results_key: "results/w1/a"}`, `review {LEASE step: REVIEW_STEP_BEGIN note: "N"}`, `review {LEASE step: REVIEW_STEP_RESUME}`,
		`review {LEASE note: "N"}`, `complete {LEASE result: "N"}`, `fail {LEASE}`, `release {LEASE retry_after_ms: 1}`, `retry_items {items {pattern: "claims/0"}}`,
		`reopen {KEY}`, `enqueue {items {KEY value: "1"}}`}
	rare := []string{`review {LEASE step: REVIEW_STEP_END}`, `force_release {KEY}`, `cancel_items {items {pattern: "claims/0"}}`, `delete {KEY}`, `delete {LEASE}`,
		`set {LEASE value: "1" overwrite: true}`, `purge {pattern: "claims/*" state: LEASE_STATE_DONE}`}
	r, dice := queueOfItems(t, 1), rand.New(rand.NewPCG(1, 2))
	var underReview uint64
	offer, notes, offers, mostNotes := "", map[uint64]string{}, 0, 0
	for i := range 2000 {
		before, ops, n := r.board().Lease(key), usual, fmt.Sprint(i)
		if r.now += 10; dice.IntN(12) == 0 {
			ops = rare
		}
		gen := before.GetGeneration()
		words := strings.NewReplacer("LEASE_", "LEASE_", "KEY", `key: "claims/0"`, "LEASE", fmt.Sprintf("key: %q generation: %d", key, gen), `"N"`, `"`+n+`"`)
		c := r.command("op %s", words.Replace(ops[dice.IntN(len(ops))]))
		got := r.apply(c)
		switch step := c.GetReview().GetStep(); {
		case got.Outcome != boardpb.Outcome_OUTCOME_OK:
		case step == boardpb.ReviewStep_REVIEW_STEP_BEGIN:
			underReview, offer, notes[gen] = gen, "", n
		case step == boardpb.ReviewStep_REVIEW_STEP_RESUME:
			underReview = gen
		case c.GetComplete() != nil && underReview == gen:
			offer, offers = n, offers+1
		case c.GetComplete() != nil, step == boardpb.ReviewStep_REVIEW_STEP_END,
			c.GetCancelItems() != nil && got.Tally.GetChanged() > 0 && before.State != boardpb.LeaseState_LEASE_STATE_HELD:
			underReview, offer = 0, ""
		case c.GetReview() != nil:
			notes[gen] = n
		}
		after := r.board().Lease(key)
		if after == nil || after.Posted != before.GetPosted() && after.State != boardpb.LeaseState_LEASE_STATE_HELD {
			offer = ""
		}
		want := "offer " + offer + ", notes"
		for _, p := range attempts.Listed(after) {
			want = strings.TrimSpace(want + " " + notes[p.Generation])
		}
		v := r.board().ItemReview(key)
		if mostNotes = max(mostNotes, len(v.GetNotes())); reviewText(v) != want || (got.Field == boardpb.FieldOffered) != (offer == n) {
			t.Fatalf("%v was answered %v, and left %q; want %q", c, got, reviewText(v), want)
		}
		if i%100 == 99 {
			if counted := r.restored().View().MemoryUsed(); counted != r.fsm.View().MemoryUsed() {
				t.Fatalf("the state counts %d bytes, and its snapshot %d", r.fsm.View().MemoryUsed(), counted)
			}
			if got := r.finishJob(r.upload()); got.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Fatal(got)
			}
			r.loop = r.open("w1", n)
		}
	}
	if offers < 10 || mostNotes < 5 {
		t.Errorf("the history had only %d offers, and %d notes at once", offers, mostNotes)
	}
}

func TestAForkHasTheReviewsOfItsRevAndTheNewestPointers(t *testing.T) {
	r := queueOfItems(t, 1)
	posted := r.board().Rev()
	r.ends("fail", r.reviewed("claims/0"))
	running := r.reviewed("claims/0")
	r.must("complete claims/0 gen=2 result=7")
	r.ends("release", running)
	r.reviewed("claims/later")
	r.must(`op move_pointer {name: "tip" to: "1"}`)
	for rev, want := range map[uint64]string{posted: "offer , notes", running.Rev: "offer , notes 1", 0: "offer 7, notes 2 1"} {
		name := fmt.Sprint("at-", rev)
		r.finishJob(forkAs(name, rev))
		recovered := r.restored()
		recovered.Recover(Recovery{Index: r.index + 1, Term: 1, Self: &boardpb.Node{Id: "new"}})
		b := recovered.View().Board(name)
		if got := reviewText(b.ItemReview("claims/0")); got != want || b.Pointer("tip") == nil || (b.ItemReview("claims/later") == nil) != (rev > 0) {
			t.Errorf("at rev %d: %q, want %q; the pointer is %v, and the later item has %v", rev, got, want, b.Pointer("tip"), b.ItemReview("claims/later"))
		}
	}
}

func TestAnOfferFiresNoTriggerAndLeavesTheLogOpen(t *testing.T) {
	r := queueWithLogs(t, 1)
	r.must(`op trigger_add {name: "verify" on: "claims/0" post: "claims/verify-" event: TRIGGER_EVENT_DONE}`)
	grant := r.reviewed("claims/0")
	r.refuses(boardpb.Code_CODE_TOO_LARGE, "complete claims/0 gen=1 result=%s", textOf(state.DefaultValueBytes+1))
	for _, counts := range []bool{false, true} {
		c, rev := r.command("complete claims/0 gen=1 result=7"), r.board().Rev()
		c.WithReport = reportOf(grant, 1)
		c.WithReport.Attempts[0].Last = true
		r.apply(c)
		if log, b := r.board().AttemptLog("claims/0", 1), r.board(); log.Last != counts || (b.Rev() > rev) != counts || (b.Head().Keys > 1) != counts {
			t.Errorf("the completion counts: %t; the log is %v, and the board %v", counts, log, b.Head())
		}
		r.run(`op review {key: "claims/0" generation: 1 step: REVIEW_STEP_END}`)
	}
}

func TestAnOfferThatTheReserveTookCanBeCompleted(t *testing.T) {
	t.Parallel()
	for atBudget, size := range map[bool]int{true: 150_000, false: 10_000} { // at the budget it does not fit twice
		r, send := holderOnFullBoard(t, MaxLevel, atBudget)
		if atBudget {
			r.wantOverBudget(send(`move_pointer {name: "tip" to: "1"}`))
		}
		send(`LOOP review {LEASE step: REVIEW_STEP_BEGIN note: "1"}`)
		if got := send(fmt.Sprintf(`LOOP complete {LEASE result: %q}`, textOf(250_000))); got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES {
			t.Errorf("an offer beyond the reserve: %v", got)
		}
		complete, before := fmt.Sprintf(`complete {LEASE result: %q}`, textOf(size)), r.used()
		for range 2 {
			if got := send("LOOP " + complete); got.Field != boardpb.FieldOffered || r.used() < before+uint64(size) {
				t.Errorf("the offer costs %d bytes: %v", r.used()-before, got)
			}
		}
		got := send(`LOOP txn {ops {review {LEASE step: REVIEW_STEP_END}} ops {move_pointer {name: "tip" to: "1"}} ops {` + complete + `}}`)
		if r.wantSameAfterRestart(); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Error(got)
		}
	}
}

func TestTheLimitsOfNotesAndPointers(t *testing.T) {
	r := queueOfItems(t, 1)
	r.reviewed("claims/0")
	for op, most := range map[string]int{`review {key: "claims/0" generation: 1 note: %q}`: limits.MaxReviewNoteBytes,
		`move_pointer {name: "large" to: %q}`: limits.MaxPointerBytes, `move_pointer {name: %q to: "1"}`: limits.MaxPointerNameBytes} {
		if got := r.run("op "+op, textOf(most+1)); !strings.Contains(got.Message, fmt.Sprint("at most ", most)) {
			t.Errorf("%s: %v", op, got)
		}
		r.must("op "+op, textOf(most))
	}
	for i := range limits.MaxPointers - 2 {
		r.must(`op move_pointer {name: "%d" to: "1"}`, i)
	}
	r.refuses(boardpb.Code_CODE_BAD_REQUEST, `op move_pointer {name: "more" to: "1"}`)
	r.must(`op move_pointer {name: "0" from: "1" to: "2"}`)
	r.must(`op txn {ops {move_pointer {name: "0" from: "2"}} ops {move_pointer {name: "more" to: "1"}}}`)
	r.must(`op board_close {name: "default"}`)
	r.loop = ""
	r.refuses(boardpb.Code_CODE_STOPPING, `op move_pointer {name: "more" from: "1"}`)
	r.refuses(boardpb.Code_CODE_STOPPING, `op review {key: "claims/0" generation: 1 note: "2"}`)
}

func TestARestoreRefusesReviewsAndPointersThatNoBoardCouldHave(t *testing.T) {
	for i, damage := range []proto.Message{&boardpb.ItemReview{Key: "claims/none"}, &boardpb.ItemReview{Generation: 2},
		&boardpb.ItemReview{Notes: []*boardpb.ReviewNote{{Generation: 1, Note: []byte("1")}}}, &boardpb.Pointer{Value: make([]byte, limits.MaxPointerBytes+1)}} {
		r := queueOfItems(t, 1)
		r.reviewed("claims/0")
		r.must(`op move_pointer {name: "tip" to: "1"}`)
		got := forge(t, r.rig, func(record *boardpb.SnapshotRecord) {
			for _, v := range []proto.Message{record.GetItemReview(), record.GetPointer()} {
				if v.ProtoReflect().IsValid() && proto.MessageName(v) == proto.MessageName(damage) {
					proto.Merge(v, damage)
				}
			}
		})
		if !strings.Contains(got.Message, "is not valid") {
			t.Errorf("case %d: %v", i, got)
		}
	}
}

func TestFinishedWorkOutlastsItsWorkerWithoutUsingAnAttempt(t *testing.T) {
	const lease = `key: "claims/0" generation: 1`
	for ops, wantParked := range map[string]bool{
		``:                             false, // the lease runs out
		`loop_close {abandoned: true}`: false,
		`review {` + lease + ` note: "1"}; complete {` + lease + ` result: "1"}`: false,
		`fail {` + lease + `}`:                           true,
		`review {` + lease + ` step: REVIEW_STEP_BEGIN}`: true,
		`release {` + lease + ` refund: true}; claim {key: "claims/0" max_attempts: 1 duration_ms: 1000}`: true,
	} {
		r := queueOfItems(t, 1)
		r.must(`op claim {key: "claims/0" max_attempts: 1 duration_ms: 1000}`)
		r.must(`op review {%s step: REVIEW_STEP_RESUME refund_if_lost: true}`, lease)
		for op := range strings.FieldsFuncSeq(ops, func(c rune) bool { return c == ';' }) {
			r.must("op %s", op)
		}
		r.now += 5000
		r.loop = r.open("w1", "next")
		if got := r.apply(r.command("claim claims/0")); (got.Outcome != boardpb.Outcome_OUTCOME_OK) != wantParked || !wantParked && r.board().Lease("claims/0").Attempts != 1 {
			t.Errorf("after %q, a claim gets %v", ops, got)
		}
	}
}

func TestRepeatedPostponementsKeepOneWithAnotherReason(t *testing.T) {
	r := queueOfItems(t, 1)
	for reason, i := "a conflict", 0; i < 2*state.MaxPrevious; reason, i = "its turn", i+1 {
		r.must(`op release {key: "claims/0" generation: %d retry_after_ms: 1 reason: %q}`, r.must("claim claims/0").Generation, reason)
		r.now += 10
	}
	if listed := r.board().Lease("claims/0").Previous; listed[len(listed)-1].Generation != 1 {
		t.Errorf("the item lists %v", listed)
	}
}
