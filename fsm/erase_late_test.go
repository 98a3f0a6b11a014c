package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// lateCommands are what the holder of claims/a can send, with LEASE for its key and generation. survives is true for those that
// an item still takes from an attempt that it lists.
var lateCommands = []struct {
	text     string
	survives bool
}{
	{text: `complete {LEASE result: "\"marker\"" next {pattern: "claims/none-*"}}`},
	{text: `complete {LEASE results_key: "results/w1/a" attachments {name: "marker" sha256: "HASH"}}`},
	{text: `fail {LEASE reason: "marker" failed_wait: "marker"}`},
	{text: `release {LEASE reason: "marker"}`},
	{text: `store_steps {LEASE steps {name: "marker" value: "\"marker\""} steps {name: "b"} repeated: "marker"}`},
	{text: `emit {LEASE pieces {step: "marker" value: "\"marker\""} pieces {step: "marker" resets: true}}`},
	{text: `wait_for {LEASE name: "marker" sleep: true timeout_ms: 5}`},
	{text: `repeat_children {LEASE items: "claims/c" step: "marker"}`},
	{text: `review {LEASE step: REVIEW_STEP_BEGIN note: "\"marker\"" carried_files {name: "marker" sha256: "HASH"}}`},
	{text: `set {LEASE value: "\"marker\"" overwrite: true source: "marker" summary: "marker"}`},
	{text: `append {key: "facts/a" value: "\"marker\"" fence {LEASE}}`},
	{text: `set {key: "results/w1/f" value: "1" for_claim {LEASE} attachments {name: "marker" sha256: "HASH"}}`},
	{text: `enqueue {items {key: "claims/c" value: "\"marker\"" summary: "marker"} fence {LEASE} children: true step: "marker"}`},
	{text: `file_create {path: "/shared_memory/b" text: "marker" fence {LEASE}}`},
	{text: `phase_write {phase: "p" patch: "{\"marker\": 1}" delete_keys: "marker2" version_read: 0 fence {LEASE}}`},
	{text: `txn {guards {lease {LEASE}} ops {post {no_parent: true content: "marker" label: "marker"}}}`},
	{text: `txn {ops {file_create {path: "/shared_memory/a" text: "marker"}} ops {file_str_replace {path: "/shared_memory/a" old_str: "mark" new_str: "marker"}}
		ops {file_str_replace {path: "/shared_memory/old" old_str: "old" new_str: "marker"}} ops {append {key: "facts/a" value: "\"marker\""}} ops {complete {LEASE}}}`},
	{text: `work_batch {steps {store_steps {LEASE steps {name: "s" value: "\"marker\""}}} steps {complete {LEASE result: "\"marker\""}}
		steps {emit {LEASE pieces {value: "\"marker\""}}} steps {fail {LEASE reason: "marker"}} steps {release {LEASE reason: "marker"}}}`},
	{text: `append {key: "results/w1/a" value: "\"marker\"" for_claim {LEASE}}`, survives: true},
	{text: `review {LEASE note: "\"marker\""}`, survives: true},
	{text: `report {attempts {LEASE output {data: "marker"} progress: "marker" counts {name: "usd" value: 1}}}`, survives: true},
	{text: `complete {LEASE} with_report {attempts {LEASE output {data: "marker"} last: true}}`, survives: true},
}

func (r *queueRig) commandOf(text, key string) *boardpb.Command {
	r.t.Helper()
	c := new(boardpb.Command)
	text = strings.NewReplacer("LEASE", `key: "claims/a" generation: 1`, "HASH", strings.Repeat("a", 64)).Replace(text)
	if err := prototext.Unmarshal([]byte(text), c); err != nil {
		r.t.Fatal(text, err)
	}
	c.Board, c.Actor, c.Loop, c.IdempotencyKey = "default", worker("w1"), r.loop, key
	if refused := Check(c); refused != nil {
		r.t.Fatal(text, refused)
	}
	return c
}

func hasMarker(m proto.Message) bool {
	data, _ := proto.Marshal(m)
	return bytes.Contains(data, []byte("marker"))
}

// sendStripped sends a command as the leader does, and compares the answer with that of a copy of the machine to the whole command.
func (r *queueRig) sendStripped(c *boardpb.Command) (proposed *boardpb.Command, got *boardpb.Result) {
	r.t.Helper()
	whole := *r.rig
	whole.fsm = r.restored()
	proposed = proto.CloneOf(board.Strip(r.fsm.View(), c))
	if refused := Check(proposed); refused != nil {
		r.t.Fatalf("%v is malformed: %v", proposed, refused)
	}
	got = r.apply(proposed)
	if want := whole.do(proto.CloneOf(c)); !proto.Equal(got, want) {
		r.t.Errorf("%v is answered %v, and stripped %v", c, want, got)
	}
	return proposed, got
}

func withHeldItem(t *testing.T) *queueRig {
	r := newRoomyQueue(t)
	r.must(`op file_create {path: "/shared_memory/old" text: "old"}`)
	r.must("set claims/a 1")
	r.must(`op claim {key: "claims/a" duration_ms: 1000}`)
	return r
}

func TestTheTextsOfAnEndedLeaseAreStrippedAndTheAnswerStays(t *testing.T) {
	erase := func(r *queueRig) { r.must(`op erase {targets: "claims/a"}`) }
	for _, ending := range []struct {
		name   string
		end    func(*queueRig)
		isGone bool
	}{
		{name: "expired", end: func(r *queueRig) { r.tickAfter(2000) }},
		{name: "cancelled", end: func(r *queueRig) { r.must(`op cancel_items {items {keys: "claims/a"}}`) }},
		{name: "claimed again", end: func(r *queueRig) { r.tickAfter(2000); r.must("claim claims/a") }},
		{name: "erased", end: erase, isGone: true},
		{name: "erased and posted again", isGone: true, end: func(r *queueRig) { erase(r); r.must("set claims/a 2"); r.must("claim claims/a") }},
		{name: "board deleted", end: func(r *queueRig) { r.must(`op board_delete {name: "default"}`) }, isGone: true},
	} {
		t.Run(ending.name, func(t *testing.T) {
			r := withHeldItem(t)
			incarnation := r.board().Incarnation()
			for _, late := range lateCommands {
				if c := r.commandOf(late.text, "k"); board.Strip(r.fsm.View(), c) != c {
					t.Errorf("%s is stripped while its lease lives", late.text)
				}
			}
			ending.end(r)
			for i, late := range lateCommands {
				c := r.commandOf(late.text, fmt.Sprint("k", i))
				c.Incarnation = incarnation
				for range 2 { // the second time is a retry
					proposed, _ := r.sendStripped(c)
					if want := late.survives && !ending.isGone; hasMarker(proposed) != want || !hasMarker(c) {
						t.Errorf("%s is proposed as %v", late.text, proposed)
					}
				}
			}
			if r.snapshotHas("marker") == ending.isGone {
				t.Errorf("the state has the marker: %v", ending.isGone)
			}
		})
	}
}

func TestAStrippedRetryGetsItsFirstAnswer(t *testing.T) {
	for _, text := range []string{
		`complete {LEASE result: "\"marker\"" results_key: "results/w1/a" next {pattern: "claims/*"}}`,
		`work_batch {steps {complete {LEASE result: "\"marker\""}} steps {claim_next {pattern: "claims/*"}}}`,
		`txn {ops {append {key: "facts/a" value: "\"marker\""}} ops {complete {LEASE result: "\"marker\""}}}`,
	} {
		r := withHeldItem(t)
		r.must("set claims/b 1")
		_, first := r.sendStripped(r.commandOf(text, "k"))
		retry := func() {
			t.Helper()
			proposed, got := r.sendStripped(r.commandOf(text, "k"))
			if hasMarker(proposed) || hasMarker(got) || !got.Replayed || got.Rev != first.Rev {
				t.Errorf("%v is answered %v, and at first %v", proposed, got, first)
			}
		}
		retry()
		if _, got := r.sendStripped(r.commandOf(strings.ReplaceAll(text, "marker", "other"), "k")); got.Code != boardpb.Code_CODE_REQUEST_ID_REUSED {
			t.Errorf("another result under the key of %s is answered %v", text, got)
		}
		r.must(`op erase {targets: "claims/a"}`)
		retry()
	}
}

func TestTheRetryOfAnErasedWriteBringsNoTextBack(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("set claims/job %s", `"marker"`)
	var sent []*boardpb.Command
	for i, text := range []string{
		`append {key: "facts/a" value: "\"marker\""}`, `set {key: "plan" value: "\"marker\""}`, `set {key: "plan" value: "2"}`,
		`claim {key: "claims/job"}`, `post {no_parent: true content: "marker"}`, `enqueue {items {key: "claims/a" value: "\"marker\""}}`,
	} {
		sent = append(sent, r.commandOf(text, fmt.Sprint("k", i)))
		r.sendStripped(sent[i])
	}
	r.must(`op erase {targets: ["facts/a", "plan", "claims/*", "msg:1"]}`)
	for _, c := range sent {
		if proposed, got := r.sendStripped(c); hasMarker(proposed) || hasMarker(got) || !got.Replayed {
			t.Errorf("%v is answered %v", proposed, got)
		}
	}
	if r.snapshotHas("marker") {
		t.Error("the state has the marker")
	}
}

func TestTheFilesOfAnErasedJobsLateResultLoseTheirGracePeriod(t *testing.T) {
	r := withHeldItem(t)
	r.must(`op erase {targets: "claims/a"}`)
	late, unproven := r.storeFile(1), r.storeFile(2)
	unproven.Name, unproven.Ticket = "b.pdf", "guessed"
	c := r.commandOf(`complete {LEASE}`, "k")
	c.GetComplete().Attachments = []*boardpb.Attachment{late, unproven}
	r.sendStripped(c)
	r.sweepAfterAnyGrace()
	r.sweepAfterAnyGrace()
	if v := r.fsm.View(); v.StoredFile(late.Sha256) != nil || v.StoredFile(unproven.Sha256) == nil {
		t.Errorf("the store has %v and %v, want only the second", v.StoredFile(late.Sha256), v.StoredFile(unproven.Sha256))
	}
}

func TestAPlaceholderIsNeverStored(t *testing.T) {
	r := withHeldItem(t)
	write := r.commandOf(`append {key: "facts/a" value: "\"marker\""}`, "k")
	r.apply(proto.CloneOf(write))
	r.must(`op erase {targets: ["facts/a", "claims/a"]}`)
	retry := board.Strip(r.fsm.View(), write)
	late := board.Strip(r.fsm.View(), r.commandOf(`work_batch {steps {complete {LEASE result: "1"}}}`, ""))
	wantNotDone := func(why string, c *boardpb.Command) {
		t.Helper()
		if got := r.apply(c); got.Code != boardpb.Code_CODE_UNAVAILABLE || got.Proposed != boardpb.Proposed_PROPOSED_NO {
			t.Errorf("%s, %v is answered %v", why, c, got)
		}
	}
	r.now += 2 * 3_600_000
	r.loop = r.open("w1", "later")
	retry.Loop, write.Loop = r.loop, r.loop
	wantNotDone("after its key has lapsed", retry)
	retry.Stripped.Repeat = false
	wantNotDone("if nothing refuses it", retry)
	if got := r.apply(board.Strip(r.fsm.View(), write)); got.Replayed || got.Outcome != boardpb.Outcome_OUTCOME_OK || !r.snapshotHas("marker") {
		t.Errorf("sent again, it is answered %v", got)
	}
	r.must(`op board_delete {name: "default"}`)
	late.Loop = r.open("w1", "new")
	wantNotDone("on a new board of that name", late)
}

// BenchmarkStrip measures what the leader spends on one completion of a live lease, on a board of 250,000 items.
func BenchmarkStrip(b *testing.B) {
	r := newRoomyQueue(b)
	r.must(`op cluster_set {memory_budget_bytes: %d}`, 1<<32)
	keys := r.postMany(250_000, &boardpb.Item{Key: "claims/item-%d"})
	batch := &boardpb.WorkBatch{}
	for i := range 128 {
		grant := r.must("claim %s", keys[i*1901])
		batch.Steps = append(batch.Steps, stepOf("", &boardpb.Complete{Key: grant.Key, Generation: grant.Generation, Result: []byte("1")}))
	}
	c := on("w1", r.loop, 1, &boardpb.Command{Op: &boardpb.Command_WorkBatch{WorkBatch: batch}})
	b.ReportAllocs()
	b.ResetTimer()
	used := processorTime(b)
	for done := 0; done < b.N; done += len(batch.Steps) {
		if board.Strip(r.fsm.View(), c) != c {
			b.Fatal("a live lease was stripped")
		}
	}
	b.ReportMetric(float64(processorTime(b)-used)/float64(b.N), "cpu-ns/op")
}
